// Package report tells operators how this Baton and the cluster are: the health checks, the status, and the facts for the verdict.
package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"baton/admin"
	"baton/admin/facts"
	"baton/cluster/stall"
	"baton/controller/journal"
	"baton/internal/version"
	"baton/node/internal/access"
	"baton/node/internal/backups"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/comparison"
	"baton/node/internal/crashes"
	"baton/node/internal/ensemble"
	"baton/node/internal/liveness"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/repair"
	"baton/node/internal/role"
	"baton/node/internal/security"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/node/internal/view"
	"baton/zkstore/znode"
)

// Options are what a Reporter reads.
type Options struct {
	Journal    *journal.Journal // nil: none is kept
	Env        process.Env
	Role       *role.Published
	Alarms     *record.Alarms
	Losses     *record.Losses
	Ensemble   *ensemble.Ensemble
	Memory     *backups.Memory
	Backups    *backups.Copies
	Batons     *batons.Batons
	Brokers    *brokers.Registry
	Crashes    *crashes.Tracker
	Access     *access.Access
	Liveness   *liveness.Monitor
	View       *view.View
	Repair     *repair.Repairer
	Comparison *comparison.Comparison
	Security   *security.Security
	Stalls     func() stall.Findings
	// WhyNoClaim returns why this Baton may not claim in a role view, "" if it may.
	WhyNoClaim func(znode.RoleView) string
	// Barred returns why the active controller has to give up the role, "" if it need not.
	Barred func() string
}

// Reporter is safe for concurrent use.
type Reporter struct {
	Options
	started time.Time
	seen    lastSeen
}

// New returns a reporter for a process that starts now.
func New(o Options) *Reporter { return &Reporter{Options: o, started: time.Now()} }

// stuck is how long the event loop may take for one event before the process counts as unhealthy.
const stuck = 60 * time.Second

// statusWait is how long Status waits for ZooKeeper, and then for the event loop.
const statusWait = 3 * time.Second

var forStatus = facts.Selection{Unhealthy: true, Live: true, Quick: true, AnyRole: true, Wait: statusWait}

// Alive reports whether the event loop makes progress.
func (r *Reporter) Alive() bool {
	t := r.Role.State().Term
	return t == nil || !t.Loaded() || time.Since(t.Progress()) < stuck
}

// Ready reports whether this Baton does its work in its role, or why it does not.
func (r *Reporter) Ready() (bool, string) {
	why := r.whyNotReady(r.Role.State())
	return why == "", why
}

func (r *Reporter) whyNotReady(st role.State) string {
	switch {
	case st.Session == nil:
		return cmp.Or(st.Reason, facts.ErrNoSession.Error())
	case !st.Session.LeaseValid():
		return "ZooKeeper has not confirmed the session recently"
	case !st.Active && !st.Seen:
		return "the role has not been read yet"
	case !st.Active && st.Claiming:
		return "taking the role from a broker"
	}
	if why := r.WhyNoClaim(st.View); !st.Active && why != "" {
		return why
	}
	if waits, _ := r.Access.AwaitsACLs(); waits {
		return "the ACLs are not read yet"
	}
	if st.Active && !st.Term.Loaded() {
		return "loading the cluster"
	}
	return ""
}

// RoleName returns the role for /leader and /standby. It never blocks. An error means that this Baton owns /controller but cannot act now.
func (r *Reporter) RoleName() (string, error) {
	switch st := r.Role.State(); {
	case st.Active && st.Current() == nil:
		return "", errors.New("this Baton held the role, but ZooKeeper has not confirmed its session recently: " +
			"another controller may be active")
	case st.Active:
		return admin.RoleActive, nil
	case st.View.Hold != nil:
		return admin.RoleHeld, nil
	}
	return admin.RoleStandby, nil
}

// Status returns what `baton status` shows.
func (r *Reporter) Status(ctx context.Context) admin.Status {
	c, st := r.Env.Config(), r.Role.State()
	why, s := r.whyNotReady(st), st.Session
	out := admin.Status{
		Instance: admin.Instance{ID: r.Env.ID(), Name: c.InstanceName, Version: version.Get().Version, Mode: string(c.Mode),
			Role: admin.RoleStandby, Ready: why == "", Why: cmp.Or(why, st.Reason), StartedAt: r.started, NoBackups: c.BackupDir == ""},
		Source: admin.SourceUnknown, SourceWhy: "this Baton is not the active controller",
		Brokers: []admin.Broker{}, Members: []admin.Member{}, BadZnodes: []admin.BadZnode{}, InProgress: []string{},
		Alarms: r.Alarms.List(), Secured: r.Access.NeedsACLs() || security.SecuresListeners(c),
		LimitedListeners: r.Access.LimitedListeners(), ListenerAccess: r.Access.ListenerAccess(),
	}
	if s != nil {
		out.ZooKeeper = admin.ZooKeeper{Connected: s.Connected(), SessionID: fmt.Sprintf("0x%x", s.ID()),
			TimeoutMS: s.Timeout().Milliseconds()}
	}
	out.ZooKeeper.Servers = r.Ensemble.Servers(ctx, s)
	read, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	st.View, out.Interrupted = roleNow(read, s, st.View), r.interrupted(read, s)
	facts.AddRole(&out, st.View, st.TakenOver)
	out.ReplacedByBroker = st.ReplacedByBroker()
	if s != nil && s.Connected() && s.LeaseValid() {
		open, err := s.HasOpenRestore(read)
		out.RestoreOpen = open && err == nil
	}
	if st.Active {
		r.fillActive(ctx, &out, st.Term)
	} else {
		r.fillStandby(&out, st)
	}
	r.addAnswerTimes(&out)
	return out
}

func (r *Reporter) addAnswerTimes(out *admin.Status) {
	answers, _ := r.Liveness.AnswerTimes()
	for i := range out.Brokers {
		b := &out.Brokers[i]
		if a, known := answers[b.ID]; known {
			b.AnswerMS, b.OwesAnswer = a.MS(), a.Silent
		}
	}
}

// interrupted returns the brokers whose controllers a claim may have broken, as far as ZooKeeper answers.
func (r *Reporter) interrupted(ctx context.Context, s session.Session) []int32 {
	if s == nil || !s.Connected() || !s.LeaseValid() {
		return nil
	}
	all, _ := s.ReadInterruptions(ctx) // an unreadable znode is reported with the others
	return all.Among(r.Brokers.Registered())
}

// fillStandby adds what a standby knows.
func (r *Reporter) fillStandby(out *admin.Status, st role.State) {
	out.Instance.OnlyWatches = st.View.Hold == nil && st.OnlyWatches(process.Mode(out.Instance.Mode))
	if st.View.Hold != nil {
		out.Instance.Role = admin.RoleHeld
	}
	if out.Holder != nil && out.Holder.Kind == admin.HolderBroker {
		out.Compared = r.Comparison.Summary()
	}
	if st.Session != nil {
		img := st.Session.Image()
		out.Image = &admin.Image{Warm: img.Warm, Topics: img.Topics, Partitions: img.Partitions,
			AgeMS: img.Age.Milliseconds(), Why: img.Why}
	}
	for _, b := range r.View.OnlineBrokers() {
		out.Brokers = append(out.Brokers, facts.StatusOfBroker(b))
	}
}

// fillActive adds what the active controller knows.
func (r *Reporter) fillActive(ctx context.Context, out *admin.Status, t *term.Term) {
	if out.Instance.Role = admin.RoleActive; !t.Loaded() {
		out.SourceWhy = "this Baton is loading the cluster"
		return
	}
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	switch c, err := r.View.Copy(ctx, forStatus); {
	case admin.IsNotBegun(err), r.Role.State().Term != t:
		out.Instance.Role = admin.RoleStandby // it has just lost the role
	case err != nil:
		// An operator who looks for the cause of a problem must get a status anyway.
		out.Instance.Ready = false
		out.Instance.Why = fmt.Sprintf("the controller's event loop does not respond (last progress %s ago)",
			time.Since(t.Progress()).Round(time.Second))
		out.SourceWhy = out.Instance.Why
	default:
		if facts.AddCluster(out, &c); c.Live != nil && r.Brokers.Settings().AnyBrokerAllowsUnclean {
			out.UncleanByKafka = c.Live.OfflineWithLive
		}
	}
}

// AddCluster adds what ZooKeeper shows to the status of a Baton that is not active.
func (r *Reporter) AddCluster(ctx context.Context, out *admin.Status) error {
	if st := r.Role.State(); st.Active {
		return errors.New("this Baton has just become the active controller")
	} else if st.Session == nil || !st.Session.Connected() {
		return errors.New("this Baton is not connected to ZooKeeper")
	}
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	c, err := r.View.Copy(ctx, forStatus)
	if err != nil {
		return err
	}
	facts.AddCluster(out, &c)
	r.addAnswerTimes(out)
	return nil
}

// roleNow reads the role view from ZooKeeper. If ZooKeeper does not respond, it returns the watched view. That one lags slightly, and an
// operator may want to hand over to a Baton that has just started.
func roleNow(ctx context.Context, s session.Session, seen znode.RoleView) znode.RoleView {
	if s == nil || !s.Connected() || !s.LeaseValid() { // do not let the operator wait for a ZooKeeper that is offline
		return seen
	}
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	if v, err := s.ReadRole(ctx); err == nil {
		return v
	}
	return seen
}
