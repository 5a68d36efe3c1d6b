package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"baton/admin"
	"baton/analysis/explain"
	"baton/internal/phrase"
	"baton/zkstore"
	"baton/zkstore/backup"
	"baton/zkstore/znode"

	"github.com/spf13/cobra"
)

// restoreResult is the output of `restore`.
type restoreResult struct {
	backupSummary
	Candidates []backupCandidate `json:"candidates,omitempty"` // the backups in the file's directory, newest first
	Plan       string            `json:"plan,omitempty"`
	TakenBack  *takenBack        `json:"takenBack,omitempty"`
	Refusal    string            `json:"refusal,omitempty"` // of a dry run: why a restore would not begin now
	Done       string            `json:"done"`
}

const (
	afterRestore = "  1. Start a Baton if none runs. Unless one has the role then, run `baton takeover`.\n" +
		"  2. Start all brokers.\n" +
		"  3. Follow `baton status`, which names the logs that the backup does not know."
	afterRehearsal = "If this was a rehearsal, start no broker or Baton on this tree, and delete it: it has the cluster's secrets.\n" +
		"Otherwise make sure that all brokers have stopped."
)

// restoration is one run of `restore`.
type restoration struct {
	term    *terminal
	environ environment
	conf    *settingsFlags
	src     *clusterSource
	op      *operator

	acceptRunning bool
	source        backupSource
	out           restoreResult

	store     *zkstore.Session // nil until ZooKeeper has answered
	zooKeeper string
	state     backup.RestoreState
	brokers   *runningBroker // nil if the addresses of all brokers are closed
}

func (g *backupCommands) restoreCommand() *cobra.Command {
	var dryRun, acceptRunning bool
	c := &cobra.Command{
		Use: "restore FILE", Short: "Write a backup into a ZooKeeper that has lost its data", Args: cobra.ExactArgs(1),
		Long: "Writes a file of `baton backup` or from backup.dir into a ZooKeeper without topics. It prints a plan and asks\n" +
			"first. It needs no running Baton, and refuses while a broker may run. After an interruption, repeat it: no broker can\n" +
			"start until it has finished. Afterwards:\n\n" + afterRestore + "\n\n" +
			"A directory means its newest intact backup. FILE can be a pipe, or - for standard input, which needs --yes or --dry-run.\n" +
			"The plan lists what the backup would take back, as far as ZooKeeper, the brokers or a later backup on this host show it.\n" +
			"A dry run also works beside a healthy cluster: its exit code is 0 if only the running cluster prevents the restore.\n\n" + exitCodes,
		Example: "  baton restore /var/lib/baton/backup --zookeeper zk1:2181/kafka --dry-run\n" +
			"  baton restore shop.backup --config baton.properties\n" +
			"  gpg --decrypt shop.backup.gpg | baton restore - --zookeeper spare:2181/kafka --" + acceptRunningFlag + " --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == standardStream && !dryRun && !g.op.yes {
				return admin.Refused("nothing was changed: standard input has the backup, so it cannot confirm the plan; set --yes or --dry-run")
			}
			source, err := g.readBackupSource(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			r := restoration{term: g.term, environ: g.environ, conf: g.conf, src: g.src, op: g.op,
				acceptRunning: acceptRunning, source: source,
				out: restoreResult{backupSummary: summarizeBackup(source.file, source.Backup), Candidates: source.summarizeCandidates()}}
			if dryRun {
				return r.dryRun(cmd.Context())
			}
			return r.run(cmd.Context())
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "check the file and ZooKeeper, and only print the plan; brokers may still run")
	c.Flags().BoolVar(&acceptRunning, acceptRunningFlag, false,
		"restore although a broker's address accepts connections: for a rehearsal into a spare ZooKeeper, or if only a proxy listens there")
	g.src.zooKeeperFlags(c)
	g.term.outputFlag(c)
	g.src.timeoutFlag(c, 10*time.Minute)
	g.op.yesFlag(c)
	g.op.lossFlag(c, "with --yes, accept that an earlier retention or cleanup.policy returns, which may delete records")
	return c
}

// checkZooKeeper returns why the tree cannot take the backup now.
func (r *restoration) checkZooKeeper(ctx context.Context) error {
	z, err := r.src.cluster.AnyZooKeeper(ctx)
	if err != nil {
		return err
	}
	r.store, r.zooKeeper = z.Store, z.Config.Value("zookeeper.connect")
	if r.state, err = z.Store.Restores.CheckRestore(ctx, r.source.Backup); err != nil {
		return restoreError(err, admin.Unreachable("cannot read ZooKeeper: %w", err))
	}
	return nil
}

// check returns why the restore cannot begin. running reports that the only reason is a cluster that has not stopped.
func (r *restoration) check(ctx context.Context) (running bool, err error) {
	ctx, cancel := r.src.withTimeout(ctx)
	defer cancel()
	if err = r.checkZooKeeper(ctx); err == nil && r.state != backup.RestoreFinished {
		r.brokers, err = findRunningBroker(ctx, r.source.Brokers)
	}
	if err == nil && r.brokers != nil && !r.acceptRunning {
		return true, r.brokers.refusal()
	}
	return errors.Is(err, backup.ErrInUse), r.src.withTimeoutHint(ctx, err)
}

// dryRun describes the file whatever ZooKeeper has.
func (r *restoration) dryRun(ctx context.Context) error {
	running, refusal := r.check(ctx)
	r.out.TakenBack = r.findTakenBack(ctx, running || r.brokers != nil)
	r.out.Plan, r.out.Done = r.plan(), "Nothing was changed."
	if refusal != nil {
		r.out.Refusal = refusal.Error()
	}
	switch {
	case running:
		r.out.Done += " The file is intact. A restore would be refused now: " + strings.TrimPrefix(r.out.Refusal, "cannot restore: ") + "."
		refusal = nil
	case r.state == backup.RestoreFinished:
		r.out.Done = restoredAlready
	}
	return errors.Join(r.term.print(r.out, func(w io.Writer) { _, _ = fmt.Fprintln(w, r.out.Plan+"\n"+r.out.Done) }), refusal)
}

const restoredAlready = "Nothing to do: this backup was restored already. Next:\n" + afterRestore

func (r *restoration) run(ctx context.Context) error {
	if _, err := r.check(ctx); err != nil {
		return err
	}
	if r.state != backup.RestoreFinished {
		r.out.TakenBack = r.findTakenBack(ctx, r.brokers != nil)
		r.out.Plan = r.plan()
		if err := r.op.confirmPlan(r.out.Plan, r.out.TakenBack.DeletesRecords); err != nil {
			return err
		}
	}
	if err := r.write(ctx); err != nil { // a finished restore may lack its last ACLs
		return restoreError(err, admin.Partly("the restore has not finished: %v; repeat the command", err))
	}
	switch {
	case r.state == backup.RestoreFinished:
		r.out.Done = restoredAlready
	case r.brokers != nil:
		r.out.Done = "ZooKeeper is restored. " + afterRehearsal + " Next:\n" + afterRestore
	default:
		r.out.Done = "ZooKeeper is restored. Next:\n" + afterRestore
	}
	return r.term.print(r.out, func(w io.Writer) { _, _ = fmt.Fprintln(w, r.out.Done) })
}

func (r *restoration) write(ctx context.Context) error {
	ctx, cancel := r.src.withTimeout(ctx) // the operator's time does not count
	defer cancel()
	shown := time.Now()
	return r.store.Restores.Restore(ctx, r.source.Backup, func(done int) {
		if time.Since(shown) >= 2*time.Second {
			shown = time.Now()
			r.term.progress(fmt.Sprintf("%d of %d znodes", done, r.source.Znodes))
		}
	})
}

func restoreError(err, otherwise error) error {
	if errors.Is(err, backup.ErrNotRestorable) || errors.Is(err, znode.ErrInvalid) {
		return admin.Refused("%w", err)
	}
	return otherwise
}

func (r *restoration) plan() string {
	b, s := r.source.Backup, r.out.backupSummary
	lines := r.source.warnings()
	if r.brokers != nil && r.acceptRunning {
		lines = append(lines, "Warning: "+r.brokers.String()+". A running broker that uses this ZooKeeper can lose acknowledged records.")
	}
	verb := "Restore"
	if r.state == backup.RestoreInterrupted {
		verb = "Continue to restore"
	}
	lines = append(lines,
		fmt.Sprintf("%s cluster %s into %s.", verb, phrase.Printable(s.ClusterID), strings.TrimSpace("ZooKeeper "+r.zooKeeper)),
		fmt.Sprintf("The backup in %s is %v old, from %s.", phrase.Printable(r.source.name()), max(time.Since(s.Saved), 0).Round(time.Second),
			explain.Stamp(s.Saved)),
		"What returns: "+s.content()+".")
	lines = append(append(lines, r.out.TakenBack.lines(s.Saved)...),
		"Producer ids, generated broker ids and the controller epoch jump ahead.",
		describeForeign(b.Foreign))
	if b.Deleting > 0 {
		lines = append(lines, "The deletion of "+phrase.Many(b.Deleting, "topic")+" is not resumed.")
	}
	if b.Moving > 0 {
		lines = append(lines, "The reassignment of "+phrase.Many(b.Moving, "partition")+" is not resumed: both old and new replicas stay.")
	}
	lines = append(append(lines, r.znodeNotes()...),
		"Keep all brokers from starting until a Baton has the controller role. Kafka's controller would elect from outdated ISRs,",
		"and start moved partitions empty, so acknowledged records could be lost.")
	return strings.Join(append(lines, r.source.listCandidates()...), "\n")
}

// znodeNotes returns the lines of the plan about znodes that cannot simply be copied.
func (r *restoration) znodeNotes() (lines []string) {
	b := r.source.Backup
	for _, gap := range b.Gaps.Describe() {
		lines = append(lines, "The backup is incomplete: "+gap+".")
	}
	if b.Gaps.LacksTopicSettings() {
		lines = append(lines, "Set the missing topic settings before the brokers start, or the default retention deletes records.")
	}
	if r.store != nil {
		lines = append(lines, r.store.Restores.ACLNotes(b)...)
	}
	if advice := b.BufferAdvice(); advice != "" {
		lines = append(lines, advice+".")
	}
	return lines
}
