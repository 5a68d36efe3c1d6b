package check

import (
	"net/netip"
	"slices"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/auth/acl"
	"baton/kafka/probe"
	"baton/zkstore/znode"
)

// Facts has everything that Evaluate checks.
type Facts struct {
	Config  *config.Config
	Servers []Server // one for each of zookeeper.connect
	Session Session
	// OnlyCluster: see Prober.
	OnlyCluster bool
	// NotAsked is why the command judges the files, and not a Baton that may run with them; "" in that Baton itself.
	NotAsked string
	// The following fields were read from ZooKeeper. They are empty if Session.Err is set.
	ClusterID    string
	Role         znode.RoleView
	Batons       []int32 // all ids that a Baton has or had
	Brokers      []Broker
	BadBrokers   []api.Bad
	Topics       Topics
	Offline      Offline
	Certificates []Certificate
	Kerberos     []KerberosService
	Token        *Token // nil: Baton does not log in with OAUTHBEARER
	Address      Address
	Peers        []Peer // empty if no other Baton is running
	// Backup is the path of the newest backup in backup.dir, "" if there is none.
	Backup string
	// ReaderLoginErr is why admin.users.file cannot be used.
	ReaderLoginErr string
	// Principal is Baton's own one, if it comes from its certificate or its token.
	Principal string
	// ACLs are nil if Baton does not evaluate ACLs.
	ACLs        *acl.ACLs
	BadACLs     []string // why znodes of ACLs cannot be used
	UnknownACLs []string // entries of ACLs that match nothing
	// BrokerHosts has the addresses of each broker, as ACLs have them.
	BrokerHosts   map[int32][]string
	ConsumerQuota ConsumerQuota
	// LimitedHosts has the addresses of the host names in the brokers' max.connections.per.ip.overrides.
	LimitedHosts map[string][]netip.Addr
	// ConnectionRates has the brokers' quota for each address of this host.
	ConnectionRates map[netip.Addr]ConnectionRate
	// Relays has a connection to each broker for each listener whose clients need one.
	Relays []Relay
	// ListedACLs are the rules for topics and the cluster that another authorizer lists, if Baton asks it.
	ListedACLs []acl.Change
	// Leave has what matters only for a migration to KRaft; nil if GatherLeave did not read it.
	Leave *LeaveFacts
	// ReadErrs are the errors of failed reads.
	ReadErrs []string
}

// Server is a ZooKeeper server and its response to the command srvr.
type Server struct {
	Addr    string
	Err     string
	NoName  bool   // its name cannot be resolved
	Silent  bool   // its host has not answered
	Mode    string // leader, follower, standalone, observer; empty if it did not respond to srvr
	Version string
	// Epoch is that of the ensemble's leader. Latency and MaxLatency are the average and the longest time for a request since the server has started, in ms.
	Epoch      int64
	Latency    float64
	MaxLatency int64
}

// Session is the ZooKeeper session that was used to read the facts.
type Session struct {
	Err       string
	Server    string
	Timeout   time.Duration // as negotiated
	HasChroot bool
}

// Broker is a registered broker with its API versions and settings.
type Broker struct {
	cluster.Broker
	Baton bool   // a Baton, not a broker
	Addr  string // address on the controller's listener, empty if it has none
	Err   string // why the broker could not be reached
	// Explained: Err is about TLS or a login, and says what helps.
	Explained bool
	// Principal is the one that the broker has when it connects to Baton with its certificate or with Kerberos, otherwise "".
	Principal string
	// NoUser is why Baton would reject the broker's login with Kerberos, and NoUserFix what helps.
	NoUser, NoUserFix string
	// TokenErr is set with Err if Baton has no OAuth token or the broker rejects it, and TokenFix says what helps.
	TokenErr, TokenFix string
	APIs               map[int16]probe.Range
	Configs            map[string]string // the effective settings, see also Static; nil if DescribeConfigs failed
	ConfErr            string
	Denied             bool // DescribeConfigs was denied by ACLs, so the broker has an authorizer
	// Unshown are the sensitive settings that are set, whose values brokers never show. Settings that only a plug-in knows, such as
	// super.users, are among them.
	Unshown []string
	Access  *Access // nil if the broker has no authorizer
	// From is the address of this host on the connection to the broker.
	From netip.Addr
	// MayBeProxy: the connection may end at another program than the broker.
	MayBeProxy bool

	logDirs []logDir
	dynamic map[string]dynamicSetting
}

// Topics summarises /brokers/topics.
type Topics struct {
	Count, Partitions, Leaderless int
	Names                         []string // sorted
	Bad                           []api.Bad
	Deleting                      []string           // topics with a marker in /admin/delete_topics
	Reassigning                   []string           // topics with adding or removing replicas
	OnBatons                      map[int32][]string // by id: topics with replicas on an id of a Baton or on node.id
	InSync                        map[int32]string   // by such an id: a partition with an in-sync replica there
	HighestEpoch                  epoch.Controller   // of all partition states
	HighestPath                   string             // of the state that has it
}

// Level is the severity of a finding.
type Level string

// The levels. Fail means that a takeover is refused, unless the finding is only about admin.listener.
const (
	OK   Level = "ok"
	Warn Level = "warn"
	Fail Level = "fail"
)

// Finding is one line of the report.
type Finding struct {
	Level  Level  `json:"level"`
	Item   string `json:"item"`
	Detail string `json:"detail"`
	Fix    string `json:"fix,omitempty"`

	harm harm
}

// harm says when a failure is a reason against a takeover.
type harm int

const (
	always        harm = iota
	insteadOfWork      // only a part would not work, and the rest is better off with Baton than with no controller at work
	never              // it does not concern the controller's work
)

// Report is the result of all checks.
type Report struct {
	Findings []Finding `json:"findings"`
	// Unreachable: ZooKeeper could not be read, so nothing is known about the cluster.
	Unreachable bool `json:"unreachable"`
	OK          int  `json:"ok"`
	Warnings    int  `json:"warnings"`
	Failures    int  `json:"failures"`
	// Verdict sums up EvaluateLeave, or `baton check --reach`.
	Verdict string `json:"verdict,omitempty"`
}

// Harmful returns the failures for which a takeover is refused. controllerWorks: it would replace a controller that makes decisions.
func (r Report) Harmful(controllerWorks bool) []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool {
		return f.Level != Fail || f.harm == never || f.harm == insteadOfWork && !controllerWorks
	})
}

// ExitCode is 0 without failures, 3 with some, 5 if ZooKeeper could not be read.
func (r Report) ExitCode() int {
	switch {
	case r.Unreachable:
		return 5
	case r.Failures > 0:
		return 3
	}
	return 0
}
