package kerberos

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/types"
)

// readTicketCache returns the ticket-granting ticket that kinit has written into a file.
func readTicketCache(login Login, now time.Time) (*ticket, error) {
	data, err := disk{}.read(login.TicketCache)
	var t *ticket
	if err == nil {
		t, err = parseTicketCache(data)
	}
	switch {
	case err != nil:
	case login.Principal != "" && !t.client.matches(ParseName(login.Principal, "")):
		err = fmt.Errorf("it is for %s, not for %s", t.client, login.Principal)
	case !t.valid(now):
		err = fmt.Errorf("its ticket has expired at %s", t.end.UTC().Format(time.RFC3339))
	default:
		return t, nil
	}
	fix := "run kinit as Baton's user, or use a keytab"
	if strings.HasPrefix(login.TicketCache, "/tmp/") || strings.HasPrefix(login.TicketCache, "/var/tmp/") {
		fix += ". Baton's systemd service has its own /tmp and /var/tmp: set the option ticketCache of Krb5LoginModule to a file in " +
			"/var/lib/baton or /run/baton, and run `kinit -c FILE`"
	}
	return nil, &Error{Text: fmt.Sprintf("cannot use the ticket cache %s: %v", login.TicketCache, err), Fix: fix, cause: err}
}

// parseTicketCache returns the ticket-granting ticket of the cache's owner that lasts longest.
func parseTicketCache(data []byte) (found *ticket, err error) {
	defer guard(&err)
	f := fields{rest: data}
	version := f.number(2)
	switch version {
	case 0x0504:
		f.counted(2) // a header
	case 0x0503:
	default:
		return nil, errors.New("not a ticket cache: it does not begin with the bytes 05 03 or 05 04")
	}
	owner := cachedName(&f)
	for len(f.rest) > 0 {
		t, encoded := cachedTicket(&f, version)
		if f.short || !t.client.equal(owner) || !t.service.equal(granting(owner.Realm, owner.Realm)) || found != nil && t.end.Before(found.end) {
			continue
		}
		if t.message.Unmarshal(encoded) != nil {
			return nil, errors.New("not a ticket cache: a ticket is invalid")
		}
		found = t
	}
	switch {
	case f.short:
		return nil, errors.New("not a ticket cache: it is incomplete")
	case found == nil:
		return nil, errors.New("it has no ticket-granting ticket")
	}
	return found, nil
}

func cachedName(f *fields) Name {
	f.number(4) // the type of the name
	return f.name(4)
}

func cachedTicket(f *fields, version int64) (_ *ticket, encoded []byte) {
	t := &ticket{client: cachedName(f), service: cachedName(f)}
	if version == 0x0503 {
		f.number(2) // the type of the key is there twice
	}
	t.key = types.EncryptionKey{KeyType: int32(f.number(2)), KeyValue: f.counted(4)}
	issued := max(f.number(4), f.number(4)) // the time of the login, and the start if there is one
	t.end, t.renewable = time.Unix(f.number(4), 0), time.Unix(f.number(4), 0)
	t.due = halfway(time.Unix(issued, 0), t.end)
	f.bytes(5)    // flags
	for range 2 { // addresses, and authorization data
		for n := f.number(4); n > 0 && !f.short; n-- {
			f.number(2)
			f.counted(4)
		}
	}
	encoded = f.counted(4)
	f.counted(4) // a second ticket
	return t, encoded
}
