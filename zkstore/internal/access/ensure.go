package access

import (
	"context"
	"errors"

	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// PersistentPaths are the znodes that every broker creates when it starts, and Baton's own. Baton may start before all brokers.
var PersistentPaths = []string{
	"/consumers", znode.PathBrokerIDs, znode.PathTopics, znode.PathConfigChanges, znode.PathDeleteTopics, "/brokers/seqid",
	znode.PathISRChanges, znode.PathProducerIDs, znode.PathLogDirEvents,
	znode.PathTopicConfigs, znode.PathClientConfigs, znode.PathUserConfigs, "/config/brokers", "/config/ips",
	znode.PathBatonMembers, znode.PathBatonIDs, znode.PathQuestions, znode.PathWitnesses, znode.PathWrites, znode.PathRequests,
}

// EnsurePaths creates the missing persistent paths, with the chroot.
//
// With a login, it also corrects the ACLs of Baton's znodes. If it is not known yet whether the brokers have the same login, it creates only
// Baton's znodes, and Claim does the rest.
func (tr *Tree) EnsurePaths(ctx context.Context) error {
	if tr.Identifies() {
		why, _, err := tr.ReadProtection(ctx)
		if err != nil {
			return err
		}
		tr.sameLogin.Store(why == "")
	}
	for _, p := range PersistentPaths {
		if tr.Identifies() && !isBatons(p) {
			continue
		}
		if err := tr.Ensure(ctx, tr.Abs(p)); err != nil {
			return tr.ExplainRefusal(ctx, err)
		}
	}
	if tr.Identifies() {
		err := tr.PrepareProtected(ctx)
		if why := (*unpreparedError)(nil); errors.As(err, &why) {
			return nil // the RoleView says it, too
		}
		return tr.ExplainRefusal(ctx, err)
	}
	return nil
}

// Ensure creates an absolute path with its parents.
func (tr *Tree) Ensure(ctx context.Context, abs string) error {
	err := tr.CreateAbs(ctx, abs, nil)
	if client.Classify(err) == client.NoNode && znode.ParentOf(abs) != "" {
		if err := tr.Ensure(ctx, znode.ParentOf(abs)); err != nil {
			return err
		}
		err = tr.CreateAbs(ctx, abs, nil)
	}
	return client.Unless(client.NodeExists, err)
}

func (tr *Tree) CreateAbs(ctx context.Context, abs string, data []byte) error {
	return tr.Conn.CreateAbs(ctx, abs, data, 0, tr.aclOf(tr.Relative(abs)))
}
