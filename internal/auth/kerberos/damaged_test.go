package kerberos

import (
	"bytes"
	"errors"
	"flag"
	"math/rand/v2"
	"runtime/metrics"
	"slices"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

var damagedInputs = flag.Int("damaged", 20_000, "number of inputs for TestDamaged")

// reader is something that reads data from outside.
type reader struct {
	name    string
	percent float64 // of the inputs
	valid   []byte
	read    func([]byte) error
	// intact reports whether damage has left alone all that a key protects. Only such input may be accepted. nil: no key protects it.
	intact func([]byte) bool
}

func containsAll(parts ...[]byte) func([]byte) bool {
	return func(b []byte) bool {
		return !slices.ContainsFunc(parts, func(p []byte) bool { return !bytes.Contains(b, p) })
	}
}

func clientReaders(t testing.TB, name string, kind int32, percent float64) []reader {
	s := newService(t, kind)
	s.settings.Conf.skew = maxSkew // a long run keeps its authenticator
	acceptor, part := s.logins.Acceptor(s.settings), s.ticketPart()
	ticket := s.ticket(part)
	auth := ticket.authenticator(contextChecksum(mutualFlag))
	auth.SubKey = keyOf(kind, 3)
	plainAuth, err := auth.Marshal()
	must(t, err)
	sealAuth := func(plain []byte) types.EncryptedData {
		sealed, err := crypto.GetEncryptedData(plain, part.Key, keyusage.AP_REQ_AUTHENTICATOR, 0)
		must(t, err)
		return sealed
	}
	sealedAuth := sealAuth(plainAuth)
	token := func(ticket messages.Ticket, auth types.EncryptedData) []byte {
		request, err := (&messages.APReq{PVNO: 5, MsgType: 14, APOptions: types.NewKrbFlags(), Ticket: ticket, EncryptedAuthenticator: auth}).Marshal()
		must(t, err)
		return frame(requestToken, request)
	}
	accept := func(b []byte) error {
		acceptor.replays = newReplays(1, 1) // an error must not be that of a replay
		_, _, err := acceptor.Begin().Next(b)
		return err
	}
	last, err := byClient.wrap(part.Key, 1, []byte{noLayer, 0, 0, 0})
	must(t, err)
	offer, err := byServer.wrap(part.Key, 1, []byte{noLayer, 0, 0, 0})
	must(t, err)
	return []reader{
		{"first message, " + name, 7 * percent, token(ticket.message, sealedAuth), accept, containsAll(ticket.message.EncPart.Cipher, sealedAuth.Cipher)},
		{"encrypted ticket, " + name, percent, ticket.message.EncPart.Cipher, func(b []byte) error {
			damaged := ticket.message
			damaged.EncPart.Cipher = b
			_, err := acceptor.open(&damaged)
			return err
		}, containsAll(ticket.message.EncPart.Cipher)},
		// A client with a ticket can encrypt any authenticator, and a trusted KDC any ticket.
		{"content of an authenticator, " + name, percent / 2, plainAuth, func(b []byte) error { return accept(token(ticket.message, sealAuth(b))) }, nil},
		{"content of a ticket, " + name, percent / 2, s.encode(part), func(b []byte) error { return accept(token(s.seal(b), sealedAuth)) }, nil},
		{"last message, " + name, 2 * percent, last, func(b []byte) error {
			_, _, err := (&Exchange{acceptor: acceptor, step: expectLayer, key: part.Key}).Next(b)
			return err
		}, containsAll(last[:4], last[8:])},
		{"offer of a server, " + name, 2 * percent, offer, func(b []byte) error {
			_, err := (&Attempt{ticket: ticket}).Answer(b)
			return err
		}, containsAll(offer[:4], offer[8:])},
	}
}

func readers(t testing.TB) []reader {
	const fast = etypeID.AES128_CTS_HMAC_SHA256_128
	s, now := newService(t, fast), time.Now().UTC()
	ticket := s.ticket(s.ticketPart())
	plain, err := (&messages.EncKDCRepPart{Key: ticket.key, LastReqs: []messages.LastReq{}, Nonce: 7, Flags: types.NewKrbFlags(), AuthTime: now, EndTime: ticket.end, SRealm: realm, SName: kafka.message(3)}).Marshal()
	must(t, err)
	sealed, err := crypto.GetEncryptedData(plain, ticket.key, keyusage.TGS_REP_ENCPART_SESSION_KEY, 0)
	must(t, err)
	reply, err := (&messages.TGSRep{KDCRepFields: messages.KDCRepFields{PVNO: 5, MsgType: 13, CRealm: realm, CName: alice.message(1), Ticket: ticket.message, EncPart: sealed}}).Marshal()
	must(t, err)
	refusal := messages.NewKRBError(kafka.message(3), realm, 25, "text")
	refusal.EData = []byte("\x30\x16\x30\x14\xa1\x03\x02\x01\x13\xa2\x0d\x04\x0b\x30\x09\x30\x07\xa0\x03\x02\x01\x12")
	refused, err := refusal.Marshal()
	must(t, err)
	encoded, err := ticket.message.Marshal()
	must(t, err)
	cache := record{5, 4}.counted(2, nil).number(4, 1).name(4, alice).number(4, 1).name(4, alice).number(4, 2).name(4, granting(realm, realm)).number(2, 19).counted(4, ticket.key.KeyValue).
		number(4, 1).number(4, 1).number(4, 2).number(4, 3).number(1, 0).number(4, 0).number(4, 1).number(2, 2).counted(4, []byte{127, 0, 0, 1}).number(4, 0).counted(4, encoded).counted(4, nil)
	return slices.Concat(clientReaders(t, "SHA-2", fast, 2), clientReaders(t, "SHA-1", aes256, 1), []reader{
		{"reply of a KDC", 5, reply, func(b []byte) error {
			_, err := openServiceReply(b, ticket.key, &messages.KDCReqBody{Nonce: 7})
			return err
		}, containsAll(sealed.Cipher)},
		{"refusal of a KDC", 5, refused, func(b []byte) error {
			e, err := parseRefusal(b)
			if e != nil {
				wantedType(e, aesTypes)
				_ = (&requester{conf: s.settings.Conf}).refusal(e, alice, kafka).Error()
			}
			return err
		}, nil},
		{"keytab", 21, keytabBytes(s.key, serviceKey{kafka, 3, keyOf(aes256, 4)}), func(b []byte) error {
			keys, err := parseKeytab(b)
			keys.of(kafka).find(fast, 2)
			return err
		}, nil},
		{"ticket cache", 10, cache, func(b []byte) error { _, err := parseTicketCache(b); return err }, nil},
		{"krb5.conf", 20, []byte("includedir /d\n" + defaults + "clockskew = 9\npermitted_enctypes = aes256-cts\n[realms]\nA =\n{\nkdc = 'a:1' [::1]\nb = {\n}\n}\n[domain_realm]\n.a = A\n"), func(b []byte) error {
			conf, err := readConf("/f", memory{"/f": string(b), "/d/a.conf": realms})
			if err == nil {
				conf.realmOf("x.a")
			}
			return err
		}, nil},
	})
}

// damage returns a changed copy.
func damage(rng *rand.Rand, valid []byte) []byte {
	b := slices.Clone(valid)
	for n := 1 + rng.IntN(3); len(b) > 0 && (n > 0 || bytes.Equal(b, valid)); n-- {
		at := rng.IntN(len(b))
		if rng.IntN(3) == 0 { // lengths and names are at the start
			at = rng.IntN(min(len(b), 120))
		}
		end := min(len(b), at+1+rng.IntN(16))
		switch rng.IntN(7) {
		case 0:
			b[at] ^= 1 << rng.IntN(8)
		case 1:
			b[at] = byte(rng.UintN(256))
		case 2:
			b[at] = "\x00\x01\x7f\x80\x84\xff{}[]=\n"[rng.IntN(12)]
		case 3:
			copy(b[at:], "\x7f\xff\xff\xff") // a huge size
		case 4:
			b = b[:at]
		case 5:
			b = slices.Delete(b, at, end)
		case 6:
			b = slices.Insert(b, rng.IntN(len(b)), slices.Clone(b[at:end])...)
		}
	}
	return b
}

// try reports whether the reader has returned an error.
func (r *reader) try(t testing.TB, input []byte) bool {
	err := r.read(input)
	if errors.Is(err, errPanic) || err == nil && r.intact != nil && !r.intact(input) {
		t.Fatalf("%s: %v for %x", r.name, err, input)
	}
	return err != nil
}

// TestDamaged: no input causes a panic, not even one that guard catches, or takes much memory. Damage to anything that a key protects is an error.
func TestDamaged(t *testing.T) {
	const batch, memoryLimit = 20, 4 << 20
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	total := 0
	for i, r := range readers(t) {
		must(t, r.read(r.valid))
		rng, count, rejected, most := rand.New(rand.NewPCG(1, uint64(i))), 0, 0, uint64(0)
		for ; float64(count) < float64(*damagedInputs)/100*r.percent; count += batch {
			metrics.Read(allocated)
			before := allocated[0].Value.Uint64()
			for range batch {
				if r.try(t, damage(rng, r.valid)) {
					rejected++
				}
			}
			metrics.Read(allocated)
			most = max(most, allocated[0].Value.Uint64()-before)
		}
		if total += count; count > 0 {
			t.Logf("%-36s %8d inputs, %8d errors, at most %4d KiB for %d of them", r.name, count, rejected, most>>10, batch)
		}
		if most > memoryLimit {
			t.Errorf("%s: %d bytes for %d inputs", r.name, most, batch)
		}
	}
	t.Log(total, "inputs")
}

// The library panics on short encrypted parts.
func TestShortCiphers(t *testing.T) {
	for _, kind := range append([]int32{etypeID.RC4_HMAC, etypeID.DES3_CBC_SHA1_KD, 0}, aesTypes...) {
		for size := range 80 {
			if _, err := decrypt(keyOf(kind, 1), keyusage.KDC_REP_TICKET, make([]byte, size)); err == nil {
				t.Errorf("type %d, %d bytes: no error", kind, size)
			}
		}
	}
}

func FuzzReaders(f *testing.F) {
	all := readers(f)
	for i, r := range all {
		f.Add(uint(i), r.valid)
	}
	f.Fuzz(func(t *testing.T, i uint, input []byte) {
		r := all[i%uint(len(all))]
		r.intact = nil // each process of the fuzzer has encrypted its own messages
		r.try(t, input)
	})
}
