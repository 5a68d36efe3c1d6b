package kafka

import (
	_ "embed"
)

// The classes that brokers have with Options.Plugins. They stand for those of other makers, which Baton cannot run.
const (
	// DirectoryHandler is a sasl.server.callback.handler.class for PLAIN. It accepts every user with its Password.
	DirectoryHandler = "baton.Plugins$Directory"
	// ShortNamesBuilder is a principal.builder.class that makes User:alice of the login ALICE@corp.
	ShortNamesBuilder = "baton.Plugins$ShortNames"
	// TeamsAuthorizer is an authorizer.class.name. Those in super.users may do everything, and other users this:
	//
	//	alice      everything with topics, groups and transactions whose names begin with alice; IdempotentWrite
	//	bob        Describe and Read, except on the cluster
	//	ops        Describe on everything, Alter on the cluster
	//	carol      Create on topics, without Describe
	//	dave       Create on the cluster, and Describe on everything but the cluster
	//	ANONYMOUS  everything with topics and groups whose names begin with public
	TeamsAuthorizer = "baton.Plugins$Teams"
)

//go:embed Plugins.java
var plugins []byte

// Listener is a listener whose logins a test sets up itself, in Options.Overrides. The harness's clients do not use it.
type Listener struct {
	Name, Protocol string // TLS needs an Options.Protocol with TLS, whose stores it has
}

// allListeners returns the harness's listeners, and then Options.MoreListeners.
func (o *Options) allListeners() []string {
	names := o.listeners()
	for _, l := range o.MoreListeners {
		names = append(names, l.Name)
	}
	return names
}

func (o *Options) protocolOf(listener string) string {
	for _, l := range o.MoreListeners {
		if l.Name == listener {
			return l.Protocol
		}
	}
	return o.Protocol
}
