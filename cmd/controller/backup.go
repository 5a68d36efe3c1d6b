package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/base/phrase"
	"baton/zkstore"
)

// backupSummary is the output of `backup`.
type backupSummary struct {
	File       string    `json:"file"`
	ClusterID  string    `json:"clusterId"`
	Saved      time.Time `json:"saved"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	Users      int       `json:"users"`
	Resources  int       `json:"aclResources"`
	Znodes     int       `json:"znodes"`
}

func summarizeBackup(file string, b *zkstore.Backup) backupSummary {
	return backupSummary{file, b.Mark.ClusterID, b.Mark.Seen, b.Mark.Topics, b.Partitions, b.Users(), b.Resources(), b.Znodes}
}

func (s backupSummary) content() string {
	return fmt.Sprintf("%s with %s, their settings, %s, and the ACLs of %s", phrase.Many(s.Topics, "topic"),
		phrase.Many(s.Partitions, "partition"), phrase.Many(s.Users, "user"), phrase.Many(s.Resources, "resource"))
}

func (a *app) backupCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "backup FILE", Short: "Save the cluster's data in ZooKeeper to a file", Args: cobra.ExactArgs(1),
		Long: "Saves Kafka's persistent znodes with their ACLs for `controller restore`: topics, settings, users and ACLs, but no\n" +
			"records. It needs no running Baton, and writes nothing to the cluster. FILE is replaced atomically, and never by a\n" +
			"tree without topics. Only its owner can read it, because it has the users' keys. With backup.dir, each Baton saves\n" +
			"such files by itself.\n\n" + exitCodes,
		Example: "  controller backup shop.backup --zookeeper zk1:2181/kafka\n  controller backup shop.backup --config baton.properties",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := a.withTimeout(cmd.Context())
			defer cancel()
			z, err := a.cluster.ZooKeeper(ctx)
			if err != nil {
				return a.withTimeoutHint(ctx, err)
			}
			b, err := z.Store.Backup(ctx, nil)
			if err == nil {
				err = mayReplace(ctx, z.Store, args[0], b)
			}
			if errors.Is(err, zkstore.ErrNothingToSave) {
				return admin.Refused("%w", err)
			}
			if err != nil {
				return a.withTimeoutHint(ctx, admin.Unreachable("nothing was saved: %w", err))
			}
			if err := b.WriteFile(args[0]); err != nil {
				return err
			}
			out := summarizeBackup(args[0], b)
			return a.print(out, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "Saved cluster %s to %s: %s.\n", phrase.Printable(out.ClusterID), phrase.Printable(out.File), out.content())
			})
		},
	}
	a.zooKeeperFlags(c)
	a.outputFlag(c)
	a.timeoutFlag(c, 10*time.Minute)
	return c
}

// mayReplace keeps a scheduled command from overwriting the last backup from before a loss.
func mayReplace(ctx context.Context, s *zkstore.Session, file string, b *zkstore.Backup) error {
	old, noBackup := zkstore.ReadBackupHead(file)
	if noBackup != nil {
		return nil
	}
	if same, err := s.Continues(ctx, old.Mark, b.Mark); same || err != nil {
		return err
	}
	return fmt.Errorf("%w: %s is a backup of another cluster, or from before a restore; move it away, or choose another name",
		zkstore.ErrNothingToSave, file)
}
