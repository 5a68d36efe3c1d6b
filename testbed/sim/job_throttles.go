package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/go-zookeeper/zk"

	"baton/cluster/job"
	"baton/testbed/judge/zkhistory"
)

// Another tool sets and removes throttles while a job runs. Package zkhistory checks that its settings stay.

// otherRate is so high that it delays no replica.
const otherRate = "500000000"

// configure changes the configuration of a topic or a broker like kafka-configs --zookeeper. It changes nothing for a topic that does not
// exist, and after a conflict.
func (w *world) configure(ctx context.Context, entity string, change func(config map[string]string)) error {
	conn, err := w.connectZooKeeper(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	path, everyone := "/config/"+entity, zk.WorldACL(zk.PermAll)
	data, stat, err := conn.Get(path)
	isNew := errors.Is(err, zk.ErrNoNode) && strings.HasPrefix(entity, "brokers/")
	znode := struct {
		Version int               `json:"version"`
		Config  map[string]string `json:"config"`
	}{1, map[string]string{}}
	if err == nil {
		err = json.Unmarshal(data, &znode)
	}
	if err != nil && !isNew {
		return err
	}
	change(znode.Config)
	if data, err = json.Marshal(znode); err != nil {
		return err
	}
	var write any = &zk.CreateRequest{Path: path, Data: data, Acl: everyone}
	if !isNew {
		write = &zk.SetDataRequest{Path: path, Data: data, Version: stat.Version}
	}
	_, err = conn.Multi(write, &zk.CreateRequest{Path: "/config/changes/config_change_", Acl: everyone, Flags: zk.FlagSequence,
		Data: fmt.Appendf(nil, `{"version":2,"entity_path":%q}`, entity)})
	return err
}

// throttleAll sets the throttles of an operator who then starts a job with --keep-throttles.
func (w *world) throttleAll(ctx context.Context) error {
	err := w.configure(ctx, "topics/"+topicName, func(c map[string]string) { c[job.ReplicasKey] = "*" })
	err = errors.Join(err, w.configure(ctx, "topics/"+jobTopic, func(c map[string]string) { c[job.ReplicasKey] = "*" }))
	for _, m := range w.brokers {
		err = errors.Join(err, w.configure(ctx, fmt.Sprint("brokers/", m.b.ID()), func(c map[string]string) { c[job.RateKey] = otherRate }))
	}
	return err
}

// otherThrottle returns a change of another tool. Mostly it adds a setting beside those of the job. It may also remove the job's, as
// kafka-reassign-partitions --verify does.
func (w *world) otherThrottle(r *rand.Rand, j *zkhistory.Job) (entity string, change func(map[string]string)) {
	step, broker := j.Steps[r.IntN(len(j.Steps))], w.pick(r).b.ID()
	topicEntity, brokerEntity := "topics/"+step.Topic, fmt.Sprint("brokers/", broker)
	switch how := r.IntN(6); {
	case how == 0:
		return topicEntity, func(c map[string]string) { delete(c, job.ReplicasKey) }
	case how == 1:
		return fmt.Sprint("brokers/", step.After[r.IntN(len(step.After))]), func(c map[string]string) { delete(c, job.RateKey) }
	case how == 2:
		return brokerEntity, func(c map[string]string) { c[job.RateKey] = otherRate }
	case how == 3 && !j.KeepThrottles: // no broker has this partition, so the job's rate cannot slow it
		entry := fmt.Sprintf("%d:%d", 100+step.Partition, broker)
		return topicEntity, func(c map[string]string) { c[job.ReplicasKey] = strings.TrimPrefix(c[job.ReplicasKey]+","+entry, ",") }
	case how == 4:
		return topicEntity, func(c map[string]string) { c["leader.replication.throttled.replicas"] = "*" }
	}
	return brokerEntity, func(c map[string]string) { c["leader.replication.throttled.rate"] = otherRate }
}
