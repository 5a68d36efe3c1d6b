package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"baton/admin"
	"baton/config"
	"baton/internal/phrase"
	"baton/zkstore/backup"

	"github.com/spf13/cobra"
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

	Gaps    backup.BackupGaps `json:"gaps,omitzero"`
	Foreign backup.ZnodeList  `json:"foreign,omitzero"`
}

func summarizeBackup(file string, b *backup.Backup) backupSummary {
	return backupSummary{file, b.Mark.ClusterID, b.Mark.Seen, b.Mark.Topics, b.Partitions, b.Users(), b.Resources(), b.Znodes,
		b.Gaps, b.Foreign}
}

func (s backupSummary) content() string {
	return fmt.Sprintf("%s with %s, their settings, %s, and the ACLs of %s", phrase.Many(s.Topics, "topic"),
		phrase.Many(s.Partitions, "partition"), phrase.Many(s.Users, "user"), phrase.Many(s.Resources, "resource"))
}

// describeForeign says which znodes a backup does not have on purpose.
func describeForeign(l backup.ZnodeList) string {
	const text = "A backup has no znodes that Apache Kafka does not define"
	if l.Count == 0 {
		return text + "."
	}
	return text + ", here " + l.String() + "."
}

// backupCommands save ZooKeeper's data to a file, and restore it.
type backupCommands struct {
	term    *terminal
	environ environment
	conf    *settingsFlags
	src     *clusterSource
	op      *operator
}

func (g *backupCommands) backupCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "backup FILE", Short: "Save the cluster's data in ZooKeeper to a file", Args: cobra.ExactArgs(1),
		Long: "Saves Kafka's persistent znodes with their ACLs for `baton restore`: topics, settings, users and ACLs, but no\n" +
			"records. It needs no running Baton, and writes nothing to the cluster. It never saves a tree without topics. Each\n" +
			"Baton saves such files in backup.dir by itself.\n\n" +
			"FILE is replaced atomically, and only if it is empty, a damaged backup, or an earlier backup of this tree. Only its\n" +
			"owner can read it, because it has the users' keys. FILE can be a pipe, or - for standard output; the summary then goes\n" +
			"to standard error. A znode that is unreadable, has more than 3 MiB or has a masked ACL is named, the rest is saved,\n" +
			"and the exit code is 4.\n\n" + exitCodes,
		Example: "  baton backup shop.backup --zookeeper zk1:2181/kafka\n  baton backup shop.backup --config baton.properties\n" +
			"  baton backup - --config baton.properties | ssh vault 'umask 077; cat > shop.backup'",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := g.src.withTimeout(cmd.Context())
			defer cancel()
			return g.src.withTimeoutHint(ctx, g.backup(ctx, args[0]))
		},
	}
	g.src.zooKeeperFlags(c)
	g.term.outputFlag(c)
	g.src.timeoutFlag(c, 10*time.Minute)
	return c
}

func (g *backupCommands) backup(ctx context.Context, file string) error {
	target, err := g.backupTarget(file)
	if err != nil {
		return err
	}
	z, err := g.src.cluster.ZooKeeper(ctx)
	if err != nil {
		return err
	}
	b, err := z.Store.Saver.Backup(ctx, nil)
	if err == nil {
		err = target.mayReplace(ctx, z.Store, b)
	}
	if errors.Is(err, backup.ErrNothingToSave) {
		return admin.Refused("%w", err)
	}
	if err != nil {
		return admin.Unreachable("nothing was saved: %w", err)
	}
	if err := beforeEnd(ctx, "writing to "+target.name, func() error { return target.write(b) }); err != nil {
		return err
	}
	out := summarizeBackup(file, b)
	err = g.term.printTo(target.summary, out, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "Saved cluster %s to %s: %s.\n", phrase.Printable(out.ClusterID), phrase.Printable(target.name), out.content())
		if b.Foreign.Count > 0 {
			_, _ = fmt.Fprintln(w, describeForeign(b.Foreign))
		}
	})
	if gaps := b.Gaps.Describe(); err == nil && len(gaps) > 0 {
		return admin.Partly("the backup is saved, but incomplete: %s%s", strings.Join(gaps, "; "), loginHint(z.Config, b.Gaps))
	}
	return err
}

func loginHint(c *config.Config, gaps backup.BackupGaps) string {
	if c.ZooKeeperLogin != nil || gaps.Unreadable.Count+gaps.Masked.Count == 0 {
		return ""
	}
	return ". If the brokers log in to ZooKeeper, add --set java.security.auth.login.config=FILE with their JAAS file"
}
