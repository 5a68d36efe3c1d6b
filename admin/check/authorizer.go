package check

import (
	"cmp"

	"baton/config"
	"baton/internal/ordered"
)

// copySettings is the remedy if Baton lacks the settings of the brokers' authorizer.
const copySettings = "set " + AuthorizerKey + " and " + superUsersKey + " for Baton as in the brokers' server.properties"

// authorizerProblem returns why a broker's authorizer is a problem for Baton, and how to correct that; why is "" if it is none. class is the
// broker's authorizer.class.name or UnknownAuthorizer; "" is a broker without an authorizer.
func authorizerProblem(c *config.Config, class string) (why, fix string) {
	theirs, ours := config.KindOfAuthorizer(class), config.KindOfAuthorizer(c.Authorizer)
	const fallbacks = askBrokers + "; or set " + FallbackKey + "=super.users, if it is enough that super users can change topics"
	switch {
	case theirs == config.NoAuthorizer && ours != config.NoAuthorizer:
		return "Baton has " + c.Authorizer + ", so it would reject requests that they allow", "remove the setting for Baton, or set it for these brokers"
	case class == UnknownAuthorizer && ours == config.NoAuthorizer, class != UnknownAuthorizer && theirs != ours:
		return "Baton has " + cmp.Or(c.Authorizer, "none") + " in its own configuration",
			copySettings
	case c.AuthorizerKind() != config.OtherAuthorizer || c.AuthorizerFallback != "":
		return "", ""
	case c.ACLsElsewhere():
		return "the ACLs are in another ZooKeeper ensemble (" + aclEnsembleKey + "), and Baton cannot read them yet", fallbacks
	}
	return "Baton evaluates only the ACLs of Kafka's own authorizer", fallbacks
}

// authorizers says what an authorizer means for Baton.
func (e *evaluation) authorizers() {
	found, secured := e.reported().authorizers(e.Config), e.Config.Authorizer != ""
	for _, class := range ordered.Keys(found) {
		secured = secured || class != ""
		where := class + " " + found[class]
		switch why, _ := authorizerProblem(e.Config, class); {
		case why != "" && class == "" && len(found) > 1:
			e.add(Warn, AuthorizerKey, "set it for these brokers, too", "none %s: %s", found[class], why)
		case why != "": // see barriers
		case class == "" || class == UnknownAuthorizer: // a missing permission is reported by clusterPermissions()
		case e.Config.AsksBrokers():
			e.add(OK, AuthorizerKey, "", "%s: Baton asks a broker what each client may do", where)
		case e.Config.AuthorizerKind() == config.OtherAuthorizer:
			e.add(Warn, AuthorizerKey, askBrokers, "%s: Baton serves only super users and brokers, as %s=%s accepts; "+
				"other clients use the brokers, and cannot create, grow or delete topics",
				where, FallbackKey, e.Config.AuthorizerFallback)
		default:
			e.add(OK, AuthorizerKey, "", "%s: Baton evaluates the same ACLs", where)
		}
	}
	if e.Config.AsksBrokers() {
		e.limitsOfAsking()
	}
	if secured {
		e.access()
	}
}
