// Package brokerview reads a cluster from its brokers alone. It is the second source of package facts, for a ZooKeeper that is out of
// reach, or that does not know the brokers because a KRaft controller has the role. It has no model of any controller.
//
// A broker answers from a cache, and does so also when it is cut off. So all brokers are asked (survey.go), and the topics come from one
// that agrees with most others (topics.go). View.Unknown has whatever keeps the result from being the whole cluster.
package brokerview

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/config"
	"baton/internal/phrase"
	"baton/kafka/wire"
)

// Reader is safe for concurrent use. A process needs one for all its looks; see View.tryOne.
type Reader struct {
	// Dial connects to a broker, and logs in.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Listener is the name that the brokers' endpoints get, "" if it is unknown. Metadata has none.
	Listener string

	overdue atomic.Int32 // requests for the settings of topics that brokers have not answered in time, nor since
}

// View is what the brokers have said at one time.
type View struct {
	ClusterID string
	Brokers   []Node // by id, without Batons
	// Controller is the kind of the controller, "" if that is unknown. ControllerID is -1 unless it is a broker or a Baton.
	Controller   snapshot.ControllerKind
	ControllerID int32
	// SilentBaton is the Baton in the list, if it has not answered.
	SilentBaton *Node
	// Migrating is set while a broker that uses ZooKeeper takes part in a migration to KRaft.
	Migrating bool
	Quorum    *snapshot.Quorum // nil unless a broker runs in KRaft mode; no other one passes DescribeQuorum on
	Unknown   []snapshot.Missing
	// NoSettings can be set to why the brokers must not be asked for the settings of topics.
	NoSettings error

	reader *Reader
	from   *Node // has sent the topics
	batons []int32
	topics []kmsg.MetadataResponseTopic
	moves  []kmsg.ListPartitionReassignmentsResponseTopic
}

// Node is an entry in the brokers' list of brokers, with its own answers.
type Node struct {
	cluster.Broker
	Err         error             // why it has not answered
	Versions    map[int16]int16   // the highest one of each request
	Settings    map[string]string // the effective ones; nil: see SettingsErr
	SettingsErr error

	list     *kmsg.MetadataResponse // without topics
	moves    *kmsg.ListPartitionReassignmentsResponse
	movesErr error
}

// Addr returns the address that the broker advertises.
func (n *Node) Addr() string { return n.Endpoints[0].Address() }

// Read asks the brokers that one of the seeds names. clusterID may be empty.
func (r *Reader) Read(ctx context.Context, seeds []string, clusterID string) (*View, error) {
	nodes, list, err := r.survey(ctx, seeds, clusterID)
	if err != nil {
		return nil, err
	}
	v := &View{reader: r, ClusterID: text(list.ClusterID), ControllerID: -1}
	var differ []int32
	kraft := slices.ContainsFunc(nodes, (*Node).inKRaftMode)
	for _, n := range nodes {
		if n.isBaton(list) {
			if v.batons = append(v.batons, n.ID); n.Err != nil {
				v.SilentBaton = n
			}
			continue
		}
		v.Brokers = append(v.Brokers, *n)
		switch {
		case n.Err != nil, n.inKRaftMode() != kraft:
		case members(n.list) != members(list):
			differ = append(differ, n.ID)
		case v.from == nil || n.moves != nil && v.from.moves == nil: // a broker that reaches the controller is not cut off
			v.from = n
		}
	}
	if v.from == nil {
		return nil, fmt.Errorf("no broker answers that is in the brokers' own list %s", members(list))
	}
	if len(differ) > 0 {
		v.miss(snapshot.Missing{What: "which brokers are online",
			Why:   fmt.Sprintf("the list of %s differs from that of broker %d", phrase.Brokers(differ), v.from.ID),
			First: "run the command again, and if the lists still differ, check the connections between these brokers and the controller"})
	}
	if v.findController(nodes, list.ControllerID); kraft {
		v.Quorum = v.readQuorum(ctx)
	}
	if err := v.readTopics(ctx); err != nil {
		return nil, fmt.Errorf("broker %d has not sent the topics: %w", v.from.ID, err)
	}
	v.dropFenced()
	return v, nil
}

func (v *View) miss(m snapshot.Missing) { v.Unknown = append(v.Unknown, m) }

// findController takes the list of reassignments for the proof of a controller: only an active one answers that request, and brokers
// pass it on only to a KRaft controller. named is the controller in the metadata, which outlives it, and is any broker under KRaft.
func (v *View) findController(nodes []*Node, named int32) {
	kraft := v.from.inKRaftMode()
	v.Migrating = slices.ContainsFunc(v.Brokers, func(n Node) bool {
		return n.supports(kmsg.LeaderAndISR) && (kraft || n.Settings["zookeeper.metadata.migration.enable"] == "true")
	})
	answered := slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n.moves == nil })
	if kraft || v.Migrating && len(answered) > 1 {
		v.Controller = snapshot.KRaftController
	}
	isNamed := func(n *Node) bool { return n.ID == named }
	if len(answered) == 0 {
		asked := v.from
		if i := slices.IndexFunc(nodes, isNamed); i >= 0 && !kraft && !v.Migrating {
			asked = nodes[i]
		}
		v.miss(v.noController(asked, named))
		return
	}
	n := answered[max(0, slices.IndexFunc(answered, isNamed))]
	switch v.moves = n.moves.Topics; {
	case v.Controller != "":
	case slices.Contains(v.batons, n.ID):
		v.Controller, v.ControllerID = snapshot.BatonController, n.ID
	default:
		v.Controller, v.ControllerID = snapshot.BrokerController, n.ID
	}
}

func (v *View) noController(asked *Node, named int32) snapshot.Missing {
	m := snapshot.Missing{What: "whether a controller works", First: "check that the controller runs, and that this host reaches it",
		Why: phrase.Printable(fmt.Sprintf("none has answered at %s: %v", asked.Addr(), asked.movesErr))}
	switch {
	case Denied(v.from.movesErr):
		m.Why, m.First = "this user lacks Describe on the cluster", "allow this user Describe on the cluster"
	case v.Migrating:
		m.First = "start the KRaft controllers, or end a rollback with `baton finish-rollback`"
	case v.Controller == snapshot.KRaftController:
		m.First = "check that most KRaft controllers run"
	case named >= config.MinRecommendedID && asked.ID != named:
		m.Why = fmt.Sprintf("the brokers name node %d, which does not publish this listener", named)
		m.First = "ask on a listener that Baton publishes, or from a host that reaches ZooKeeper"
	}
	return m
}

// Broker returns a broker of the list, nil if that does not have it.
func (v *View) Broker(id int32) *Node {
	if i := slices.IndexFunc(v.Brokers, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &v.Brokers[i]
	}
	return nil
}

func (n *Node) supports(key kmsg.Key) bool {
	_, ok := n.Versions[key.Int16()]
	return ok
}

// highest has the versions that are sent at most. Metadata has topic ids from version 10 on.
var highest = map[kmsg.Key]int16{kmsg.Metadata: 12, kmsg.DescribeConfigs: 4, kmsg.ListPartitionReassignments: 0, kmsg.DescribeQuorum: 1}

// ask sends a request in the highest version that both sides have.
func ask[R kmsg.Response](ctx context.Context, c *wire.Conn, n *Node, req kmsg.Request) (none R, _ error) {
	key := kmsg.Key(req.Key())
	if !n.supports(key) {
		return none, fmt.Errorf("it does not support %s", key.Name())
	}
	req.SetVersion(min(n.Versions[req.Key()], highest[key]))
	resp, err := c.Ask(ctx, req)
	if err != nil {
		return none, inTime(ctx, err)
	}
	return resp.(R), nil
}

// inTime replaces the error of a connection that was closed because its time was over.
func inTime(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return errSilent
	}
	return err
}

func (r *Reader) connect(ctx context.Context, addr string) (*wire.Conn, error) {
	nc, err := r.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return wire.NewConn(nc), nil
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
