package admin

// CompleteNode is a Node with every ability that a Server looks for. A Server accepts a Node with fewer, and then refuses the request or
// takes a slower way. So a method whose signature has changed would go unnoticed: assert that the real node is a CompleteNode.
// Later releases add methods to it.
type CompleteNode interface {
	Node
	BulkElector
	ClusterReader
	Comparer
	Drainer
	EventReader
	Forgetter
	Forwarder
	JobKeeper
	Judge
	LogResolver
	LossKeeper
	Relay
	changeMaker
	checker
	dayKeeper
	guard
	identifier
	loadMeasurer
	lossHearer
	partCopier
	partitionLister
	restartKeeper
	roleKnower
	turnGiver
}

// roleKnower is a Node that knows its role without a request to ZooKeeper.
type roleKnower interface {
	Role() (string, error)
}

// nodeAs returns the node as one of the interfaces that not every Node has.
func nodeAs[T any](s *Server) (T, error) {
	n, ok := s.node.(T)
	if !ok {
		return n, Refused("this Baton does not support the request")
	}
	return n, nil
}
