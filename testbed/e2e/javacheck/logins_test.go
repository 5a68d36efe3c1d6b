package javacheck_test

import (
	"context"
	"crypto/x509/pkix"
	_ "embed"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/secure"
	"baton/kafka/wire"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/securetest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

//go:embed Logins.java
var loginsSource []byte

func startLogins(t *testing.T) *javaprog.Program {
	t.Helper()
	t.Setenv("JDK_JAVA_OPTIONS", "--add-exports=java.base/sun.security.util=ALL-UNNAMED")
	return javaprog.Start(t, kafka.DefaultVersion, "Logins", map[string][]byte{"Logins.java": loginsSource})
}

var (
	loginNames     = []string{"alice", "bob", "a,b", "a=b", "=2C", "a b", " a", "A", "a/b@C", "é", "日本", "😀", "%41", "a\tb"}
	loginPasswords = []string{"secret", "other", "a,b=c", " ", "é", "😀", "ﬁ", "\u00ad", "a\u00a0b", "\u0041\u030a", "x\ty"}
)

// TestLoginsWithKafka compares logins of Baton at Kafka's servers, and of Kafka's clients at Baton, with those of Kafka's clients at Kafka's
// servers.
func TestLoginsWithKafka(t *testing.T) {
	java := startLogins(t)
	r := rand.New(rand.NewPCG(1, 0))
	results := map[bool]int{}
	for i := range 300 {
		mechanism := sasl.Mechanisms()[i%3]
		user, known := pick(r, loginNames), pick(r, loginNames)
		password, right := pick(r, loginPasswords), pick(r, loginPasswords)
		if r.IntN(3) > 0 {
			known, right = user, password
		}
		server := fmt.Sprintf("server %s =%x =%x", mechanism, known, right)
		client := fmt.Sprintf("client %s =%x =%x", mechanism, user, password)

		ask(t, java, "%s", server)
		message, err := java.Ask("%s", client)
		for done := false; err == nil && !done; {
			if message, err = java.Ask("toserver %s", message); err == nil {
				var complete string
				complete, message, _ = strings.Cut(message, " ")
				if done = complete == "true"; message != "=" {
					if message, err = java.Ask("toclient %s", message); err == nil {
						_, message, _ = strings.Cut(message, " ")
					}
				}
			}
		}
		want := err == nil
		results[want]++

		settings := config.SASL{Mechanism: mechanism, User: user, Password: config.NewSecret(password), Enabled: sasl.Mechanisms(),
			Users: map[string]config.Secret{known: config.NewSecret(right)}}
		ask(t, java, "%s", server)
		if err := loginAtKafka(t, java, settings); (err == nil) != want {
			t.Errorf("%s, user %q of %q, password %q of %q: Baton's login at Kafka: %v, Kafka's own: %v", mechanism, user, known, password, right, err, want)
		}
		credentials := credentialsFunc(func(_ context.Context, m, name string) (string, error) {
			if name != known {
				return "", nil
			}
			return java.Ask("credential %s =%x", m, right)
		})
		session := sasl.NewServer(settings, credentials).NewSession()
		if err := loginAtBaton(t, java, session, mechanism, client); (err == nil) != want || want && session.Principal() != "User:"+user {
			t.Errorf("%s, user %q of %q, password %q of %q: Kafka's login at Baton: %v, %s, at Kafka: %v", mechanism, user, known, password, right, err, session.Principal(), want)
		}
	}
	t.Logf("%d logins succeed, %d fail", results[true], results[false])
	if results[true] < 50 || results[false] < 50 {
		t.Error("the test does not cover both")
	}
}

// loginAtKafka lets Baton log in at the server of the Java program, which a broker without its network stands for.
func loginAtKafka(t *testing.T, java *javaprog.Program, s config.SASL) error {
	t.Helper()
	client, broker := net.Pipe()
	defer client.Close()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer broker.Close()
		for {
			frame, err := wire.ReadFrame(broker, nil, 1<<20)
			if err != nil {
				return
			}
			h, body, err := wire.ParseRequestHeader(frame)
			if err != nil {
				t.Error(err)
				return
			}
			request := kmsg.RequestForKey(h.Key)
			request.SetVersion(h.Version)
			if err := request.ReadFrom(body); err != nil {
				t.Error(err)
				return
			}
			response := request.ResponseKind()
			response.SetVersion(h.Version)
			if a, ok := request.(*kmsg.SASLAuthenticateRequest); ok {
				to := response.(*kmsg.SASLAuthenticateResponse)
				if answer, err := java.Ask("toserver =%x", a.SASLAuthBytes); err != nil {
					to.ErrorCode = kerr.SaslAuthenticationFailed.Code
				} else if to.SASLAuthBytes, err = hex.DecodeString(answer[strings.Index(answer, "=")+1:]); err != nil {
					t.Error(err)
				}
			}
			if _, err := broker.Write(wire.AppendResponse(nil, h.CorrelationID, response)); err != nil {
				return
			}
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := sasl.Login(ctx, client, s)
	client.Close()
	<-ended
	return err
}

// loginAtBaton lets a client of the Java program log in.
func loginAtBaton(t *testing.T, java *javaprog.Program, s *sasl.Session, mechanism, client string) error {
	t.Helper()
	message, err := java.Ask("%s", client)
	if err != nil {
		return err
	}
	if err := handshake(t, s, mechanism); err != nil {
		return err
	}
	for {
		token, err := hex.DecodeString(message[1:])
		must(t, err)
		answer, err := authenticate(t, s, token)
		if err != nil {
			return err
		}
		if len(answer) > 0 {
			if message, err = java.Ask("toclient =%x", answer); err != nil {
				return err
			}
			_, message, _ = strings.Cut(message, " ")
		}
		if s.Authenticated() {
			return nil
		}
	}
}

func handshake(t *testing.T, s *sasl.Session, mechanism string) error {
	t.Helper()
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, mechanism
	_, err := handle(t, s, hello)
	return err
}

// authenticate sends one message to Baton. The error is the text that the client gets.
func authenticate(t *testing.T, s *sasl.Session, message []byte) ([]byte, error) {
	t.Helper()
	auth := kmsg.NewPtrSASLAuthenticateRequest()
	auth.Version, auth.SASLAuthBytes = 1, message
	response, err := handle(t, s, auth)
	if response == nil {
		return nil, err
	}
	r := response.(*kmsg.SASLAuthenticateResponse)
	if r.ErrorCode != 0 {
		return nil, fmt.Errorf("%s", *r.ErrorMessage)
	}
	return r.SASLAuthBytes, err
}

func handle(t *testing.T, s *sasl.Session, request kmsg.Request) (kmsg.Response, error) {
	t.Helper()
	frame, err := wire.AppendRequest(nil, nil, 7, request)
	must(t, err)
	reply, _ := s.Handle(t.Context(), frame[4:])
	if reply.Frame == nil {
		return nil, reply.Err
	}
	_, body, err := wire.ParseResponseHeader(reply.Frame[4:], request.Key(), request.GetVersion())
	must(t, err)
	response, err := wire.DecodeResponse(request.Key(), request.GetVersion(), body)
	must(t, err)
	return response, reply.Err
}

// TestFirstMessages compares the results of random first messages, also invalid ones, with Kafka's servers: accepted or not, and the text for
// the client.
func TestFirstMessages(t *testing.T) {
	java := startLogins(t)
	r := rand.New(rand.NewPCG(1, 0))
	parts := map[string][]string{
		sasl.Plain: {"\x00", "\x00", "\x00", "alice", "alice", "secret", "secret", "bob", "é", "\xff", " ", ""},
		sasl.ScramSHA256: {"n,,", "n,,", "n,a=alice,", "n,a=bob,", "n", ",", "y,,", "p=x,,", "n=alice", "n=alice", "n=a=2Cb", "n=a=b", "n=é", "n=", ",r=", ",r=abc", ",r=abc", ",r=a b", ",r=é",
			",tokenauth=false", ",x=y", ",x=", ",1=y", ",x=y=z", "\x00", "\x7f", "\n"},
	}
	credential, err := sasl.NewScram(sasl.ScramSHA256, "secret", []byte("salt"), 4096)
	must(t, err)
	accepted := map[string]int{}
	for i := range 10_000 {
		mechanism := []string{sasl.Plain, sasl.ScramSHA256}[i%2]
		var message string
		switch {
		case mechanism == sasl.Plain && r.IntN(2) == 0:
			message = pick(r, []string{"", "", "alice", "bob"}) + "\x00" + pick(r, parts[mechanism][3:]) + "\x00" + pick(r, parts[mechanism][3:])
		case mechanism != sasl.Plain && r.IntN(2) == 0:
			message = pick(r, []string{"n,,", "n,a=alice,"}) + "n=" + pick(r, []string{"alice", "a=2Cb", "a=3Db", "a=b", "é", ""}) + ",r=" + pick(r, []string{"abc", "", "a=b", "é"}) + randomText(r, parts[mechanism][19:], 2)
		default:
			message = randomText(r, parts[mechanism], 6)
		}
		user := "alice"
		if mechanism != sasl.Plain {
			user = "*" // Baton answers the first message of an unknown user, too
		}
		ask(t, java, "server %s =%x =%x", mechanism, user, "secret")
		_, want := java.Ask("toserver =%x", message)
		settings := config.SASL{Enabled: sasl.Mechanisms(), Users: map[string]config.Secret{"alice": config.NewSecret("secret")}}
		stored := credentialsFunc(func(context.Context, string, string) (string, error) { return credential, nil })
		s := sasl.NewServer(settings, stored).NewSession()
		must(t, handshake(t, s, mechanism))
		_, got := authenticate(t, s, []byte(message))
		if want == nil {
			accepted[mechanism]++
		}
		switch {
		case (got == nil) == (want == nil) && (want == nil || strings.HasPrefix(got.Error(), want.Error())):
		default:
			t.Errorf("%s message %q: %v, from Kafka %v", mechanism, message, got, want)
		}
		if t.Failed() && i > 2000 {
			t.FailNow()
		}
	}
	t.Logf("accepted: %v", accepted)
}

// TestHostVerification compares the hosts for which a certificate is valid with those of Java. It has no hosts with an underscore or with a dot at
// the end, which Java does not accept in any certificate, and no wildcards after the first dot.
func TestHostVerification(t *testing.T) {
	count, r := namesToCompare(t)
	java := startLogins(t)
	ca, err := securetest.NewCA("CA")
	must(t, err)
	names := []string{"a", "b", "a.example", "A.Example", "*.example", "a*.example", "*a.example", "*", "a.b.example", "*.b.example", "xn--a.example",
		"10.0.0.1", "::1", "*.0.0.1", "a-b.c", "*.c", "example"}
	hosts := []string{"a", "A", "b", "a.example", "A.Example", "b.EXAMPLE", "ab.example", "ba.example", "c.a.example", "a.b.example", "xn--a.example", "xn--b.example", "a-b.c", "x.c",
		"example", "localhost", "10.0.0.1", "10.0.0.2", "::1", "::2", "0:0:0:0:0:0:0:1"}
	accepted, compared := 0, 0
	for ; compared < count/10; compared += 50 * len(hosts) {
		var question strings.Builder
		var got strings.Builder
		var described []string
		for range 50 {
			o := securetest.Options{Key: ca.Key}
			for range r.IntN(4) {
				o.Hosts = append(o.Hosts, pick(r, names))
			}
			if r.IntN(3) > 0 || len(o.Hosts) == 0 {
				o.Name = pkix.Name{CommonName: pick(r, names)}
			}
			pair, err := ca.Issue(o)
			if err != nil {
				continue // Go issues no certificates for some names
			}
			fmt.Fprintf(&question, " %x", pair.Certificate.Raw)
			for _, host := range hosts {
				fmt.Fprintf(&question, "/=%x", host)
				described = append(described, fmt.Sprintf("%q, for a certificate for %q with the common name %q", host, o.Hosts, pair.Certificate.Subject.CommonName))
				if _, err := secure.VerifyHost(pair.Certificate, host); err == nil {
					accepted++
					got.WriteByte('1')
				} else {
					got.WriteByte('0')
				}
			}
		}
		want := ask(t, java, "hosts%s", question.String())
		if len(want) != got.Len() {
			t.Fatalf("%d answers to %d questions", len(want), got.Len())
		}
		for i, d := range described {
			if want[i] != got.String()[i] {
				t.Errorf("%s: Baton %c, Java %c", d, got.String()[i], want[i])
			}
		}
		if t.Failed() {
			break
		}
	}
	t.Logf("%d hosts compared, %d accepted", compared, accepted)
}

// credentialsFunc is a function that implements sasl.Credentials.
type credentialsFunc func(ctx context.Context, mechanism, user string) (string, error)

// Scram implements sasl.Credentials.
func (f credentialsFunc) Scram(ctx context.Context, mechanism, user string) (string, error) {
	return f(ctx, mechanism, user)
}
