package zkstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/cluster/crashloop"
	"baton/controller/api"
	"baton/partition/loss"
	"baton/zkstore/internal/client"
)

// This file has the table of Baton's own znodes, and the rules for all of them. A znode is unreadable if its ACL forbids reading it, if
// its content is invalid, or if a later release has written it. Such a znode is reported with its effect, is never overwritten or
// deleted, and stops a claim only if it is about the role.
//
// A new znode needs a row in ownZnodes. It is read with readOwn, and written with commit.saveOwn, changeRecord or Session.put.

const (
	pathBaton        = "/baton"
	pathHold         = "/baton/hold"
	pathHandover     = "/baton/handover"
	pathBatonMembers = "/baton/members"
	pathBatonIDs     = "/baton/ids"
	pathTakeover     = "/baton/takeover"
	pathReturns      = "/baton/returns"
	pathInterrupted  = "/baton/interrupted"
	pathDrained      = "/baton/drained"
	pathDemoted      = "/baton/demoted"
	pathForgotten    = "/baton/forgotten"
	pathBrokers      = "/baton/brokers"
	pathRemoved      = "/baton/removed"
	pathRestored     = "/baton/restored"
	pathLastRestore  = "/baton/last-restore"
	pathKeptRunning  = "/baton/kept-running"
	pathHosts        = "/baton/hosts"
	pathCrashes      = "/baton/crashes"
	pathRestart      = "/baton/restart"
	pathLogStarts    = "/baton/log-starts"
	pathQuestions    = "/baton/questions"
	pathWitnesses    = "/baton/witnesses"
	pathWrites       = "/baton/writes"
	pathRequests     = "/baton/requests"
	pathJob          = "/baton/job"
	pathJobs         = "/baton/jobs"

	pathRegistrations = "/baton/registrations"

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

var ownZnodes = []OwnZnode{
	{Path: pathHold, Role: true, check: checkBy(decodeHold),
		Content: "who has run `handback`, when and why",
		Effect:  noClaim},
	{Path: pathHandover, Role: true, check: checkBy(func(data []byte) (*Handover, error) { return decodeHandover(data, 0) }),
		Content: "a request for the controller role, and the active Baton's consent",
		Effect:  noClaim},
	{Path: pathBatonMembers, Directory: true, Role: true, check: checkBy(decodeMember),
		Content: "one ephemeral znode for each running Baton",
		Effect:  noClaim},
	{Path: pathBatonIDs, Directory: true, check: checkID,
		Content: "every id that a Baton has ever had",
		Effect:  "each Baton that starts reads all topics, to make sure that the id is not a broker's"},
	{Path: pathTakeover, check: checkBy(decodeHold), // it has the same keys
		Content: "who has first run `takeover`, when and why",
		Effect:  "Batons assume that an operator has run `takeover`"},
	{Path: pathReturns, check: checkBy(decodeRecord[Returns]),
		Content: "how often in a row Batons have taken the role back from a broker",
		Effect:  "no Baton takes the role back from a broker by itself"},
	{Path: pathInterrupted, check: checkBy(decodeRecord[Interruptions]),
		Content: "the brokers that a Baton has fenced as controllers, without proof that they had resigned",
		Effect:  "the plan of `handback` does not name these brokers"},
	{Path: pathDrained, check: checkBy(decodeDrained),
		Content: "the drained brokers",
		Effect:  "`drain` and `undrain` fail, and no broker is drained after a failover"},
	{Path: pathDemoted, check: checkBy(decodeDemoted),
		Content: "the brokers that get no leaders, because Baton has replaced them when they were stalled",
		Effect:  "Baton replaces no stalled broker by itself, and those that it has replaced get leaders after a failover"},
	{Path: pathForgotten, Directory: true, check: checkBy(decodeForgotten),
		Content: "each forgotten broker, with its logs and the losses that the operator has accepted",
		Effect:  "`forget-broker` fails for that broker, and it is not forgotten after a failover"},
	{Path: pathBrokers, check: checkBy(decodeBrokerHistory),
		Content: "since when brokers are offline, how long elections have waited for them, since when `min.insync.replicas` has " +
			"applied, which replicas are incomplete, and which removed ones are not deleted yet",
		Effect: "after a failure of all brokers, partitions may wait for brokers that have been offline for long; " +
			"logs of removed replicas may stay"},
	{Path: pathRegistrations, check: checkBy(decodeRegistrations),
		Content: "the broker epochs that Baton knew when it decided the partition states",
		Effect:  "a replica whose broker restarts in the moment before a failover may lead without a comparison of its log"},
	{Path: pathRemoved, Directory: true, check: checkBy(decodeRemoved),
		Content: "the id, the assignment and the last states of each topic whose znode was removed by hand",
		Effect:  "the removed topic is forgotten after a failover"},
	{Path: pathRestored, check: checkBy(decodeRecord[Restored]),
		Content: "that ZooKeeper was restored, until the logs that it no longer knows are dealt with",
		Effect:  "Baton assumes that ZooKeeper was restored"},
	{Path: PathLosses, check: checkBy(decodeRecord[loss.Record]),
		Content: "the losses of records that no operator has confirmed, and the last elections among restarted replicas",
		Effect:  "`confirm-loss` fails, and new losses are forgotten when Baton restarts"},
	{Path: pathLastRestore, check: checkBy(decodeRecord[lastRestore]),
		Content: "when ZooKeeper was last restored, and from which backup",
		Effect:  "`restore` fails, and a Baton that notices a restore does not register"},
	{Path: pathKeptRunning, check: checkBy(decodeRecord[KeptRunning]),
		Content: "the brokers that ran before a restore of ZooKeeper, until a Baton has seen them stop",
		Effect:  "the verdict does not ask for the restart of these brokers"},
	{Path: pathHosts, check: checkBy(decodeRecord[map[int32]Host]),
		Content: "the last host, rack and address of each broker, and the listeners that it has had",
		Effect:  "the hosts of offline brokers are forgotten when Baton restarts"},
	{Path: pathCrashes, check: checkBy(decodeRecord[crashloop.Log]),
		Content: "how the registrations of brokers have ended in the last hour, at most 1,000",
		Effect:  "the crashes of brokers are forgotten after a failover"},
	{Path: pathRestart, check: checkBy(decodeRestart),
		Content: "how far the last rolling restart has come, without its command",
		Effect:  "`restart` fails, and the verdict knows of no rolling restart"},
	{Path: pathLogStarts, check: checkBy(decodeRecord[[]LogStart]),
		Content: "up to 2,000 followers whose logs begin later than their leaders' because of retention",
		Effect:  "after a failover, such a follower has a possible gap if the retention was raised"},
	{Path: pathJob, check: checkBy(decodeJobHead),
		Content: "the last job: who has started it, its rate and its state; with moves between disks, version 2 until it ends",
		Effect:  "the job starts no step and cannot be changed, and no other job starts"},
	{Path: pathJobs, Directory: true, check: checkBy(decodeJobSteps),
		Content: "the steps of the last job, in znodes of at most 5,000",
		Effect:  "the job with these steps is not continued after a failover; delete /baton/job to give it up"},
	{Path: pathQuestions, Directory: true,
		Content: "questions of a starting Baton to the process that had its id",
		Effect:  "a second process with the id of a running Baton gets no answer from it"},
	{Path: pathWitnesses, Directory: true,
		Content: "questions and answers of Batons about a broker that refuses connections",
		Effect:  "other Batons cannot confirm that a broker has crashed"},
	{Path: pathWrites, Directory: true,
		Content: "the partition states that a large change has written in the last seconds",
		Effect:  "standbys read all partition states after a large change"},
	{Path: pathRequests, Directory: true,
		Content: "commands and queries that a standby passes to the active Baton, and their answers",
		Effect:  "commands that need the active Baton work only on its host"},
}

// OwnZnodes returns the table of Baton's own znodes.
func OwnZnodes() []OwnZnode { return slices.Clone(ownZnodes) }

func checkBy[T any](decode func([]byte) (T, error)) func([]byte) error {
	return func(data []byte) error {
		_, err := decode(data)
		return err
	}
}

// ownZnode returns the row of a znode or of its directory, and nil if the table has none.
func ownZnode(path string) *OwnZnode {
	for i := range ownZnodes {
		if z := &ownZnodes[i]; path == z.Path || z.Directory && strings.HasPrefix(path, z.Path+"/") {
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

func (e *unreadableError) Error() string   { return e.path + ": " + e.reason() }
func (e *unreadableError) Unwrap() []error { return []error{ErrInvalid, e.cause} }

func (e *unreadableError) reason() string {
	return fmt.Sprintf("%v; until the znode is corrected or deleted, %s", e.cause, ownZnode(e.path).Effect)
}

// BadZnode returns the znode that an error calls unreadable, if there is one.
func BadZnode(err error) (api.Bad, bool) {
	if e, ok := errors.AsType[*unreadableError](err); ok {
		return api.Bad{Path: e.path, Reason: e.reason()}, true
	}
	return api.Bad{}, false
}

// checkOwn returns an *unreadableError if a znode is unreadable. Every write of a znode with content is preceded by it.
func checkOwn(path string, n znode) error {
	_, err := decodeOwnZnode(path, n, func(data []byte) (struct{}, error) { return struct{}{}, ownZnode(path).check(data) })
	return err
}

// decodeOwnZnode returns the zero value if the znode does not exist, and an *unreadableError if it is unreadable.
func decodeOwnZnode[T any](path string, n znode, decode func([]byte) (T, error)) (zero T, _ error) {
	v, err := content(n, decode)
	if err != nil {
		return zero, &unreadableError{path, err}
	}
	return v, nil
}

// readOwn reads and decodes a znode; see decodeOwnZnode.
func readOwn[T any](ctx context.Context, s *Session, path string, decode func([]byte) (T, error)) (v T, n znode, err error) {
	if n, err = client.OrRefused(s.conn.Read(ctx, path)); err == nil {
		v, err = decodeOwnZnode(path, n, decode)
	}
	return v, n, err
}

// listOwn lists a directory. It returns an *unreadableError if that is forbidden.
func (s *Session) listOwn(ctx context.Context, dir string) ([]string, error) {
	names, err := s.children(ctx, dir)
	if client.Classify(err) == client.Refused {
		return nil, &unreadableError{dir, err}
	}
	return names, err
}

// alarmIfUnreadable lets Load continue without an unreadable znode. It returns other errors.
func (st *Store) alarmIfUnreadable(err error) error {
	if !errors.Is(err, ErrInvalid) {
		return err
	}
	st.alarms = append(st.alarms, err.Error())
	return nil
}

// saveOwn writes a znode under the claim, and creates its directory if that is missing. Without data, it deletes the znode.
func (c *commit) saveOwn(ctx context.Context, path string, data []byte) (api.Result, error) {
	if len(data) > maxZnode {
		return tooLarge(path, len(data)), nil
	}
	return repeat(path, func() (api.Result, error) {
		n, err := client.OrRefused(c.s.conn.Read(ctx, path))
		if err != nil {
			return api.Result{}, err
		}
		switch err := checkOwn(path, n); {
		case err != nil:
			return api.Result{Outcome: api.Failed, Reason: err.Error()}, nil
		case data == nil && !n.Exists:
			return applied(0), nil
		case data == nil:
			return c.send(ctx, path, applied(0), c.s.opDelete(path, n.Stat.Version))
		case !n.Exists && ownZnode(path).Directory:
			switch exists, err := c.s.conn.Has(ctx, parentOf(path)); {
			case client.Unless(client.Refused, err) != nil:
				return api.Result{}, err
			case err == nil && !exists:
				return c.send(ctx, path, applied(0), c.s.opCreate(parentOf(path), nil, 0), c.s.opCreate(path, data, 0))
			}
		}
		return c.send(ctx, path, applied(0), c.s.opPut(path, n, data))
	})
}
