package server_test

import (
	"bufio"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/server"
	"baton/kafka/wire"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kmsg"
	franz "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// step is a message of a client. It returns the frame with its length. before is the last response.
type step func(t *testing.T, before []byte) []byte

func request(version int16, req kmsg.Request) step {
	req.SetVersion(version) // now, because scripts that run in parallel share their steps
	return func(t *testing.T, _ []byte) []byte {
		id := "client"
		frame, err := wire.AppendRequest(nil, &id, 7, req)
		if err != nil {
			t.Fatal(err)
		}
		return frame
	}
}

func raw(text string) step {
	return func(*testing.T, []byte) []byte {
		return wire.EndFrame(append(wire.BeginFrame(nil), text...), 0)
	}
}

func unframed(text string) step { return func(*testing.T, []byte) []byte { return []byte(text) } }

func pause(d time.Duration) step {
	return func(*testing.T, []byte) []byte {
		time.Sleep(d)
		return nil
	}
}

func handshake(version int16, mechanism string) step {
	return request(version, &kmsg.SASLHandshakeRequest{Mechanism: mechanism})
}

func authenticate(version int16, token string) step {
	return request(version, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(token)})
}

// loginScript returns the client's messages of a SCRAM login. change can replace its last message.
func loginScript(user, password string, change func(string) string) []step {
	var session franz.Session
	return []step{
		handshake(1, kafka.ScramSHA256),
		func(t *testing.T, before []byte) []byte {
			var token []byte
			var err error
			if session, token, err = (scram.Auth{User: user, Pass: password}).AsSha256Mechanism().Authenticate(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			return authenticate(1, string(token))(t, before)
		},
		func(t *testing.T, before []byte) []byte {
			resp := kmsg.NewPtrSASLAuthenticateResponse()
			resp.Version = 1
			if err := resp.ReadFrom(before[4:]); err != nil {
				t.Fatal(err)
			}
			_, token, err := session.Challenge(resp.SASLAuthBytes)
			if err != nil {
				return authenticate(1, "x")(t, before)
			}
			return authenticate(1, change(string(token)))(t, before)
		},
	}
}

const (
	plainSession = 5 * time.Second // of PLAIN; sessions of SCRAM do not end
	twice        = "session renewed twice within a second"
	aliceLogin   = "\x00internal\x00the password of internal"
)

func authenticationScripts() map[string][]step {
	versions := func(v int16) step {
		return request(v, &kmsg.ApiVersionsRequest{ClientSoftwareName: "client", ClientSoftwareVersion: "1"})
	}
	same := func(s string) string { return s }
	ok := []step{handshake(1, "PLAIN"), authenticate(1, aliceLogin)}
	scripts := map[string][]step{
		"versions twice":                          {versions(3), versions(0)},
		"versions, then a login":                  {versions(0), handshake(1, "PLAIN"), authenticate(2, aliceLogin)},
		"versions with a wrong name":              {request(3, &kmsg.ApiVersionsRequest{ClientSoftwareName: " "}), versions(3), handshake(1, "PLAIN")},
		"unknown version of versions":             {unframed("\x00\x00\x00\x0b\x00\x12\x00\x63\x00\x00\x00\x01\xff\xff\x00"), versions(4), handshake(1, "PLAIN")},
		"another request first":                   {request(4, kmsg.NewPtrMetadataRequest())},
		"SaslAuthenticate first":                  {authenticate(1, aliceLogin)},
		"no request":                              {raw("GET / HTTP/1.1")},
		"an empty frame":                          {raw("")},
		"an unknown key":                          {raw("\x7f\x00\x00\x00\x00\x00\x00\x01\xff\xff")},
		"a negative length":                       {unframed("\xff\xff\xff\xff")},
		"the length above the maximum":            {unframed("\x00\x08\x00\x01")},
		"mechanism that is disabled, v0":          {handshake(0, "SCRAM-SHA-512")},
		"mechanism that is disabled, v1":          {handshake(1, "GSSAPI")},
		"handshake in version 2":                  {raw("\x00\x11\x00\x02\x00\x00\x00\x07\xff\xff\x00\x05PLAIN")},
		"handshake without a mechanism":           {raw("\x00\x11\x00\x01\x00\x00\x00\x07\xff\xff")},
		"tokens without headers":                  {handshake(0, "PLAIN"), raw(aliceLogin)},
		"wrong token without headers":             {handshake(0, "PLAIN"), raw("\x00internal\x00x")},
		"SaslAuthenticate v3":                     {handshake(1, "PLAIN"), raw("\x00\x24\x00\x03\x00\x00\x00\x07\xff\xff\x00\x01\x00")},
		"another key during the exchange":         {handshake(1, "PLAIN"), raw("\x7f\x00\x00\x00\x00\x00\x00\x01\xff\xff")},
		"garbage during the exchange":             {handshake(1, "PLAIN"), raw("\x00\x24\x00\x01")},
		"login after the login, without lifetime": append(loginScript("internal", kafka.Password("internal"), same), handshake(1, "PLAIN"), handshake(0, "PLAIN"), authenticate(0, "x"), authenticate(2, "x")),
		"session renewed":                         append(slices.Clone(ok), handshake(1, "PLAIN"), authenticate(1, aliceLogin), request(0, kmsg.NewPtrListGroupsRequest()), pause(1100*time.Millisecond), handshake(1, "PLAIN"), authenticate(1, aliceLogin)),
		twice:                                     append(slices.Clone(ok), handshake(1, "PLAIN"), authenticate(1, aliceLogin), handshake(1, "PLAIN"), authenticate(1, aliceLogin)),
		"session renewed after its end":           append(slices.Clone(ok), pause(plainSession+100*time.Millisecond), handshake(1, "PLAIN"), authenticate(1, aliceLogin)),
		"session ended":                           append(slices.Clone(ok), pause(plainSession+100*time.Millisecond)),
		"session ended, SaslAuthenticate":         append(slices.Clone(ok), pause(plainSession+100*time.Millisecond), authenticate(1, aliceLogin)),
		"other mechanism":                         append(slices.Clone(ok), loginScript("internal", kafka.Password("internal"), same)...),
		"other mechanism, disabled":               append(slices.Clone(ok), handshake(1, "GSSAPI")),
		"other principal":                         append(slices.Clone(ok), handshake(1, "PLAIN"), authenticate(1, "\x00client\x00the password of client")),
		"wrong password for the session":          append(slices.Clone(ok), handshake(1, "PLAIN"), authenticate(1, "\x00internal\x00x")),
		"versions in the new login":               append(slices.Clone(ok), handshake(1, "PLAIN"), versions(0)),
		"SCRAM":                                   loginScript("internal", kafka.Password("internal"), same),
		"SCRAM, wrong password":                   loginScript("internal", "x", same),
		"SCRAM, wrong nonce":                      loginScript("internal", kafka.Password("internal"), func(s string) string { return strings.Replace(s, ",r=", ",r=a", 1) }),
		"SCRAM, invalid proof": loginScript("internal", kafka.Password("internal"), func(s string) string {
			return s[:strings.Index(s, ",p=")] + ",p=" + base64.StdEncoding.EncodeToString([]byte("x"))
		}),
		"SCRAM, invalid last message": loginScript("internal", kafka.Password("internal"), func(string) string { return "x" }),
	}
	for name, token := range map[string]string{
		"wrong password": "\x00internal\x00x", "unknown user": "\x00nobody\x00x", "no user": "\x00\x00x", "no password": "\x00internal\x00",
		"two parts": "internal\x00x", "four parts": "\x00internal\x00x\x00", "six parts": "\x00\x00\x00\x00\x00", "nothing": "", "own identity": "internal" + aliceLogin, "other identity": "client" + aliceLogin,
		"invalid text": "\x00\xff\x00x",
	} {
		scripts["PLAIN, "+name] = []step{handshake(1, "PLAIN"), authenticate(1, token)}
	}
	for name, token := range map[string]string{
		"no header": "n=internal,r=abc", "binding": "y,,n=internal,r=abc", "other identity": "n,a=client,n=internal,r=abc", "bad escape": "n,,n=inter=4Enal,r=abc",
		"mandatory extension": "n,,m=x,n=internal,r=abc", "no nonce": "n,,n=internal,r=", "unicode": "n,,n=\u00e9,r=abc", "garbage": "\xff\xfe",
	} {
		scripts["SCRAM, "+name] = []step{handshake(1, kafka.ScramSHA256), authenticate(1, token)}
	}
	// Of the other APIs, the error response has texts or an error for each item. Baton sends none or a shorter one.
	for _, key := range []int16{0, 1, 3, 4, 5, 6, 7, 9, 10, 11, 12, 13, 14, 16, 17, 18, 24, 25, 26, 27, 35, 39, 40, 41, 42, 43, 47, 56, 66, 67, 68} {
		r := kmsg.RequestForKey(key)
		v := r.MaxVersion()
		if a, ok := server.Table()[key]; ok {
			v = a[1]
		} else if newest, ok := map[int16]int16{0: 11, 1: 17, 9: 9, 24: 5, 25: 4, 26: 4, 68: 0}[key]; ok { // kmsg has newer ones than 3.9
			v = newest
		}
		if key == 5 {
			v = 3 // wire cannot encode the last one
		}
		scripts[fmt.Sprintf("key %d during the exchange", key)] = []step{handshake(1, "PLAIN"), request(v, r)}
	}
	return scripts
}

var random = regexp.MustCompile(`r=[^,]*|v=[^,]*`)

// play sends the messages of a script and returns the responses as text.
func play(t *testing.T, nc net.Conn, script []step) string {
	defer func() { _ = nc.Close() }()
	_ = nc.SetDeadline(time.Now().Add(2 * time.Minute))
	br := bufio.NewReader(nc)
	var out []string
	var frame []byte
	for _, s := range script {
		b := s(t, frame)
		if b == nil {
			continue
		}
		if _, err := nc.Write(b); err != nil {
			return strings.Join(append(out, "closed"), " | ")
		}
		var err error
		if frame, err = wire.ReadFrame(br, nil, wire.MaxFrame); errors.Is(err, os.ErrDeadlineExceeded) {
			return strings.Join(append(out, "silence"), " | ")
		} else if err != nil {
			return strings.Join(append(out, "closed"), " | ")
		}
		out = append(out, responseText(b, frame))
	}
	return strings.Join(out, " | ")
}

func responseText(sent, frame []byte) string {
	if len(sent) >= 8 && len(frame) >= 4 {
		h, _, err := wire.ParseRequestHeader(sent[4:])
		if err == nil {
			switch resp := kmsg.ResponseForKey(h.Key).(type) {
			case *kmsg.ApiVersionsResponse:
				return fmt.Sprintf("versions, error %d", frame[5])
			case *kmsg.SASLHandshakeResponse:
				resp.Version = h.Version
				if resp.ReadFrom(frame[4:]) == nil {
					slices.Sort(resp.SupportedMechanisms)
					return text(resp)
				}
			case *kmsg.SASLAuthenticateResponse:
				_, body, err := wire.ParseResponseHeader(frame, h.Key, h.Version)
				resp.Version = h.Version
				if err == nil && resp.ReadFrom(body) == nil {
					return random.ReplaceAllString(string(resp.SASLAuthBytes), "") + " " + fmt.Sprint(resp.ErrorCode, " ", resp.SessionLifetimeMillis) + " " + textOfPtr(resp.ErrorMessage)
				}
			}
		}
	}
	return hex.EncodeToString(frame)
}

func textOfPtr(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}

// TestAuthenticationIsThatOfKafka sends the same messages to a broker and to Baton, valid and invalid ones, in every state of the
// connection. The responses have to be equal, and the same connections have to be closed.
func TestAuthenticationIsThatOfKafka(t *testing.T) {
	if !kafka.AtLeast(kafka.SelectedVersion(), 3, 9) {
		tier.Unable(t, "the texts are those of Kafka 3.9")
	}
	kafka.RequireJava(t)
	const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"internal\" password=\"the password of internal\" " +
		"user_internal=\"the password of internal\" user_client=\"the password of client\";"
	c := kafka.Start(t, kafka.Options{Brokers: 1, Protocol: kafka.SASLPlaintext, Mechanism: kafka.ScramSHA256, Overrides: map[string]string{
		"sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN", "listener.name.internal.plain.sasl.jaas.config": plain,
		"listener.name.internal.plain.connections.max.reauth.ms": fmt.Sprint(plainSession.Milliseconds()),
	}})
	s := config.SASL{Enabled: []string{kafka.ScramSHA256, "PLAIN"}, MaxReauth: map[string]time.Duration{"PLAIN": plainSession}, FailureDelay: 100 * time.Millisecond,
		Users: map[string]config.Secret{"internal": config.NewSecret(kafka.Password("internal")), "client": config.NewSecret(kafka.Password("client"))}}
	credentials, err := sasl.NewScram(kafka.ScramSHA256, kafka.Password("internal"), []byte("salt of the tests"), 4096)
	if err != nil {
		t.Fatal(err)
	}
	login := sasl.NewServer(s, scramText{"internal": credentials})
	r := newTestEndpoint(t, 1, func(c *server.Config) { c.SASL = func(string) *sasl.Server { return login } })
	t.Run("Baton renews its session", func(t *testing.T) {
		t.Parallel()
		renewSession(t, c.Broker(1).Addr(kafka.Internal))
	})
	for name, script := range authenticationScripts() {
		script = append(script, request(0, kmsg.NewPtrListGroupsRequest())) // shows whether the connection is still open
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			played := func(addr string) string {
				for {
					nc, err := net.Dial("tcp", addr)
					if err != nil {
						t.Fatal(err)
					}
					start := time.Now()
					if all := play(t, nc, script); name != twice || time.Since(start) < time.Second {
						return all
					}
				}
			}
			want, got := played(c.Broker(1).Addr(kafka.Internal)), played(r.Addr(listener).String())
			if got != want {
				t.Errorf("Baton: %s\nKafka: %s", got, want)
			}
		})
	}
}

// renewSession sends requests over a connection of Baton for longer than two sessions, two at a time.
func renewSession(t *testing.T, addr string) {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = nc.Close() }()
	if nc, err = sasl.Login(t.Context(), nc, config.SASL{Mechanism: kafka.Plain, User: "internal", Password: config.NewSecret(kafka.Password("internal"))}); err != nil {
		t.Fatal(err)
	}
	p := newPeer(t, nc)
	for end := time.Now().Add(2*plainSession + time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		p.send(kmsg.NewPtrListGroupsRequest())
		p.send(kmsg.NewPtrListGroupsRequest())
		if first, second := p.readCorrelation(), p.readCorrelation(); first != p.id-1 || second != p.id {
			t.Fatalf("responses %d and %d, want the last two of %d", first, second, p.id)
		}
	}
}
