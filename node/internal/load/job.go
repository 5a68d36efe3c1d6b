package load

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin/facts/logdirs"
	"baton/cluster"
	"baton/cluster/job"
	"baton/internal/sleep"
	"baton/node/internal/brokers"
	"baton/partition"
)

// highestAlterVersion of AlterReplicaLogDirs is that of Kafka 3.9.
const highestAlterVersion = 2

// Describe asks one broker for its logs now, for a job. The traffic comes from the rounds, which this request does not change.
func (m *Monitor) Describe(ctx context.Context, b cluster.Broker) (*job.Load, error) {
	c := m.Env.Config()
	a := logdirs.Ask(ctx, m.Dial(c.InterBrokerListener), b.ID, brokers.Address(b, c.InterBrokerListener))
	return m.history.Load().JobLoad(a, c.DiskCapacity(b.ID))
}

// ChooseDir makes a broker use a directory for a replica, and move its log there. The request is sent only if mayAct agrees just before.
func (m *Monitor) ChooseDir(ctx context.Context, b cluster.Broker, id partition.ID, dir string, mayAct func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, logdirs.Timeout)
	defer cancel()
	listener := m.Env.Config().InterBrokerListener
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir,
		Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: id.Topic, Partitions: []int32{id.Number}}}}}
	c, err := logdirs.Connect(ctx, m.Dial(listener), brokers.Address(b, listener), req, highestAlterVersion)
	if err != nil {
		return err
	}
	defer c.Close()
	if !mayAct() {
		return errors.New("this Baton may no longer be the active controller")
	}
	resp, err := c.Ask(ctx, req)
	if err != nil {
		return err
	}
	topics := resp.(*kmsg.AlterReplicaLogDirsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return fmt.Errorf("expected one partition in the response to AlterReplicaLogDirs, found %d topics", len(topics))
	}
	switch err := kerr.ErrorForCode(topics[0].Partitions[0].ErrorCode); {
	case errors.Is(err, kerr.ReplicaNotAvailable), errors.Is(err, kerr.UnknownTopicOrPartition):
		return nil // it has no such log, and remembers the directory
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return errors.New("it does not allow Baton Alter on the cluster")
	default:
		return err
	}
}

// Refresh has the next round follow soon, because a job has changed where replicas are.
func (m *Monitor) Refresh() { sleep.Wake(m.refresh) }
