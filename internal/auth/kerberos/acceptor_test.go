package kerberos

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const aes256 = etypeID.AES256_CTS_HMAC_SHA1_96

func TestFirstMessage(t *testing.T) {
	s, now := newService(t, aes256), time.Now().UTC()
	type (
		part = messages.EncTicketPart
		auth = types.Authenticator
	)
	for name, c := range map[string]struct {
		change func(*part, *auth)
		want   []string
	}{
		"valid":                 {func(*part, *auth) {}, nil},
		"clock 4 minutes late":  {func(_ *part, a *auth) { a.CTime = now.Add(-4 * time.Minute) }, nil},
		"clock 6 minutes late":  {func(_ *part, a *auth) { a.CTime = now.Add(-6 * time.Minute) }, []string{"the clocks"}},
		"clock 6 minutes early": {func(_ *part, a *auth) { a.CTime = now.Add(6 * time.Minute) }, []string{"the clocks"}},
		"just expired":          {func(p *part, _ *auth) { p.EndTime = now.Add(-time.Minute) }, nil},
		"expired":               {func(p *part, _ *auth) { p.EndTime = now.Add(-6 * time.Minute) }, []string{"has expired"}},
		"postdated":             {func(p *part, _ *auth) { p.StartTime = now.Add(time.Hour) }, []string{"not valid yet"}},
		"not validated":         {func(p *part, _ *auth) { types.SetFlag(&p.Flags, flags.Invalid) }, []string{"not valid yet"}},
		"other name":            {func(_ *part, a *auth) { a.CName = kafka.message(1) }, []string{"another client"}},
		"other realm":           {func(_ *part, a *auth) { a.CRealm = "OTHER" }, []string{"another client"}},
		"no checksum":           {func(_ *part, a *auth) { a.Cksum = types.Checksum{} }, []string{"no checksum"}},
		"short checksum":        {func(_ *part, a *auth) { a.Cksum.Checksum = a.Cksum.Checksum[:20] }, []string{"no checksum"}},
		"session key in RC4":    {func(p *part, _ *auth) { p.Key = keyOf(etypeID.RC4_HMAC, 2) }, []string{ErrUndecided.Error(), "only AES"}},
	} {
		t.Run(name, func(t *testing.T) {
			p, a := s.ticketPart(), (&ticket{client: alice}).authenticator(contextChecksum(0))
			c.change(&p, &a)
			_, _, err := s.begin().Next(s.first(s.ticket(p), a))
			wantError(t, err, c.want...)
		})
	}
}

// The library's type for tickets has a field for their decrypted part, which it also fills from the message.
func TestTicketWithItsOwnContent(t *testing.T) {
	s := newService(t, aes256)
	ticket, claimed := s.ticket(s.ticketPart()), s.ticketPart()
	claimed.CName = kafka.message(1)
	ticket.message.DecryptedEncPart, ticket.client = claimed, kafka
	_, _, err := s.begin().Next(s.first(ticket, ticket.authenticator(contextChecksum(0))))
	wantError(t, err, "another client")
}

func TestMutualAuthenticationWithSubkey(t *testing.T) {
	for _, kind := range aesTypes {
		s := newService(t, kind)
		ticket, e := s.ticket(s.ticketPart()), s.begin()
		auth := ticket.authenticator(contextChecksum(mutualFlag))
		auth.SubKey = keyOf(kind, 3)
		token, _, err := e.Next(s.first(ticket, auth))
		must(t, err)
		message, err := unframe(replyToken, token)
		must(t, err)
		var reply messages.APRep
		must(t, reply.Unmarshal(message))
		plain, err := decrypt(ticket.key, keyusage.AP_REP_ENCPART, reply.EncPart.Cipher)
		must(t, err)
		var proof messages.EncAPRepPart
		if must(t, proof.Unmarshal(plain)); proof.Cusec != auth.Cusec || proof.CTime.Unix() != auth.CTime.Unix() {
			t.Errorf("the reply has %+v", proof)
		}
		offer, _, err := e.Next(nil)
		must(t, err)
		last, err := (&Attempt{ticket: withKey(ticket, auth.SubKey)}).Answer(offer)
		must(t, err)
		if answer, done, err := e.Next(last); !done || answer == nil || e.Client() != "alice@EXAMPLE.TEST" {
			t.Errorf("type %d: %v, %v, %v, %s", kind, answer, done, err, e.Client())
		}
		_, _, err = e.Next(last)
		wantError(t, err, "has ended")
	}
}

func withKey(t *ticket, key types.EncryptionKey) *ticket {
	out := *t
	out.key = key
	return &out
}

func TestReplayAtAnotherListener(t *testing.T) {
	s := newService(t, aes256)
	first, other := s.valid(), *s.settings
	_, _, err := s.begin().Next(first)
	must(t, err)
	_, _, err = s.logins.Acceptor(&other).Begin().Next(first)
	wantError(t, err, "a replay")
}

func TestReplaysAreLimited(t *testing.T) {
	r, now := newReplays(3, 2), time.Now()
	add := func(client, authenticator string, after time.Duration) error {
		return r.add(client, []byte(authenticator), now.Add(after), time.Minute)
	}
	wantError(t, errors.Join(add("noisy", "1", 0), add("noisy", "2", 0)))
	wantError(t, add("noisy", "3", 0), ErrUndecided.Error(), "this client has logged in 2 times")
	wantError(t, add("broker", "4", time.Second))
	wantError(t, add("other", "5", time.Second), ErrUndecided.Error(), "clients have logged in 3 times")
	wantError(t, add("noisy", "1", time.Minute), "a replay")
	wantError(t, add("other", "5", time.Hour))
	if len(r.order) != 1 || len(r.seen) != 1 || len(r.counts) != 1 {
		t.Errorf("expired entries remain: %+v", r)
	}
}

func TestChangingKeytab(t *testing.T) {
	s := newService(t, aes256)
	path := s.settings.KeyTab
	old, next := s.key, serviceKey{kafka, 300, keyOf(aes256, 9)}
	try := func(content []byte, want ...string) {
		t.Helper()
		if must(t, os.RemoveAll(path)); content != nil {
			must(t, os.Rename(write(t, content), path))
		}
		_, _, err := s.begin().Next(s.valid())
		wantError(t, err, want...)
	}
	try(nil, ErrUndecided.Error(), "cannot read the keytab", "no such file")
	try(keytabBytes(old, next))
	for _, unreadable := range [][]byte{nil, keytabBytes(next)[:30], []byte("text")} {
		try(unreadable)
		wantError(t, errors.Join(s.logins.Troubles()...), "uses the keys that it has read before", path)
	}
	try(keytabBytes(next), "needs the key with version 2", "keep old keys")
	wantError(t, errors.Join(s.logins.Troubles()...))
	try(keytabBytes(serviceKey{kafka, 0, old.key}))
	try(keytabBytes(serviceKey{kafka, 7, old.key})) // a wrong version, as in Java
	try(keytabBytes(serviceKey{alice, 2, old.key}), ErrUndecided.Error(), "has no key of kafka/localhost@EXAMPLE.TEST", "klist -kt")
	removed := append(record{5, 2}.number(4, -3), 0, 0, 0)
	try(append(append(removed, keytabBytes(old)[2:]...), 0, 0, 0, 0, 0))
	s.settings.Conf.permitted = []int32{etypeID.AES128_CTS_HMAC_SHA1_96}
	try(keytabBytes(old), "permitted_enctypes")
}
