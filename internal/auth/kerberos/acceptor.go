package kerberos

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// ErrShortMessage means that a client's last message has no security layer. Brokers close the connection without a response then.
var ErrShortMessage = errors.New("the client's last message is too short")

// HostError rejects a ticket because of this host's keytab, krb5.conf or clock. Another server may accept the same client.
type HostError struct{ error }

// Acceptor checks the tickets of clients with a keytab. It never needs a KDC. Its methods can be called concurrently.
type Acceptor struct {
	settings *Settings
	keytab   *keytabFile
	replays  *replays
	checking *checks
}

// step is the message that an Exchange expects.
type step int

const (
	expectTicket step = iota
	expectEmpty       // the client has got the reply to its ticket
	expectLayer
	expectNothing // the exchange has ended, with or without success
)

// Exchange is the server's side of one login. Only one goroutine can use it.
type Exchange struct {
	acceptor *Acceptor
	step     step
	client   string // set once the ticket was decrypted
	// Of the wrap tokens; set once the ticket was accepted.
	key      types.EncryptionKey
	sequence int64
}

// Begin starts the login of a client.
func (a *Acceptor) Begin() *Exchange { return &Exchange{acceptor: a} }

// Client returns the principal in the client's ticket, "" if that is not known. The client has proved it only when Next has returned done.
func (e *Exchange) Client() string { return e.client }

// Next answers a message of the client. An error rejects the client, unless it is ErrUndecided or ErrShortMessage.
func (e *Exchange) Next(message []byte) (answer []byte, done bool, err error) {
	defer guard(&err)
	expected := e.step
	e.step = expectNothing
	switch expected {
	case expectTicket:
		defer e.acceptor.checking.turn()()
		reply, err := e.accept(message, time.Now())
		if err != nil {
			return nil, false, err
		}
		if reply != nil {
			e.step = expectEmpty
			return reply, false, nil
		}
	case expectEmpty:
	case expectLayer:
		err := e.checkLayer(message)
		return []byte{}, err == nil, err
	case expectNothing:
		return nil, false, errors.New("the exchange has ended")
	}
	e.step = expectLayer
	answer, err = byServer.wrap(e.key, e.sequence, []byte{noLayer, 0, 0, 0})
	return answer, false, err
}

// checkLayer reads the last message. Like brokers, it ignores the user name in it.
func (e *Exchange) checkLayer(message []byte) error {
	layer, err := byClient.unwrap(e.key, message)
	switch {
	case err != nil:
		return err
	case len(layer) > 0 && layer[0]&noLayer == 0:
		return fmt.Errorf("the client wants the security layer %d of SASL, which Kafka does not have", layer[0])
	case len(layer) < 4:
		return ErrShortMessage
	}
	return nil
}

// accept checks the first message. reply is nil unless the client wants mutual authentication.
func (e *Exchange) accept(token []byte, now time.Time) (reply []byte, _ error) {
	if len(token) > maxMessage {
		return nil, fmt.Errorf("the token has more than %d bytes", maxMessage)
	}
	message, err := unframe(requestToken, token)
	if err != nil {
		return nil, err
	}
	var request messages.APReq
	if request.Unmarshal(message) != nil || request.PVNO != iana.PVNO {
		return nil, errors.New("the token has no valid request")
	}
	t, err := e.acceptor.open(&request.Ticket)
	if err != nil {
		return nil, err
	}
	e.client = Name{t.CName.NameString, t.CRealm}.String()
	plain, err := decrypt(t.Key, keyusage.AP_REQ_AUTHENTICATOR, request.EncryptedAuthenticator.Cipher)
	if err != nil {
		return nil, fmt.Errorf("authenticator: %w", err)
	}
	var auth types.Authenticator
	if auth.Unmarshal(plain) != nil {
		return nil, errors.New("the authenticator is invalid")
	}
	skew := e.acceptor.settings.Conf.skew
	if err := checkTicket(t, &auth, now, skew); err != nil {
		return nil, err
	}
	if e.key, e.sequence = auth.SubKey, auth.SeqNumber; len(e.key.KeyValue) == 0 {
		e.key = t.Key
	}
	if !slices.Contains(aesTypes, e.key.KeyType) {
		return nil, fmt.Errorf("%w: its session key has the encryption type %d, and Baton supports only AES; allow AES for the client and for %s", ErrUndecided, e.key.KeyType, e.acceptor.settings.Principal)
	}
	if err := e.acceptor.replays.add(e.client, request.EncryptedAuthenticator.Cipher, now, 2*skew); err != nil {
		return nil, err
	}
	if auth.Cksum.Checksum[flagsAt]&mutualFlag == 0 { // Java looks here, not at the options of the request
		return nil, nil
	}
	e.sequence = randomNumber()
	return replyTo(&auth, t.Key, e.sequence)
}

// open decrypts a ticket. As in Java, the name of the service in it does not matter if the key fits: an account in Active Directory has one key for all its names.
func (a *Acceptor) open(t *messages.Ticket) (*messages.EncTicketPart, error) {
	s := a.settings
	keys, err := a.keytab.keysOf(ParseName(s.Principal, ""))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	kind, version := t.EncPart.EType, int64(t.EncPart.KVNO)
	failed := func(format string, args ...any) error {
		return HostError{fmt.Errorf("the ticket for %.200q %s", Name{t.SName.NameString, t.Realm}, fmt.Sprintf(format, args...))}
	}
	key, ok := keys.find(kind, version)
	switch {
	case s.Conf.permitted != nil && !slices.Contains(s.Conf.permitted, kind):
		return nil, failed("has the encryption type %d, which is not among the permitted_enctypes of %s", kind, s.Conf.Path)
	case !ok:
		return nil, failed("has the encryption type %d, for which %s has no key of %s", kind, s.KeyTab, s.Principal)
	}
	plain, err := decrypt(key.key, keyusage.KDC_REP_TICKET, t.EncPart.Cipher)
	switch {
	case err != nil && version < key.version && version != 0:
		return nil, failed("needs the key with version %d, but %s has version %d of %s: keep old keys in the keytab until their tickets have expired", version, s.KeyTab, key.version, s.Principal)
	case err != nil:
		return nil, failed("with key version %d cannot be decrypted with version %d of %s in %s", version, key.version, s.Principal, s.KeyTab)
	}
	var part messages.EncTicketPart
	if part.Unmarshal(plain) != nil || len(part.CName.NameString) == 0 {
		return nil, failed("is invalid")
	}
	return &part, nil
}

// checkTicket checks a decrypted ticket and its authenticator (RFC 4120, section 3.2.3).
func checkTicket(t *messages.EncTicketPart, auth *types.Authenticator, now time.Time, skew time.Duration) error {
	sent := auth.CTime.Add(time.Duration(auth.Cusec) * time.Microsecond)
	switch {
	case !slices.Equal(auth.CName.NameString, t.CName.NameString) || auth.CRealm != t.CRealm:
		return errors.New("the authenticator is of another client than the ticket")
	case now.Sub(sent).Abs() > skew:
		return HostError{fmt.Errorf("the clocks of the client and of this host differ by %s, more than %s",
			now.Sub(sent).Abs().Round(time.Second), skew)}
	case now.After(t.EndTime.Add(skew)):
		return fmt.Errorf("the ticket has expired at %s", t.EndTime.Format(time.RFC3339))
	case t.StartTime.After(now.Add(skew)), t.Flags.At(flags.Invalid) != 0:
		return errors.New("the ticket is not valid yet")
	case auth.Cksum.CksumType != chksumtype.GSSAPI || len(auth.Cksum.Checksum) < checksumSize:
		return errors.New("the authenticator has no checksum of GSSAPI")
	}
	return nil
}

// replyTo returns the message AP-REP, by which the server proves that it could decrypt the ticket.
func replyTo(auth *types.Authenticator, sessionKey types.EncryptionKey, sequence int64) ([]byte, error) {
	plain, err := asn1.Marshal(messages.EncAPRepPart{CTime: auth.CTime, Cusec: auth.Cusec, SequenceNumber: sequence})
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(plain, asnAppTag.EncAPRepPart), sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	reply, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: encrypted})
	if err != nil {
		return nil, err
	}
	return frame(replyToken, asn1tools.AddASNAppTag(reply, asnAppTag.APREP)), nil
}
