package address

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"baton/admin/check"
	"baton/cluster"
	"baton/cluster/published"
	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/secure"
)

const (
	openPort       = "start this Baton if it does not run, and open the port to this host"
	nameAddress    = "name the address that the plan of `baton takeover` has for the listener of --bootstrap-server"
	correctAddress = "correct advertised.listeners of this Baton"
)

// judgeWay returns the finding for the Baton at addr. brokers is the answer of a bootstrap server.
func (c Client) judgeWay(brokers *seed, addr string, visitAt func(addr string) visit) check.Finding {
	failure := func(why, fix string) check.Finding {
		return check.Finding{Level: check.Fail, Item: addr, Detail: why, Fix: fix + ". Or " + published.Withdraw}
	}
	v := visitAt(addr)
	if why, fix := c.objection(brokers, v); why != "" {
		return failure(why, fix)
	}
	gives := fmt.Sprintf("Baton %d gives clients of listener %s the address %s", v.id, v.listener, v.publishes)
	second := v
	if v.publishes != addr {
		second = visitAt(v.publishes)
		switch why, fix := c.objection(brokers, second); {
		case why != "" && fix != nameAddress:
			return failure(gives+", and there: "+why, correctAddress+", or "+fix)
		case why != "":
			return failure(gives+", and there: "+why, correctAddress)
		case second.id != v.id:
			return failure(fmt.Sprintf("%s, where Baton %d answers", gives, second.id), correctAddress)
		}
	}
	detail := gives + ", which works with " + c.Protocol
	if strings.HasSuffix(c.Protocol, config.SSL) && !c.settings.TLS.VerifyHost {
		detail += "; this client does not verify the name in the certificate"
	}
	if second.ipv6 != nil {
		why, fix := c.whyUnreached(second.ipv6)
		return check.Finding{Level: check.Warn, Item: addr, Detail: detail + ", but not for a Java client that prefers IPv6: " + why,
			Fix: "for IPv6, " + fix}
	}
	return check.Finding{Level: check.OK, Item: addr, Detail: detail}
}

// objection returns why the clients of some brokers could not use what a visit has found, and what helps. why is "" if they could.
func (c Client) objection(brokers *seed, v visit) (why, fix string) {
	agrees := func(b cluster.Broker) bool { return brokers.addressOf(b.ID) == b.Endpoints[0].Address() }
	switch {
	case v.onlyIPv6:
		why, fix = c.whyUnreached(v.err)
		return "it works over IPv6, but Java clients use only IPv4: " + why, fix
	case v.err != nil:
		return c.whyUnreached(v.err)
	case v.metadata.isOtherCluster(brokers):
		return fmt.Sprintf("Baton %d belongs to cluster %s, and the brokers to %s", v.id, v.metadata.clusterID, brokers.clusterID), nameAddress
	case !slices.ContainsFunc(v.metadata.brokers, agrees): // metadata has no names of listeners
		return fmt.Sprintf("this is listener %s of Baton %d, which has other addresses for the brokers than --bootstrap-server: "+
			"that is another listener, or a proxy", v.listener, v.id), nameAddress
	case v.publishes == "":
		return fmt.Sprintf("Baton %d does not publish listener %s, so its clients would find no controller", v.id, v.listener),
			"correct what `baton check` on its host says about this listener"
	}
	return "", ""
}

// whyUnreached explains a failed connection to a Baton. Unlike howFar, it does not doubt the client's settings, which work at a broker.
func (c Client) whyUnreached(err error) (why, fix string) {
	const compare = "run `baton check` on its host, and verify that this port belongs to the listener of --bootstrap-server"
	name, inDNS := errors.AsType[*net.DNSError](err)
	login, inLogin := errors.AsType[*sasl.LoginError](err)
	_, inTLS := errors.AsType[*secure.HandshakeError](err)
	silent := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	switch {
	case errors.Is(err, errNoBaton), errors.Is(err, errOtherCluster):
		return err.Error(), nameAddress
	case answersHTTP(err):
		return c.howFar(err), nameAddress
	case inDNS && !inLogin:
		return fmt.Sprintf("this host cannot resolve %s: %s", name.Name, name.Err), "let this host resolve the name, and open the port to it"
	case isNoConnection(err) && silent:
		return "no TCP connection: nothing answers, as when a firewall drops the packets", openPort
	case isNoConnection(err):
		return c.howFar(err), openPort
	case errors.Is(err, errNoMetadata):
		return "it answers ApiVersions, but not Metadata", "let this Baton reach the brokers on this listener, " + compare
	case inLogin:
		return fmt.Sprintf("the login with %s fails, although a broker accepts it: %v", login.Mechanism, login.Cause), compare
	case silent:
		return "the TCP connection is open, but nothing answers in time", openPort
	case inTLS:
		return c.howFar(err), "open the port with TLS, and with a certificate that has this name and that the client trusts"
	}
	return fmt.Sprintf("the TCP connection is open, but no Baton answers with %s: %v", c.Protocol, err),
		"open the port to this host, " + compare
}

func reachReport(findings []check.Finding) check.Report {
	r := check.Report{Findings: findings}
	for _, f := range findings {
		switch f.Level {
		case check.OK:
			r.OK++
		case check.Warn:
			r.Warnings++
		default:
			r.Failures++
		}
	}
	r.Verdict = "this says nothing about other hosts, logins or Batons"
	if r.Failures > 0 {
		r.Verdict = "even producers and consumers on this host may stall under a Baton that they cannot reach"
	}
	return r
}
