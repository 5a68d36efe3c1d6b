package server

// Operators withdraw a password, a mechanism or a super user by restarting the brokers, which also ends the brokers' connections. Baton
// runs on, so it checks before each request that the client would still get as far at a broker.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/kafka/sasl"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

var errUnconfirmed = errors.New("brokers that could confirm it have not answered")

// usedByBrokers reports whether brokers connect to their controller over a listener.
func (s *Server) usedByBrokers(listener string) bool {
	return len(s.cfg.BrokerListeners) == 0 || slices.Contains(s.cfg.BrokerListeners, listener)
}

// ofBroker reports whether a request is one that brokers send, on a listener that they use.
func (c *conn) ofBroker(key kmsg.Key) bool {
	return slices.Contains(brokerAPIs, key) && c.usedByBrokers(c.listener)
}

// readFacts updates what the connection knows about the brokers.
func (c *conn) readFacts() {
	if c.cfg.BrokerFacts != nil {
		c.facts = c.cfg.BrokerFacts(c.listener)
	}
}

// checkRetired returns an error if no broker accepts the client's kind of login any more.
func (c *conn) checkRetired() error {
	login := config.NoLogin
	if c.login.session != nil {
		login = c.login.session.Mechanism()
	} else if c.certificate {
		login = config.CertificateLogin
	}
	if slices.Contains(c.facts.Retired, login) {
		return fmt.Errorf("%w: no broker accepts such clients on this listener any more (%s)", sasl.ErrUnverified, login)
	}
	return nil
}

// checkLogin returns an error if the client's login does not count any more for a request.
func (c *conn) checkLogin(ctx context.Context, key kmsg.Key) error {
	if err := c.checkRetired(); err != nil || c.cfg.BrokerFacts == nil {
		return err
	}
	switch p, brokers := c.proof(), c.facts.Registered; {
	case c.facts.Unserved && !c.ofBroker(key):
		return fmt.Errorf("%w: no registered broker has this listener", sasl.ErrUnverified)
	case c.facts.OtherUsers && c.namedByRules() && !c.ofBroker(key):
		return fmt.Errorf("%w: the brokers have other rules than Baton for the user name of %s", sasl.ErrUnverified, c.loggedIn)
	case c.facts.NeedsCertificate && !c.certificate && !c.ofBroker(key): // brokers present theirs only if Baton's settings ask for it
		return fmt.Errorf("%w: the brokers require a certificate on this listener (ssl.client.auth)", sasl.ErrUnverified)
	case p != nil && p.Mechanism == sasl.Plain:
		if c.confirmPassword(ctx, p, c.ofBroker(key)) != confirmed {
			return fmt.Errorf("%w: no broker confirms the password of %s", sasl.ErrUnverified, c.loggedIn)
		}
	case c.login.session == nil && !c.certificate:
	case len(brokers) > 0 && brokers[0].Epoch > c.login.newest:
		return fmt.Errorf("%w: all brokers have restarted since the login of %s, so it has to log in again", sasl.ErrUnverified, c.principal)
	}
	return nil
}

// namedByRules reports whether Baton's own rules have made the client's user name, of a certificate or of a Kerberos principal.
func (c *conn) namedByRules() bool {
	if c.login.session == nil {
		return c.certificate
	}
	return c.login.session.Mechanism() == sasl.GSSAPI && !c.relayed
}

// judge is an upstream that also implements sasl.Judge.
type judge struct{ upstream }

// JudgePassword implements sasl.Judge.
func (j judge) JudgePassword(ctx context.Context, p *sasl.Proof) error {
	switch j.confirmPassword(ctx, p, j.usedByBrokers(j.listener)) {
	case confirmed:
		return nil
	case denied:
		return sasl.ErrRejected
	}
	return errUnconfirmed
}

func (c *conn) confirmPassword(ctx context.Context, p *sasl.Proof, ofBroker bool) outcome {
	dial := c.repeating(p)
	test := func(ctx context.Context, addr string) (bool, error) {
		nc, err := dial(ctx, addr)
		if refusal, ok := errors.AsType[*sasl.LoginError](err); ok && refusal.Rejected {
			return false, nil
		} else if err != nil {
			return false, err
		}
		_ = nc.Close()
		return true, nil
	}
	return c.confirm(ctx, c.facts, inquiry{claim{listener: c.listener, password: p.Digest()}, p.ListedIn(c.facts.Users), test}, ofBroker)
}

// checkSuperUser takes the rights of a super user from a client that does not have them at the brokers.
func (c *conn) checkSuperUser(ctx context.Context, who *access, key kmsg.Key) (demoted bool) {
	ofBroker := c.ofBroker(key)
	// Another authorizer need not have super users. The setting then only tells Baton who the brokers are.
	if c.cfg.BrokerFacts == nil || !who.acls.IsSuperUser(c.principal) || c.cfg.AsksBrokers() || c.facts.OtherAuthorizer && ofBroker {
		return false
	}
	switch c.confirmSuperUser(ctx, who.acls, ofBroker) {
	case confirmed:
		return false
	case denied:
		c.doubtLog.warn(c.log, "a principal is a super user for Baton, but not for the brokers", zap.String("principal", c.principal))
	default:
		who.doubt = "Baton has it among the super users, but " + errUnconfirmed.Error()
	}
	who.acls = who.acls.WithoutSuperUsers()
	return true
}

func (c *conn) confirmSuperUser(ctx context.Context, acls *acl.ACLs, ofBroker bool) outcome {
	if !c.relayed && c.asSender() == nil {
		return confirmed // no broker can be asked, so Baton's files decide
	}
	principal := c.principal
	return c.confirmRight(ctx, right{claim: claim{listener: c.listener, superUser: c.loggedIn}, listed: true, relayed: &c.login.superUser,
		question: func(nc net.Conn) kmsg.Request { return superUserQuestion(acls, principal, nc) }, holds: allowsEverything}, ofBroker)
}

// right is a claim about what a login may do, with the request that tests it.
type right struct {
	claim
	listed   bool     // Baton's files have it
	relayed  *outcome // keeps the answer for a relayed login
	question func(to net.Conn) kmsg.Request
	holds    func(kmsg.Response, error) (bool, error)
}

// confirmRight asks brokers with the client's login, which has to be relayed or one that Baton can repeat.
func (c *conn) confirmRight(ctx context.Context, r right, ofBroker bool) outcome {
	if c.relayed {
		return c.confirmRelayed(ctx, r, ofBroker)
	}
	dial := c.asSender()
	test := func(ctx context.Context, addr string) (bool, error) {
		nc, err := dial(ctx, addr)
		if err != nil {
			return false, err
		}
		return r.holds(wire.AskOnce(ctx, nc, r.question(nc)))
	}
	return c.confirm(ctx, c.facts, inquiry{r.claim, r.listed, test}, ofBroker)
}

// confirmRelayed asks the broker that has the client's login. Once is enough, because that login ends with the broker.
func (c *conn) confirmRelayed(ctx context.Context, r right, ofBroker bool) outcome {
	if *r.relayed == unanswered && c.backend.nc != nil {
		wait := retryableTimeout
		if ofBroker {
			wait = quickAnswer
		}
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		if holds, err := r.holds(upstream{c}.Ask(ctx, r.question(c.backend.nc))); holds {
			*r.relayed = confirmed
		} else if err == nil {
			*r.relayed = denied
		}
	}
	if *r.relayed == unanswered && ofBroker && r.listed {
		return confirmed
	}
	return *r.relayed
}

// superUserQuestion asks for operations that the ACLs do not give a principal on a connection to a broker.
func superUserQuestion(acls *acl.ACLs, principal string, nc net.Conn) kmsg.Request {
	return &kmsg.MetadataRequest{Version: questionVersion, IncludeClusterAuthorizedOperations: true, IncludeTopicAuthorizedOperations: true,
		Topics: []kmsg.MetadataRequestTopic{{Topic: new(acls.ForbiddenTopic(principal, cmp.Or(hostOf(nc.LocalAddr()), acl.EveryHost)))}}}
}

// allowsEverything reports whether no operation is missing in the response to a superUserQuestion.
func allowsEverything(resp kmsg.Response, err error) (bool, error) {
	m, ok := resp.(*kmsg.MetadataResponse)
	if err != nil || !ok {
		return false, errors.Join(errBackend, err)
	}
	for r, operations := range reportedOperations(m) {
		if all := acl.AllOperations(r.Type); operations&all != all {
			return false, nil
		}
	}
	return true, nil
}
