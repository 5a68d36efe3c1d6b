package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"baton/admin"
	"baton/explain"
	"baton/internal/base/phrase"
	"baton/zkstore"
)

// restoreResult is the output of `restore`.
type restoreResult struct {
	backupSummary
	Plan string `json:"plan,omitempty"`
	Done string `json:"done"`
}

const afterRestore = "  1. Start a Baton if none runs. Unless one has the role then, run `controller takeover`.\n" +
	"  2. Start all brokers.\n" +
	"  3. Follow `controller status`, which names the logs that the backup does not know."

func (a *app) restoreCommand() *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use: "restore FILE", Short: "Write a backup into a ZooKeeper that has lost its data", Args: cobra.ExactArgs(1),
		Long: "Writes a file of `controller backup` or from backup.dir into a ZooKeeper without topics. It prints a plan and asks\n" +
			"first. It needs no running Baton, and refuses while a broker runs. After an interruption, repeat it: no broker can\n" +
			"start until it has finished. Afterwards:\n\n" + afterRestore + "\n\n" + exitCodes,
		Example: "  controller restore shop.backup --zookeeper zk1:2181/kafka --dry-run\n" +
			"  controller restore shop.backup --config baton.properties",
		RunE: func(cmd *cobra.Command, args []string) error {
			b, err := zkstore.ReadBackup(args[0])
			if err != nil {
				return err
			}
			out := restoreResult{backupSummary: summarizeBackup(args[0], b)}
			if err := a.restore(cmd.Context(), b, dryRun, &out); err != nil {
				return err
			}
			return a.print(out, func(w io.Writer) {
				if dryRun && out.Plan != "" {
					_, _ = fmt.Fprintln(w, out.Plan)
				}
				_, _ = fmt.Fprintln(w, out.Done)
			})
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "check the file and ZooKeeper, and only print the plan; brokers may still run")
	a.zooKeeperFlags(c)
	a.outputFlag(c)
	a.timeoutFlag(c, 10*time.Minute)
	c.Flags().BoolVarP(&a.flags.yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

func (a *app) restore(ctx context.Context, b *zkstore.Backup, dryRun bool, out *restoreResult) error {
	planning, cancel := a.withTimeout(ctx)
	defer cancel()
	z, err := a.cluster.AnyZooKeeper(planning)
	if err != nil {
		return a.withTimeoutHint(planning, err)
	}
	state, err := z.Store.CheckRestore(planning, b)
	if err != nil {
		return restoreError(err, admin.Unreachable("cannot read ZooKeeper: %w", err))
	}
	if state == zkstore.RestoreFinished {
		out.Done = "Nothing to do: this backup was restored already. Next:\n" + afterRestore
		return nil
	}
	out.Plan = restorePlan(b, out.backupSummary, z.Config.Value("zookeeper.connect"), state)
	err = checkBrokersStopped(planning, b.Brokers)
	if dryRun {
		if out.Done = "Nothing was changed."; err != nil {
			out.Done += " A restore would be refused now: " + err.Error() + "."
		}
		return nil
	}
	if err == nil {
		err = a.confirm(out.Plan)
	}
	if err != nil {
		return err
	}
	writing, cancel := a.withTimeout(ctx) // the operator's time does not count
	defer cancel()
	shown := time.Now()
	err = z.Store.Restore(writing, b, func(done int) {
		if time.Since(shown) >= 2*time.Second {
			shown = time.Now()
			a.progress(fmt.Sprintf("%d of %d znodes", done, b.Znodes))
		}
	})
	if err != nil {
		return restoreError(err, admin.Partly("the restore has not finished: %v; repeat the command", err))
	}
	out.Done = "ZooKeeper is restored. Next:\n" + afterRestore
	return nil
}

func restoreError(err, otherwise error) error {
	if errors.Is(err, zkstore.ErrNotRestorable) || errors.Is(err, zkstore.ErrInvalid) {
		return admin.Refused("%w", err)
	}
	return otherwise
}

// brokerAnswerTime is how long a broker's address may take to accept a connection.
const brokerAnswerTime = 3 * time.Second

// checkBrokersStopped returns an error if a broker accepts connections. It cannot register in a ZooKeeper that has lost its data, but still
// leads its partitions.
func checkBrokersStopped(ctx context.Context, brokers []zkstore.BackupBroker) error {
	tests, during := errgroup.WithContext(ctx)
	tests.SetLimit(256)
	for _, b := range brokers {
		for _, address := range b.Addresses {
			tests.Go(func() error {
				conn, err := (&net.Dialer{Timeout: brokerAnswerTime}).DialContext(during, "tcp", address)
				if err != nil {
					return ctx.Err()
				}
				defer conn.Close()
				if hangsUp(conn) {
					return nil
				}
				return admin.Refused("broker %d still answers at %s; stop all brokers first", b.ID, phrase.Printable(address))
			})
		}
	}
	return tests.Wait()
}

// hangsUp reports whether the other side closes an idle connection at once, as a proxy does whose broker has stopped.
func hangsUp(conn net.Conn) bool {
	_ = conn.SetReadDeadline(time.Now().Add(time.Second))
	_, err := conn.Read(make([]byte, 1))
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

func restorePlan(b *zkstore.Backup, s backupSummary, zooKeeper string, state zkstore.RestoreState) string {
	verb := "Restore"
	if state == zkstore.RestoreInterrupted {
		verb = "Continue to restore"
	}
	lines := []string{
		fmt.Sprintf("%s cluster %s into ZooKeeper %s.", verb, phrase.Printable(s.ClusterID), zooKeeper),
		fmt.Sprintf("The backup is %v old, from %s.", max(time.Since(s.Saved), 0).Round(time.Second), explain.Stamp(s.Saved)),
		"What returns: " + s.content() + ".",
		"What may be missing: later topics, partitions, moves, settings, users and ACLs. The logs stay on the brokers.",
		"What may return by mistake: deleted topics, revoked ACLs, old passwords, and old settings.",
		"If you have raised a topic's retention since, the old one deletes records when the brokers start.",
		"Producer ids, generated broker ids and the controller epoch jump ahead.",
	}
	if b.Deleting > 0 {
		lines = append(lines, "The deletion of "+phrase.Many(b.Deleting, "topic")+" is not resumed.")
	}
	if b.Moving > 0 {
		lines = append(lines, "The reassignment of "+phrase.Many(b.Moving, "partition")+" is not resumed: both old and new replicas stay.")
	}
	return strings.Join(append(lines,
		"Keep all brokers from starting until a Baton has the controller role. Kafka's controller would elect from outdated ISRs,",
		"and start moved partitions empty, so acknowledged records could be lost."), "\n")
}
