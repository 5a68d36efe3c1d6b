package stories

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
)

// gssapiLogin is a login, or a mistake in one. The zero value is that of Java's clients. Its messages are made without Baton's own code.
type gssapiLogin struct {
	otherService, subkey, noChecksum, mutualOption, replay bool
	flags                                                  byte // of the checksum
	clock                                                  time.Duration
	name                                                   string
	first                                                  func(token, request []byte) []byte
	last                                                   func(own *gssapi.WrapToken, usage *uint32)
	lastBytes                                              func(offer []byte) []byte
}

func withPayload(payload string) gssapiLogin {
	return gssapiLogin{last: func(w *gssapi.WrapToken, _ *uint32) { w.Payload = []byte(payload) }}
}

func flipBit(at func(size int) int) gssapiLogin {
	return gssapiLogin{first: func(token, _ []byte) []byte { token[at(len(token))] ^= 1; return token }}
}

func gssapiToken(parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return slices.Concat([]byte{0x60}, asn1tools.MarshalLengthBytes(len(body)), body)
}

var gssapiLogins = map[string]gssapiLogin{
	"valid":                       {},
	"subkey":                      {subkey: true},
	"mutual":                      {mutualOption: true, flags: 2},
	"mutual, subkey":              {mutualOption: true, flags: 2, subkey: true},
	"mutual only in the options":  {mutualOption: true},
	"mutual only in the checksum": {flags: 2},
	"sequence flags":              {flags: 0x0c},
	"own user":                    withPayload("\x01\x00\x00\x00internal@EXAMPLE.TEST"),
	"other user":                  withPayload("\x01\x00\x00\x00kafka@EXAMPLE.TEST"),
	"short user":                  withPayload("\x01\x00\x00\x00internal"),
	"layer 2":                     withPayload("\x02\x00\x00\x00"),
	"layer 0":                     withPayload("\x00\x00\x00\x00"),
	"size 65536":                  withPayload("\x01\x01\x00\x00"),
	"short last message":          withPayload("\x01"),
	"other direction":             {last: func(w *gssapi.WrapToken, _ *uint32) { w.Flags = 1 }},
	"other sequence number":       {last: func(w *gssapi.WrapToken, _ *uint32) { w.SndSeqNum = 0 }},
	"other key usage":             {last: func(_ *gssapi.WrapToken, usage *uint32) { *usage = keyusage.GSSAPI_ACCEPTOR_SEAL }},
	"the server's own token":      {lastBytes: func(offer []byte) []byte { return offer }},
	"empty last message":          {lastBytes: func([]byte) []byte { return nil }},
	"ticket of another service":   {otherService: true},
	"clock 4 minutes late":        {clock: -4 * time.Minute},
	"clock 6 minutes late":        {clock: -6 * time.Minute},
	"clock 6 minutes early":       {clock: 6 * time.Minute},
	"other name":                  {name: "kafka"},
	"no checksum":                 {noChecksum: true},
	"no header":                   {first: func(_, request []byte) []byte { return request }},
	"empty first message":         {first: func(_, _ []byte) []byte { return nil }},
	"garbage":                     {first: func(_, _ []byte) []byte { return []byte("garbage") }},
	"SPNEGO":                      {first: func(token, _ []byte) []byte { return gssapiToken([]byte{6, 6, 0x2b, 6, 1, 5, 5, 2}, token) }},
	"damaged ticket":              flipBit(func(size int) int { return size / 2 }),
	"damaged authenticator":       flipBit(func(size int) int { return size - 5 }),
	"replay":                      {replay: true},
}

// compareLogins sends the same messages to a broker and to Baton.
func (s *story) compareLogins(kdc *kdctest.KDC, b *batonproc.Baton) {
	s.Helper()
	conf, err := krbconfig.Load(kdc.Conf)
	s.must(err)
	keys, err := keytab.Load(s.cluster.Keytab("internal"))
	s.must(err)
	user := krbclient.NewWithKeytab("internal", kdc.Realm, keys, conf, krbclient.DisablePAFXFAST(true))
	s.must(user.Login())
	defer user.Destroy()
	accepted := 0
	for name, l := range gssapiLogins {
		brokers, batons := s.tryLogin(s.cluster.Broker(1).Addr(), user, l), s.tryLogin(b.Addr(), user, l)
		// Baton cannot tell these from a fault of its own clock or keytab, so it leaves the error to a broker.
		unknown := l.clock != 0 || l.otherService || name == "damaged ticket"
		if unknown && strings.Contains(brokers.Error(), "error 58") {
			brokers = errors.New("first message: the connection was closed")
		}
		if batons.Error() != brokers.Error() {
			s.Errorf("%s:\nthe broker: %v\nBaton:      %v", name, brokers, batons)
		}
		if errors.Is(batons, errLoggedIn) {
			accepted++
		}
	}
	if accepted != 13 {
		s.Errorf("%d of %d logins were accepted, want 13", accepted, len(gssapiLogins))
	}
}

var errLoggedIn = errors.New("logged in")

// tryLogin returns how the exchange has ended.
func (s *story) tryLogin(addr string, user *krbclient.Client, l gssapiLogin) error {
	first, key, sequence := s.firstMessage(user, l)
	if l.replay {
		_, err := s.beginGSSAPI(addr)(first)
		s.must(err)
	}
	send := s.beginGSSAPI(addr)
	offer, err := send(first)
	if err != nil {
		return fmt.Errorf("first message: %w", err)
	}
	mutual := len(offer) > 0 && offer[0] == 0x60
	if mutual {
		offer, err = send(nil)
		s.must(err)
	}
	var token gssapi.WrapToken
	s.must(token.Unmarshal(offer, true))
	_, err = token.Verify(key, keyusage.GSSAPI_ACCEPTOR_SEAL)
	s.must(err)
	seen := fmt.Sprintf("mutual %t, layers %d, the client's sequence number %t", mutual, token.Payload[0], binary.BigEndian.Uint64(offer[8:]) == sequence)
	own, usage := gssapi.WrapToken{EC: token.EC, SndSeqNum: sequence, Payload: []byte{1, 0, 0, 0}}, uint32(keyusage.GSSAPI_INITIATOR_SEAL)
	if l.last != nil {
		l.last(&own, &usage)
	}
	s.must(own.SetCheckSum(key, usage))
	last, err := own.Marshal()
	if s.must(err); l.lastBytes != nil {
		last = l.lastBytes(offer)
	}
	answer, err := send(last)
	if err != nil {
		return fmt.Errorf("%s; last message: %w", seen, err)
	}
	return fmt.Errorf("%s; %w with %d bytes", seen, errLoggedIn, len(answer))
}

func (s *story) firstMessage(user *krbclient.Client, l gssapiLogin) (token []byte, wrapKey types.EncryptionKey, sequence uint64) {
	service := kafka.BrokerPrincipal()
	if l.otherService {
		service = "zookeeper/" + localkdc.LoopbackHost()
	}
	ticket, key, err := user.GetServiceTicket(service)
	s.must(err)
	auth, err := types.NewAuthenticator(user.Credentials.Realm(), user.Credentials.CName())
	s.must(err)
	if auth.CTime, wrapKey = auth.CTime.Add(l.clock), key; l.name != "" {
		auth.CName = types.NewPrincipalName(1, l.name)
	}
	if l.subkey {
		s.must(auth.GenerateSeqNumberAndSubKey(key.KeyType, len(key.KeyValue)))
		wrapKey = auth.SubKey
	}
	if !l.noChecksum {
		auth.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: []byte{0: 16, 20: l.flags, 23: 0}}
	}
	message, err := messages.NewAPReq(ticket, key, auth)
	if s.must(err); l.mutualOption {
		types.SetFlag(&message.APOptions, flags.APOptionMutualRequired)
	}
	request, err := message.Marshal()
	s.must(err)
	if token = gssapiToken([]byte("\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00"), request); l.first != nil {
		token = l.first(token, request)
	}
	return token, wrapKey, uint64(auth.SeqNumber)
}

// beginGSSAPI opens a connection, and returns the function that sends a message of the mechanism.
func (s *story) beginGSSAPI(addr string) func([]byte) ([]byte, error) {
	nc, err := new(net.Dialer).DialContext(s.ctx, "tcp", addr)
	s.must(err)
	s.Cleanup(func() { _ = nc.Close() })
	s.must(nc.SetDeadline(time.Now().Add(time.Minute)))
	in := bufio.NewReader(nc)
	_, err = wiretest.Ask(nc, in, "story", 1, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: kafka.GSSAPI})
	s.must(err)
	return func(message []byte) ([]byte, error) {
		resp, err := wiretest.Ask(nc, in, "story", 2, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message})
		if err != nil {
			return nil, errors.New("the connection was closed")
		}
		r := resp.(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 {
			return nil, fmt.Errorf("error %d: %s", r.ErrorCode, *r.ErrorMessage)
		}
		return r.SASLAuthBytes, nil
	}
}
