package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/cmd/controller/internal/address"
	"baton/internal/sleep"
	"baton/zkstore"
	"baton/zkstore/znode"

	"github.com/spf13/cobra"
)

// finished is the output of `finish-rollback`.
type finished struct {
	Done       string           `json:"done"`
	Epoch      int32            `json:"controllerEpoch,omitempty"`
	Controller *int32           `json:"controller,omitempty"`
	Migration  *znode.Migration `json:"migration,omitempty"` // what /migration had
}

func (g *roleCommands) finishRollbackCommand() *cobra.Command {
	var offline []int32
	c := &cobra.Command{
		Use: "finish-rollback", Short: "Clean up in ZooKeeper after a migration to KRaft was rolled back", Args: cobra.NoArgs,
		Long: "A migration to KRaft that was rolled back leaves /migration and /controller in ZooKeeper, and partition states with a higher\n" +
			"epoch than /controller_epoch. Kafka's controller then elects no leaders for these partitions, and the next migration would\n" +
			"delete topics. This command raises /controller_epoch and deletes both znodes in one transaction. Then it waits until a\n" +
			"controller is active. It needs no running Baton.\n\n" +
			"First restart all brokers in ZooKeeper mode and stop all KRaft controllers. Afterwards, restart the brokers without\n" +
			"zookeeper.metadata.migration.enable, one by one. With this setting, a broker that shuts down waits for the KRaft controllers for\n" +
			"five minutes: either wait, too, or end it with kill -9 when `baton can-stop` says that others can take over. Delete the\n" +
			"metadata log of the KRaft controllers before another migration.\n\n" + exitCodes,
		Example: "  baton finish-rollback --zookeeper zk1:2181/kafka\n" +
			"  baton finish-rollback --config baton.properties --offline 4 --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if g.src.timeout <= check.StillFor {
				return admin.Usage("--timeout %v: expected more than %v, because /migration is watched for this time", g.src.timeout, check.StillFor)
			}
			ctx, cancel := g.src.withTimeout(cmd.Context())
			defer cancel()
			z, err := g.src.cluster.ZooKeeper(ctx)
			if err != nil {
				return err
			}
			out, err := g.finishRollback(ctx, z, offline)
			if err != nil {
				return err
			}
			return g.term.print(out, func(w io.Writer) { _, _ = fmt.Fprintln(w, out.Done) })
		},
	}
	c.Flags().Int32SliceVar(&offline, "offline", nil, "`ids` of brokers that are offline, and were not left in KRaft mode")
	g.src.zooKeeperFlags(c)
	g.term.outputFlag(c)
	g.src.timeoutFlag(c, 2*time.Minute)
	g.op.yesFlag(c)
	return c
}

func (g *roleCommands) finishRollback(ctx context.Context, z address.Session, offline []int32) (out finished, err error) {
	g.term.progress(fmt.Sprintf("watching /migration for %v, to see whether a KRaft controller is running", check.StillFor))
	plan, err := check.PlanRollback(ctx, z.Reader, offline, check.StillFor)
	if err != nil {
		return out, err
	}
	if plan.Done {
		return finished{Done: "Nothing to do: no migration to KRaft has left anything in ZooKeeper."}, nil
	}
	if err := g.op.confirm(plan.String()); err != nil {
		return out, err
	}
	switch err := z.Store.Role.FinishRollback(ctx, plan.Rollback); {
	case errors.Is(err, zkstore.ErrChanged):
		return out, admin.Refused("nothing was changed: %w. Make sure that all KRaft controllers are stopped, then try again", err)
	case err != nil:
		return out, err
	}
	g.term.progress("waiting until a controller is active")
	out = finished{Epoch: plan.NewEpoch(), Migration: plan.Migration}
	const next = "Restart the brokers without zookeeper.metadata.migration.enable, one by one."
	for {
		role, err := z.Store.Role.ReadRole(ctx)
		if err == nil && role.Controller != nil {
			out.Epoch, out.Controller = role.Epoch, &role.Controller.BrokerID
			out.Done = fmt.Sprintf("ZooKeeper is cleaned up, and %d is the active controller with controller epoch %d. %s", role.Controller.BrokerID, role.Epoch, next)
			return out, nil
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return out, admin.Unreachable("ZooKeeper is cleaned up, but no controller is active yet. %s The first one that restarts takes the role", next)
		}
	}
}
