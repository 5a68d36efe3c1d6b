package stories

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"baton/kafka/wire"
	"baton/kafka/wire/wiretest"
	"baton/testbed/e2e/kafka"
)

// This file has the listeners and the clients of the tests of relayed logins.

const (
	oauthListener     = "OAUTH"     // OAUTHBEARER, and SCRAM for delegation tokens
	tlsListener       = "SECURE"    // OAUTHBEARER over TLS
	directoryListener = "DIRECTORY" // PLAIN with a callback handler and a principal builder

	oauthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="
)

// relayedOptions are those of a cluster with certificates between brokers, and listeners whose logins only brokers can verify.
func relayedOptions(brokers int) kafka.Options {
	key := "delegation.token.secret.key"
	if !kafka.AtLeast(kafka.SelectedVersion(), 2, 8) {
		key = "delegation.token.master.key"
	}
	const oauth, directory, module = "listener.name.oauth.", "listener.name.directory.", "org.apache.kafka.common.security."
	o := kafka.Options{Brokers: brokers, Protocol: kafka.SSL, Authorizer: true, Plugins: true, Overrides: map[string]string{key: "a key"}}
	addOAuthListener(&o, oauthListener, kafka.SASLPlaintext)
	o.Overrides[oauth+"sasl.enabled.mechanisms"] += "," + kafka.ScramSHA256
	o.Overrides[oauth+"scram-sha-256.sasl.jaas.config"] = module + "scram.ScramLoginModule required;"
	addOAuthListener(&o, tlsListener, kafka.SASLSSL)
	o.MoreListeners = append(o.MoreListeners, kafka.Listener{Name: directoryListener, Protocol: kafka.SASLPlaintext})
	o.Overrides[directory+"sasl.enabled.mechanisms"] = kafka.Plain
	o.Overrides[directory+"plain.sasl.jaas.config"] = module + "plain.PlainLoginModule required;"
	o.Overrides[directory+"plain.sasl.server.callback.handler.class"] = kafka.DirectoryHandler
	o.Overrides[directory+"principal.builder.class"] = kafka.ShortNamesBuilder
	return o
}

// addOAuthListener adds a listener that accepts Kafka's unsigned tokens.
func addOAuthListener(o *kafka.Options, name, protocol string) {
	prefix := "listener.name." + strings.ToLower(name) + "."
	o.MoreListeners = append(o.MoreListeners, kafka.Listener{Name: name, Protocol: protocol})
	o.Overrides[prefix+"sasl.enabled.mechanisms"] = "OAUTHBEARER"
	o.Overrides[prefix+"oauthbearer.sasl.jaas.config"] = oauthModule + `"nobody";`
}

func unsignedToken(user string, expires time.Time) string {
	part := base64.RawURLEncoding.EncodeToString
	return part([]byte(`{"alg":"none"}`)) + "." + part(fmt.Appendf(nil, `{"sub":%q,"exp":%d}`, user, expires.Unix())) + "."
}

// visitor is how a client connects.
type visitor struct {
	listener  string
	mechanism sasl.Mechanism // nil: no login
	tls       *tls.Config
	from      net.Addr
}

func withOAuth(user string) visitor {
	return visitor{listener: oauthListener, mechanism: oauth.Auth{Token: unsignedToken(user, time.Now().Add(time.Hour))}.AsMechanism()}
}

func withPassword(user, password string) visitor {
	return visitor{listener: directoryListener, mechanism: plain.Auth{User: user, Pass: password}.AsMechanism()}
}

func (v visitor) on(listener string, secured *tls.Config) visitor {
	v.listener, v.tls = listener, secured
	return v
}

// visit is a client's connection to one node. After its first failure, every request has that failure as its result.
type visit struct {
	net.Conn
	in       *bufio.Reader
	failure  string
	lifetime time.Duration
}

// disconnected is the result of a request that has no response.
const disconnected = "disconnected"

// connect opens a connection without a login.
func (v visitor) connect(ctx context.Context, addr string) (*visit, error) {
	nc, err := (&net.Dialer{LocalAddr: v.from}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if v.tls != nil {
		config := v.tls.Clone()
		config.ServerName = "127.0.0.1"
		nc = tls.Client(nc, config)
	}
	return &visit{Conn: nc, in: bufio.NewReader(nc)}, nc.SetDeadline(time.Now().Add(2 * awhile))
}

// logIn sends the messages of a login, but at most so many if messages is positive.
func (c *visit) logIn(ctx context.Context, m sasl.Mechanism, messages int) {
	if m == nil {
		return
	}
	if resp := answerOf[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: m.Name()}); resp == nil {
		return
	}
	session, message, err := m.Authenticate(ctx, c.RemoteAddr().String())
	for done := false; err == nil && (!done || len(message) > 0); {
		resp := answerOf[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message})
		if resp != nil && resp.ErrorCode != 0 {
			c.failure = fmt.Sprint(resp.ErrorCode, " ", *resp.ErrorMessage)
		}
		if messages--; c.failure != "" || messages == 0 {
			return
		}
		if c.lifetime = time.Duration(resp.SessionLifetimeMillis) * time.Millisecond; done {
			return
		}
		done, message, err = session.Challenge(resp.SASLAuthBytes)
	}
	if err != nil {
		c.failure = err.Error()
	}
}

// answerOf returns the response to a request, nil after a failure.
func answerOf[R kmsg.Response](c *visit, req kmsg.Request) (none R) {
	if c.failure != "" {
		return none
	}
	resp, err := wiretest.Ask(c, c.in, "visitor", 1, req)
	var failed *wire.MalformedError
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &failed):
		c.failure = err.Error()
	case err != nil:
		c.failure = disconnected
	default:
		return resp.(R)
	}
	return none
}

// codeOf returns the error code of a request as text, or the connection's failure.
func codeOf[R kmsg.Response](c *visit, req kmsg.Request, code func(R) int16) string {
	if resp := answerOf[R](c, req); c.failure == "" {
		return strconv.Itoa(int(code(resp)))
	}
	return c.failure
}

func (c *visit) create(topic string) string {
	req := kafka.CreateTopics(kafka.NewTopic{Name: topic, Partitions: 1, Factor: 1})
	req.Version = 5
	return codeOf(c, req, func(r *kmsg.CreateTopicsResponse) int16 { return r.Topics[0].ErrorCode })
}

func (c *visit) grow(topic string) string {
	req := &kmsg.CreatePartitionsRequest{Version: 1, TimeoutMillis: 30_000,
		Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}}
	return codeOf(c, req, func(r *kmsg.CreatePartitionsResponse) int16 { return r.Topics[0].ErrorCode })
}

func (c *visit) remove(topic string) string {
	req := &kmsg.DeleteTopicsRequest{Version: 3, TimeoutMillis: 30_000, TopicNames: []string{topic}}
	return codeOf(c, req, func(r *kmsg.DeleteTopicsResponse) int16 { return r.Topics[0].ErrorCode })
}

func (c *visit) elect(topic string) string {
	req := &kmsg.ElectLeadersRequest{Version: 1, TimeoutMillis: 30_000,
		Topics: []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}}
	return codeOf(c, req, func(r *kmsg.ElectLeadersResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
}

func (c *visit) listReassignments() string {
	req := &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: 30_000}
	return codeOf(c, req, func(r *kmsg.ListPartitionReassignmentsResponse) int16 { return r.ErrorCode })
}

func (c *visit) changeUser(user string) string {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: user, Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32)}}}
	return codeOf(c, req, func(r *kmsg.AlterUserSCRAMCredentialsResponse) int16 { return r.Results[0].ErrorCode })
}

// ended waits until the node closes the connection.
func (c *visit) ended() bool {
	_, err := c.in.ReadByte()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
