package kerberos

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
)

// Verify tests that brokers and clients can log in to a listener that Baton advertises with a host: it gets the ticket that they would get, and decrypts it with
// the keytab. It returns the principal in that ticket. Only ErrUnreachable says that they cannot: any other error is about Baton's own login.
//
// Nothing else shows such a mistake: Baton's own logins work, so it can take over. But then no broker can report an ISR change to it.
func (l *Logins) Verify(ctx context.Context, s *Settings, host string) (service string, err error) {
	defer guard(&err)
	acceptor, client, own := l.Acceptor(s), l.Client(s), ParseName(s.Principal, "")
	if _, err := acceptor.keytab.keysOf(own); err != nil {
		text, fix := Explain(err)
		return "", &Error{Text: text, Fix: fix, cause: ErrUnreachable}
	}
	if s.AcceptOnly {
		return s.Principal, nil
	}
	server := client.target(host, "")
	server.asBroker = s.Conf.brokerTypes != nil
	t, err := client.cache.get(ctx, server)
	if e, ok := errors.AsType[*Error](err); ok && e.Code == errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN && e.service.grantsFor() == "" {
		return "", &Error{Text: fmt.Sprintf("the KDC does not know %s, for which brokers and clients ask when they connect to %s", e.service, host),
			Fix: createCommands(e.service, s.KeyTab) + useIt(e.service, own), cause: ErrUnreachable}
	}
	if err != nil {
		return "", err
	}
	if _, err = acceptor.open(&t.message); err != nil { // the keys may have changed since Baton got the ticket
		client.cache.rejected(server, t)
		if t, err = client.cache.newest(ctx, server, acceptor.keytab.readAt()); err != nil {
			return "", err
		}
		_, err = acceptor.open(&t.message)
	}
	if err != nil {
		return "", &Error{Text: err.Error(), Fix: exportCommand(t.service, s.KeyTab) + useIt(t.service, own), cause: ErrUnreachable}
	}
	if kind := t.key.KeyType; !slices.Contains(aesTypes, kind) {
		return "", &Error{
			Text: fmt.Sprintf("brokers get session keys with the encryption type %d for %s, and Baton supports only AES", kind, t.service),
			Fix: fmt.Sprintf("put AES first in default_tgs_enctypes of the brokers' and of Baton's %s, or let the KDC allow only AES for %s",
				s.Conf.Path, t.service),
			cause: ErrUnreachable,
		}
	}
	return t.service.String(), nil
}

func useIt(wanted, own Name) string {
	if wanted.equal(own) {
		return ""
	}
	return fmt.Sprintf("; then set principal=%q in Baton's Krb5LoginModule", wanted)
}
