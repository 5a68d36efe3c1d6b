package kerberos

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// wantedLifetime is how long Baton asks tickets to last. KDCs shorten it to their limit.
	wantedLifetime = 24 * time.Hour
	// maxRealms limits the realms on the way to a service.
	maxRealms = 8
)

// ticket is a ticket with its session key. It does not change once it is in a cache.
type ticket struct {
	message         messages.Ticket
	key             types.EncryptionKey
	client, service Name
	due, end        time.Time // when it should be replaced, and when it expires
	renewable       time.Time // until when a KDC extends it
}

func (t *ticket) valid(now time.Time) bool { return t != nil && now.Before(t.end) }

func halfway(from, to time.Time) time.Time { return from.Add(to.Sub(from) / 2) }

// requester asks KDCs for the tickets of a login (RFC 4120, sections 3.1 and 3.3). It keeps none.
type requester struct {
	login    Login
	conf     *Conf
	keytab   *keytabFile // nil with a ticket cache
	kdcs     *kdcs
	stateDir string
}

// grant returns a new ticket-granting ticket. With a keytab, it logs in again, which also works after the old one has expired. Otherwise it reads the ticket
// cache, and extends the ticket if no other program has.
func (r *requester) grant(old *ticket) (*ticket, error) {
	if r.keytab != nil {
		return r.logIn()
	}
	now := time.Now()
	t, err := readTicketCache(r.login, now)
	if old.valid(now) && (err != nil || t.end.Before(old.end)) {
		t, err = old, nil
	}
	if err != nil || now.Before(t.due) {
		return t, err
	}
	if t.renewable.After(t.end) {
		if renewed, err := r.askWith(t, t.service, r.conf.serviceTypes, flags.Renew, flags.Renewable); err == nil {
			return renewed, nil
		}
	}
	again := *t
	again.due = halfway(now, t.end)
	return &again, nil
}

func (r *requester) logIn() (_ *ticket, err error) {
	defer guard(&err)
	client := ParseName(r.login.Principal, "")
	keys, err := r.keytab.keysOf(client)
	if err != nil {
		return nil, err
	}
	// The KDC encrypts its reply with the first type for which the client has a key. The others are for the session key, which has to suit the KDC's own keys.
	var own, others []int32
	for _, kind := range r.conf.loginTypes {
		if _, ok := keys.find(kind, 0); ok {
			own = append(own, kind)
		} else {
			others = append(others, kind)
		}
	}
	if len(own) == 0 {
		return nil, &Error{Text: fmt.Sprintf("the keytab %s has no AES key of %s with a type that %s allows", r.login.KeyTab, client, r.conf.Path),
			Fix: "run " + kadmin("ktadd -k %s -e aes256-cts:normal,aes128-cts:normal %s", r.login.KeyTab, client) +
				", which makes its other keytabs invalid"}
	}
	service := granting(client.Realm, client.Realm)
	request := messages.ASReq{KDCReqFields: newRequest(msgtype.KRB_AS_REQ, service, slices.Concat(own, others))}
	request.ReqBody.CName = client.message(nametype.KRB_NT_PRINCIPAL)
	answer, err := r.send(client.Realm, &request, nil) // without a key, so it never counts as a failed login
	if err == nil && answer.refusal != nil && answer.refusal.ErrorCode == errorcode.KDC_ERR_PREAUTH_REQUIRED {
		key, _ := keys.find(wantedType(answer.refusal, own), 0)
		answer, err = r.sendKey(client, key.key, &request, answer.route)
	}
	switch {
	case err != nil:
		return nil, err
	case answer.refusal != nil:
		return nil, r.refusal(answer.refusal, client, service)
	}
	var reply messages.ASRep
	if reply.Unmarshal(answer.reply) != nil {
		return nil, errInvalidReply
	}
	key, _ := keys.find(reply.EncPart.EType, int64(reply.EncPart.KVNO))
	t, err := openReply(&reply.KDCRepFields, key.key, keyusage.AS_REP_ENCPART, &request.ReqBody)
	if errors.Is(err, errWrongKey) {
		return nil, &Error{Text: fmt.Sprintf("the keytab %s does not have the key that the KDC has for %s", r.login.KeyTab, client), Fix: exportCommand(client, r.login.KeyTab)}
	}
	return t, err
}

// sendKey repeats a request with the proof that the client has a key, to the KDC that has asked for it. A refusal is returned as an error.
func (r *requester) sendKey(client Name, key types.EncryptionKey, request *messages.ASReq, to route) (answer kdcAnswer, _ error) {
	refused := func(e *messages.KRBError) *Error { return r.refusal(e, client, granting(client.Realm, client.Realm)) }
	login := func() (err error) {
		if request.PAData, err = encryptedTime(key); err != nil {
			return err
		}
		if answer, err = r.send(client.Realm, request, &to); err == nil && answer.refusal != nil {
			return refused(answer.refusal)
		}
		return err
	}
	err := sentKeyOf(client, key).send(r.stateDir, login, func(code int32) *Error { return refused(&messages.KRBError{ErrorCode: code}) })
	return answer, err
}

// wantedType returns the first of the KDC's encryption types that the keytab has.
func wantedType(refusal *messages.KRBError, own []int32) int32 {
	var hints types.PADataSequence
	_ = hints.Unmarshal(refusal.EData) // without hints, the first own type is the best guess
	for _, h := range hints {
		infos, _ := h.GetETypeInfo2() // none for other hints
		for _, info := range infos {
			if slices.Contains(own, info.EType) {
				return info.EType
			}
		}
	}
	return own[0]
}

// encryptedTime proves that the client has its key.
func encryptedTime(key types.EncryptionKey) (types.PADataSequence, error) {
	now, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(now, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
	if err != nil {
		return nil, err
	}
	value, err := encrypted.Marshal()
	return types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: value}}, err
}

// serviceTicket returns a new ticket for a service, with one of some types of session keys. It follows the KDCs to other realms.
func (r *requester) serviceTicket(grant *ticket, service Name, kinds []int32) (*ticket, error) {
	if service.Realm == "" {
		service.Realm = grant.client.Realm
	}
	for range maxRealms {
		at, next := grant.service.grantsFor(), service
		if at != service.Realm {
			next = granting(service.Realm, at)
		}
		// With Canonicalize, Active Directory names the realm that has the service. Java tries again without it, too.
		t, err := r.askWith(grant, next, kinds, flags.Canonicalize)
		if codeOf(err) == errorcode.KDC_ERR_BADOPTION {
			t, err = r.askWith(grant, next, kinds)
		}
		if err != nil || t.service.grantsFor() == "" {
			return t, err
		}
		if grant = t; at == service.Realm {
			service.Realm = t.service.grantsFor()
		}
	}
	return nil, &Error{Text: fmt.Sprintf("the way to %s leads through more than %d realms", service, maxRealms), Fix: "add its host to [domain_realm] in " + r.conf.Path}
}

// askWith asks the KDCs of the service's realm for a ticket, with a ticket-granting ticket for that realm.
func (r *requester) askWith(grant *ticket, service Name, kinds []int32, options ...int) (_ *ticket, err error) {
	defer guard(&err)
	request := messages.TGSReq{KDCReqFields: newRequest(msgtype.KRB_TGS_REQ, service, kinds)}
	types.SetFlags(&request.ReqBody.KDCOptions, options)
	body, err := request.ReqBody.Marshal()
	if err != nil {
		return nil, err
	}
	sum, err := checksum(grant.key, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR_CHKSUM, body)
	if err != nil {
		return nil, err
	}
	proof, err := grant.present(grant.authenticator(sum), keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR)
	if err != nil {
		return nil, err
	}
	request.PAData = types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: proof}}
	answer, err := r.send(service.Realm, &request, nil)
	switch {
	case err != nil:
		return nil, err
	case answer.refusal != nil:
		return nil, r.refusal(answer.refusal, grant.client, service)
	}
	return openServiceReply(answer.reply, grant.key, &request.ReqBody)
}

func (r *requester) send(realm string, request interface{ Marshal() ([]byte, error) }, first *route) (kdcAnswer, error) {
	encoded, err := request.Marshal()
	if err != nil {
		return kdcAnswer{}, err
	}
	return r.kdcs.ask(realm, encoded, first)
}

func newRequest(kind int, service Name, encryption []int32) messages.KDCReqFields {
	return messages.KDCReqFields{PVNO: iana.PVNO, MsgType: kind, ReqBody: messages.KDCReqBody{
		KDCOptions: types.NewKrbFlags(), Realm: service.Realm, SName: service.message(nametype.KRB_NT_SRV_HST), Till: time.Now().UTC().Add(wantedLifetime),
		Nonce: int(randomNumber()), EType: encryption,
	}}
}

// randomNumber returns a nonce or a sequence number. It is below 2^30, because some implementations have signed ones.
func randomNumber() int64 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return int64(binary.BigEndian.Uint32(b[:]) >> 2)
}

var errInvalidReply = errors.New("the KDC's reply is invalid")

func openServiceReply(encoded []byte, key types.EncryptionKey, request *messages.KDCReqBody) (*ticket, error) {
	var reply messages.TGSRep
	if reply.Unmarshal(encoded) != nil {
		return nil, errInvalidReply
	}
	t, err := openReply(&reply.KDCRepFields, key, keyusage.TGS_REP_ENCPART_SESSION_KEY, request)
	if errors.Is(err, errWrongKey) {
		return nil, errInvalidReply
	}
	return t, err
}

// openReply returns the ticket of a reply to a request.
func openReply(reply *messages.KDCRepFields, key types.EncryptionKey, usage uint32, request *messages.KDCReqBody) (*ticket, error) {
	plain, err := decrypt(key, usage, reply.EncPart.Cipher)
	if err != nil {
		return nil, err
	}
	var part messages.EncKDCRepPart
	kinds := slices.Concat(aesTypes, request.EType)
	if part.Unmarshal(plain) != nil || part.Nonce != request.Nonce || !slices.Contains(kinds, part.Key.KeyType) {
		return nil, errInvalidReply
	}
	now := time.Now()
	if !now.Before(part.EndTime) {
		return nil, &Error{Text: "the KDC gives tickets that have expired by the clock of this host", Fix: "synchronize the clocks with NTP"}
	}
	return &ticket{message: reply.Ticket, key: part.Key, client: Name{reply.CName.NameString, reply.CRealm}, service: Name{part.SName.NameString, part.SRealm},
		due: halfway(now, part.EndTime), end: part.EndTime, renewable: part.RenewTill}, nil
}
