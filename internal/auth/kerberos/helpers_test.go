package kerberos

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const realm = "EXAMPLE.TEST"

var alice, kafka = ParseName("alice", realm), ParseName("kafka/localhost", realm)

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// wantError fails unless the error has all parts. Without parts, it expects no error.
func wantError(t testing.TB, err error, parts ...string) {
	t.Helper()
	if (err == nil) != (len(parts) == 0) || slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(err.Error(), p) }) {
		t.Errorf("got %v, want %q", err, parts)
	}
}

func eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatal("waiting for", what)
		}
	}
}

func write(t testing.TB, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, data, 0o600))
	return path
}

// hostsFile is a resolver that asks no server. Each line has an address and its names.
type hostsFile []string

var errNoName = errors.New("no such host")

func (h hostsFile) LookupHost(_ context.Context, host string) ([]string, error) {
	for _, line := range h {
		if f := strings.Fields(line); slices.ContainsFunc(f, func(name string) bool { return strings.EqualFold(name, host) }) {
			return f[:1], nil
		}
	}
	return nil, errNoName
}

func (h hostsFile) LookupAddr(_ context.Context, address string) ([]string, error) {
	for _, line := range h {
		if f := strings.Fields(line); f[0] == address {
			return f[1:], nil
		}
	}
	return nil, errNoName
}

func (hostsFile) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", nil, errNoName
}

func newLogins() *Logins {
	l := NewLogins()
	l.dns = hostsFile{"127.0.0.1 localhost"}
	return l
}

// logIn does a whole exchange, and returns the principal that the server has got.
func logIn(ctx context.Context, c *Client, a *Acceptor) (string, error) {
	attempt, err := c.Begin(ctx, "localhost", "")
	if err != nil {
		return "", err
	}
	e := a.Begin()
	offer, _, err := e.Next(attempt.First)
	if err != nil {
		attempt.Rejected()
		return "", err
	}
	last, err := attempt.Answer(offer)
	if err != nil {
		return "", err
	}
	if _, done, err := e.Next(last); !done {
		return "", errors.Join(errors.New("not done"), err)
	}
	return e.Client(), nil
}

// The following functions do the work of a KDC, for tests that need none.

func keyOf(kind int32, fill byte) types.EncryptionKey {
	size := 16
	if kind == etypeID.AES256_CTS_HMAC_SHA1_96 || kind == etypeID.AES256_CTS_HMAC_SHA384_192 {
		size = 32
	}
	return types.EncryptionKey{KeyType: kind, KeyValue: bytes.Repeat([]byte{fill}, size)}
}

// record writes the fields of keytabs and ticket caches.
type record []byte

func (r record) number(size int, n int64) record {
	return append(r, binary.BigEndian.AppendUint32(nil, uint32(n))[4-size:]...)
}

func (r record) counted(size int, b []byte) record {
	return append(r.number(size, int64(len(b))), b...)
}

func (r record) name(size int, n Name) record {
	r = r.number(size, int64(len(n.Parts))).counted(size, []byte(n.Realm))
	for _, p := range n.Parts {
		r = r.counted(size, []byte(p))
	}
	return r
}

func keytabBytes(keys ...serviceKey) []byte {
	out := record{5, 2}
	for _, k := range keys {
		out = out.counted(4, record{}.name(2, k.name).number(4, 1).number(4, 0).number(1, k.version).number(2, int64(k.key.KeyType)).counted(2, k.key.KeyValue).number(4, k.version))
	}
	return out
}

// service is a server with a keytab.
type service struct {
	t        testing.TB
	key      serviceKey
	settings *Settings
	logins   *Logins
}

func newService(t testing.TB, kind int32) *service {
	s := &service{t: t, key: serviceKey{kafka, 2, keyOf(kind, 1)}, logins: newLogins()}
	s.settings = &Settings{Login: Login{Principal: kafka.String(), KeyTab: write(t, keytabBytes(s.key))}, Conf: &Conf{DefaultRealm: realm, skew: 5 * time.Minute}}
	return s
}

func (s *service) begin() *Exchange { return s.logins.Acceptor(s.settings).Begin() }

// ticketPart is the content of a ticket of alice.
func (s *service) ticketPart() messages.EncTicketPart {
	now := time.Now().UTC()
	return messages.EncTicketPart{Flags: types.NewKrbFlags(), Key: keyOf(s.key.key.KeyType, 2), CRealm: realm, CName: alice.message(1), AuthTime: now, EndTime: now.Add(10 * time.Hour)}
}

func (s *service) encode(part messages.EncTicketPart) []byte {
	plain, err := asn1.Marshal(part)
	must(s.t, err)
	return asn1tools.AddASNAppTag(plain, asnAppTag.EncTicketPart)
}

func (s *service) seal(plain []byte) messages.Ticket {
	sealed, err := crypto.GetEncryptedData(plain, s.key.key, keyusage.KDC_REP_TICKET, int(s.key.version))
	must(s.t, err)
	return messages.Ticket{TktVNO: 5, Realm: realm, SName: kafka.message(3), EncPart: sealed}
}

func (s *service) ticket(part messages.EncTicketPart) *ticket {
	return &ticket{message: s.seal(s.encode(part)), key: part.Key, client: alice, service: kafka, end: part.EndTime}
}

func (s *service) first(t *ticket, auth types.Authenticator) []byte {
	request, err := t.present(auth, keyusage.AP_REQ_AUTHENTICATOR)
	must(s.t, err)
	return frame(requestToken, request)
}

// valid returns the first message of a new login.
func (s *service) valid() []byte {
	t := s.ticket(s.ticketPart())
	return s.first(t, t.authenticator(contextChecksum(0)))
}

// memory has the files of a krb5.conf.
type memory map[string]string

func (m memory) read(path string) ([]byte, error) {
	if text, ok := m[path]; ok {
		return []byte(text), nil
	}
	return nil, &os.PathError{Op: "open", Path: path, Err: os.ErrNotExist}
}

func (m memory) list(dir string) (names []string, _ error) {
	for path := range m {
		if filepath.Dir(path) == filepath.Clean(dir) {
			names = append(names, filepath.Base(path))
		}
	}
	if slices.Sort(names); len(names) == 0 {
		return nil, &os.PathError{Op: "open", Path: dir, Err: os.ErrNotExist}
	}
	return names, nil
}
