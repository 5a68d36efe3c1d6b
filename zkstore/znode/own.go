package znode

import (
	"errors"
	"fmt"
	"strings"

	"baton/cluster/crashloop"
	"baton/controller/api"
	"baton/partition/loss"
	"baton/zkstore/jute"
)

// This file has the table of Baton's own znodes, and the rules for all of them. A znode is unreadable if its ACL forbids reading it, if
// its content is invalid, or if a later release has written it. Such a znode is reported with its effect, is never overwritten or
// deleted, and stops a claim only if it is about the role.
//
// A new znode needs a row in OwnZnodes. It is read with access.ReadOwn. A claim writes it with zkstore's commit.saveOwn, a session with
// access.ChangeRecord or Tree.Put.

const (
	PathBaton        = "/baton"
	PathHold         = "/baton/hold"
	PathHandover     = "/baton/handover"
	PathBatonMembers = "/baton/members"
	PathBatonIDs     = "/baton/ids"
	PathTakeover     = "/baton/takeover"
	PathReturns      = "/baton/returns"
	PathInterrupted  = "/baton/interrupted"
	PathDrained      = "/baton/drained"
	PathDemoted      = "/baton/demoted"
	PathForgotten    = "/baton/forgotten"
	PathBrokers      = "/baton/brokers"
	PathRemoved      = "/baton/removed"
	PathRestored     = "/baton/restored"
	PathLastRestore  = "/baton/last-restore"
	PathKeptRunning  = "/baton/kept-running"
	PathHosts        = "/baton/hosts"
	PathCrashes      = "/baton/crashes"
	PathRestart      = "/baton/restart"
	PathLogStarts    = "/baton/log-starts"
	PathQuestions    = "/baton/questions"
	PathWitnesses    = "/baton/witnesses"
	PathWrites       = "/baton/writes"
	PathRequests     = "/baton/requests"
	PathJob          = "/baton/job"
	PathJobs         = "/baton/jobs"

	PathRegistrations = "/baton/registrations"

	// PathLosses has the losses of records that no operator has confirmed.
	PathLosses = "/baton/losses"
)

// OwnZnode describes a znode below /baton, or the children of one.
type OwnZnode struct {
	Path      string
	Directory bool   // the description is about the children of Path
	Content   string // what the znode is for
	Effect    string // what happens while it is unreadable, as a sentence without a full stop
	// Role: the znode is part of a RoleView, so no Baton claims while it is unreadable.
	Role bool

	// check returns an error for invalid content. It is nil for a directory whose children are short-lived messages between Batons.
	// Only the permission to list such a directory is checked.
	check func(data []byte) error
}

const noClaim = "no Baton claims the controller role, and an active one continues"

// OwnZnodes is the table of Baton's own znodes. Nothing changes it.
var OwnZnodes = []OwnZnode{
	{Path: PathHold, Role: true, check: checkBy(decodeHold),
		Content: "who has run `handback`, when and why",
		Effect:  noClaim},
	{Path: PathHandover, Role: true, check: checkBy(func(data []byte) (*Handover, error) { return decodeHandover(data, 0) }),
		Content: "a request for the controller role, and the active Baton's consent",
		Effect:  noClaim},
	{Path: PathBatonMembers, Directory: true, Role: true, check: checkBy(DecodeMember),
		Content: "one ephemeral znode for each running Baton",
		Effect:  noClaim},
	{Path: PathBatonIDs, Directory: true, check: checkID,
		Content: "every id that a Baton has ever had",
		Effect:  "each Baton that starts reads all topics, to make sure that the id is not a broker's"},
	{Path: PathTakeover, check: checkBy(decodeHold), // it has the same keys
		Content: "who has first run `takeover`, when and why",
		Effect:  "Batons assume that an operator has run `takeover`"},
	{Path: PathReturns, check: checkBy(DecodeRecord[Returns]),
		Content: "how often in a row Batons have taken the role back from a broker",
		Effect:  "no Baton takes the role back from a broker by itself"},
	{Path: PathInterrupted, check: checkBy(DecodeRecord[Interruptions]),
		Content: "the brokers that a Baton has fenced as controllers, without proof that they had resigned",
		Effect:  "the plan of `handback` does not name these brokers"},
	{Path: PathDrained, check: checkBy(DecodeDrained),
		Content: "the drained brokers",
		Effect:  "`drain` and `undrain` fail, and no broker is drained after a failover"},
	{Path: PathDemoted, check: checkBy(DecodeDemoted),
		Content: "the brokers that get no leaders, because Baton has replaced them when they were stalled",
		Effect:  "Baton replaces no stalled broker by itself, and those that it has replaced get leaders after a failover"},
	{Path: PathForgotten, Directory: true, check: checkBy(DecodeForgotten),
		Content: "each forgotten broker, with its logs and the losses that the operator has accepted",
		Effect:  "`forget-broker` fails for that broker, and it is not forgotten after a failover"},
	{Path: PathBrokers, check: checkBy(DecodeBrokerHistory),
		Content: "since when brokers are offline, how long elections have waited for them, since when `min.insync.replicas` has " +
			"applied, which replicas are incomplete, and which removed ones are not deleted yet",
		Effect: "after a failure of all brokers, partitions may wait for brokers that have been offline for long; " +
			"logs of removed replicas may stay"},
	{Path: PathRegistrations, check: checkBy(DecodeRegistrations),
		Content: "the broker epochs that Baton knew when it decided the partition states",
		Effect:  "a replica whose broker restarts in the moment before a failover may lead without a comparison of its log"},
	{Path: PathRemoved, Directory: true, check: checkBy(DecodeRemoved),
		Content: "the id, the assignment and the last states of each topic whose znode was removed by hand",
		Effect:  "the removed topic is forgotten after a failover"},
	{Path: PathRestored, check: checkBy(DecodeRecord[Restored]),
		Content: "that ZooKeeper was restored, until the logs that it no longer knows are dealt with",
		Effect:  "Baton assumes that ZooKeeper was restored"},
	{Path: PathLosses, check: checkBy(DecodeRecord[loss.Record]),
		Content: "the losses of records that no operator has confirmed, and the last elections among restarted replicas",
		Effect:  "`confirm-loss` fails, and new losses are forgotten when Baton restarts"},
	{Path: PathLastRestore, check: checkBy(DecodeRecord[LastRestore]),
		Content: "when ZooKeeper was last restored, and from which backup",
		Effect:  "`restore` fails, and a Baton that notices a restore does not register"},
	{Path: PathKeptRunning, check: checkBy(DecodeRecord[KeptRunning]),
		Content: "the brokers that ran before a restore of ZooKeeper, until a Baton has seen them stop",
		Effect:  "the verdict does not ask for the restart of these brokers"},
	{Path: PathHosts, check: checkBy(DecodeRecord[map[int32]Host]),
		Content: "the last host, rack and address of each broker, and the listeners that it has had",
		Effect:  "the hosts of offline brokers are forgotten when Baton restarts"},
	{Path: PathCrashes, check: checkBy(DecodeRecord[crashloop.Log]),
		Content: "how the registrations of brokers have ended in the last hour, at most 1,000",
		Effect:  "the crashes of brokers are forgotten after a failover"},
	{Path: PathRestart, check: checkBy(DecodeRestart),
		Content: "how far the last rolling restart has come, without its command",
		Effect:  "`restart` fails, and the verdict knows of no rolling restart"},
	{Path: PathLogStarts, check: checkBy(DecodeRecord[[]LogStart]),
		Content: "up to 2,000 followers whose logs begin later than their leaders' because of retention",
		Effect:  "after a failover, such a follower has a possible gap if the retention was raised"},
	{Path: PathJob, check: checkBy(DecodeJobHead),
		Content: "the last job: who has started it, its rate and its state; with moves between disks, version 2 until it ends",
		Effect:  "the job starts no step and cannot be changed, and no other job starts"},
	{Path: PathJobs, Directory: true, check: checkBy(DecodeJobSteps),
		Content: "the steps of the last job, in znodes of at most 5,000",
		Effect:  "the job with these steps is not continued after a failover; delete /baton/job to give it up"},
	{Path: PathQuestions, Directory: true,
		Content: "questions of a starting Baton to the process that had its id",
		Effect:  "a second process with the id of a running Baton gets no answer from it"},
	{Path: PathWitnesses, Directory: true,
		Content: "questions and answers of Batons about a broker that refuses connections",
		Effect:  "other Batons cannot confirm that a broker has crashed"},
	{Path: PathWrites, Directory: true,
		Content: "the partition states that a large change has written in the last seconds",
		Effect:  "standbys read all partition states after a large change"},
	{Path: PathRequests, Directory: true,
		Content: "commands and queries that a standby passes to the active Baton, and their answers",
		Effect:  "commands that need the active Baton work only on its host"},
}

func checkBy[T any](decode func([]byte) (T, error)) func([]byte) error {
	return func(data []byte) error {
		_, err := decode(data)
		return err
	}
}

// OwnRow returns the row of a znode or of its directory, and nil if the table has none.
func OwnRow(path string) *OwnZnode {
	for i := range OwnZnodes {
		if z := &OwnZnodes[i]; path == z.Path || z.Directory && strings.HasPrefix(path, z.Path+"/") {
			return z
		}
	}
	return nil
}

// ErrInvalid marks the error for one of Baton's own znodes that is unreadable. It is never overwritten.
var ErrInvalid = errors.New("invalid content")

// unreadableError names one of Baton's own znodes, why it is unreadable, and the effect.
type unreadableError struct {
	path  string
	cause error
}

func (e *unreadableError) Error() string { return e.path + ": " + e.reason() }

func (e *unreadableError) Unwrap() []error { return []error{ErrInvalid, e.cause} }

func (e *unreadableError) reason() string {
	return fmt.Sprintf("%v; until the znode is corrected or deleted, %s", e.cause, OwnRow(e.path).Effect)
}

// BadZnode returns the znode that an error calls unreadable, if there is one.
func BadZnode(err error) (api.Bad, bool) {
	if e, ok := errors.AsType[*unreadableError](err); ok {
		return api.Bad{Path: e.path, Reason: e.reason()}, true
	}
	return api.Bad{}, false
}

// CheckOwn returns an *unreadableError if a znode is unreadable. Every write of a znode with content is preceded by it.
func CheckOwn(path string, n jute.Znode) error {
	_, err := DecodeOwnZnode(path, n, func(data []byte) (struct{}, error) { return struct{}{}, OwnRow(path).check(data) })
	return err
}

// DecodeOwnZnode returns the zero value if the znode does not exist, and an *unreadableError if it is unreadable.
func DecodeOwnZnode[T any](path string, n jute.Znode, decode func([]byte) (T, error)) (zero T, _ error) {
	v, err := Content(n, decode)
	if err != nil {
		return zero, &unreadableError{path, err}
	}
	return v, nil
}

// HasContent reports whether the content of these znodes is checked.
func (z OwnZnode) HasContent() bool { return z.check != nil }

// Unreadable returns the error for one of Baton's own znodes that cannot be used.
func Unreadable(path string, cause error) error { return &unreadableError{path, cause} }
