package server

// Brokers read their passwords for PLAIN, their super users and allow.everyone.if.no.acl.found when they start, and show none of them.
// Baton's files may be older or newer. So Baton lets a broker confirm each of these claims. This file decides what follows from the
// answers, and confirm.go gets them.

import (
	"slices"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/epoch"
)

// BrokerFacts is what is known about the brokers and the clients of one listener.
type BrokerFacts struct {
	// Registered has the registered brokers, ordered by their broker epochs.
	Registered []cluster.Broker
	// First and Newest are the highest broker epochs when this process first saw brokers, and until now.
	First, Newest epoch.Broker
	// Users are those for PLAIN in Baton's files.
	Users map[string]config.Secret
	// Retired has the logins that Baton's settings allow and no broker accepts any more, as in config.LoginRoute.
	Retired []string
	// Unserved: no registered broker has the listener.
	Unserved bool
	// OtherUsers: all brokers make other user names than Baton of certificates or Kerberos principals.
	OtherUsers bool
	Everyone   EveryoneInFiles
	// NeedsCertificate: all brokers require a certificate besides the SASL login.
	NeedsCertificate bool
	// OtherBuilder and OtherAuthorizer are set if the brokers have such a class that Baton cannot run.
	OtherBuilder, OtherAuthorizer bool
}

// EveryoneInFiles is what Baton's files say about allow.everyone.if.no.acl.found.
type EveryoneInFiles struct {
	Allows   bool
	OfBroker bool // that is the value in a broker's own file, and no copy
	Given    bool // a file has the key
}

func (f *BrokerFacts) registered(e epoch.Broker) bool {
	return slices.ContainsFunc(f.Registered, func(b cluster.Broker) bool { return b.Epoch == e })
}

// confirmationAge is how long an answer is used at most. Without ZooKeeper, Baton does not see that brokers restart.
const confirmationAge = time.Minute

// outcome is what brokers say about a claim.
type outcome int

const (
	unanswered  outcome = iota
	unreachable         // brokers run, but Baton has never reached them on this listener
	disputed            // a broker denies it, and another one has not answered
	denied
	confirmed
)

// confirmation is what is known about one claim.
type confirmation struct {
	// said is the last outcome that came from a broker, and newest is BrokerFacts.Newest at that time. by has confirmed the claim.
	said       outcome
	newest, by epoch.Broker

	// last is the outcome of the last inquiry that has ended.
	last         outcome
	began, ended time.Time
	// news is closed when a broker has answered or the inquiry has ended. It is nil while no inquiry runs.
	news chan struct{}
}

// due reports whether brokers have to be asked.
func (k *confirmation) due(now time.Time, f *BrokerFacts) bool {
	switch age := now.Sub(k.ended); {
	case k.news != nil:
		return false
	case age >= confirmationAge:
		return true
	case k.last == confirmed:
		return !f.registered(k.by)
	case k.last == denied:
		return f.Newest != k.newest
	case k.last == unreachable:
		return age >= silentFor
	default:
		return age >= quickAnswer
	}
}

// presumed reports whether a claim holds without a new answer. listed says whether Baton's files have it. What was true stays true until a
// broker restarts. The requests of brokers do not even depend on that, because ISR changes must not need another broker.
func (k *confirmation) presumed(f *BrokerFacts, listed, ofBroker bool) bool {
	if k.said == unanswered {
		return listed && (ofBroker || f.Newest == f.First || k.last == unreachable)
	}
	return k.said == confirmed && (ofBroker || f.Newest == k.newest || f.registered(k.by))
}

// patience returns how much longer a request whose claim is presumed waits for the running inquiry.
func (k *confirmation) patience(now time.Time, f *BrokerFacts, ofBroker bool) time.Duration {
	switch age := now.Sub(k.ended); {
	case k.last == unreachable && age < confirmationAge, k.last == unanswered && age < silentFor, ofBroker && f.registered(k.by):
		return 0
	case ofBroker:
		return quickAnswer - now.Sub(k.began)
	}
	return optionalWait - now.Sub(k.began)
}

// decide returns the outcome for a request, or how long that has to wait for news first.
func (k *confirmation) decide(now time.Time, f *BrokerFacts, listed, ofBroker bool) (_ outcome, wait time.Duration) {
	switch presumed := k.presumed(f, listed, ofBroker); {
	case k.news != nil && presumed:
		return confirmed, k.patience(now, f, ofBroker)
	case k.news != nil:
		return unanswered, inquiryTimeout
	case presumed:
		return confirmed, 0
	}
	return k.last, 0
}

// decideSoon replaces the wait of decide for a claim that most requests do not need, so that a hung broker does not hold up each client.
// What a broker has denied stays denied until one restarts.
func (k *confirmation) decideSoon(now time.Time, f *BrokerFacts) (_ outcome, wait time.Duration) {
	if (k.last == denied || k.last == disputed) && k.newest == f.Newest {
		return k.last, 0
	}
	return unanswered, optionalWait - now.Sub(k.began)
}

// witnesses returns the brokers to ask, as two lists of which one broker each has to answer. During a rolling restart, the broker that
// has started last has the new settings, and the one that has started first has the old ones. A claim holds if either confirms it.
// The brokers in between are their substitutes.
func (f *BrokerFacts) witnesses(listener string) (newest, oldest, between []cluster.Broker) {
	all := slices.DeleteFunc(slices.Clone(f.Registered), func(b cluster.Broker) bool {
		_, ok := b.Endpoint(listener)
		return !ok
	})
	n := len(all)
	if n <= 2 {
		return all[n/2:], all[:n/2], nil
	}
	return []cluster.Broker{all[n-1], all[n-2]}, all[:2], all[1 : n-1]
}
