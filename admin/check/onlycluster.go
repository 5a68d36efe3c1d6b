package check

import "baton/config"

// onlyCluster checks what no setting of a Baton can change.
func (e *evaluation) onlyCluster() {
	e.activeController()
	e.role()
	e.epochs()
	e.registrations()
	e.brokers()
	e.racks()
	e.disks()
	e.protocols()
	e.barriers()
	for class, ids := range e.brokersBy(func(b Broker) (string, bool) {
		return b.Configs[AuthorizerKey], config.KindOfAuthorizer(b.Configs[AuthorizerKey]) == config.OtherAuthorizer
	}) {
		e.add(Warn, AuthorizerKey, askBrokers, "%s on brokers %s: Baton evaluates only the ACLs of Kafka's own authorizer", class, ids)
	}
	e.workInProgress()
	e.unreadable()
	e.add(Warn, "Baton's settings", "`baton config init` with the same flags prints a file for `baton check --config FILE`",
		"not checked, because there is only an address: a takeover also needs an id, listeners, logins and permissions")
}
