package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// KRaftVersion is the newest release of Kafka, with which the benchmarks compare Baton. No test fetches it.
const KRaftVersion = "4.4.0"

// kraftClusterID can be the same for all clusters, because a broker knows only the address of its own controller.
const kraftClusterID = "YmF0b24tYmVuY2htYXJrcw"

// KRaft is a cluster that has never had a ZooKeeper, with controllers in processes of their own. Its brokers have the settings of those
// of a Cluster. Their methods that read ZooKeeper, such as Restart, must not be called: use WaitOffline and StartBroker.
type KRaft struct {
	cluster    *Cluster // without ZooKeeper and Watcher
	controller *Quorum
}

// NewKRaft starts a cluster that lives until env ends, by default of KRaftVersion. It fails unless eligible leader replicas are on.
// The options for ZooKeeper, proxies and security do not apply, and sessions have Kafka's default length. It has one controller, or one on
// each of some hosts.
func NewKRaft(ctx context.Context, env Env, o Options, controllers ...Host) (*KRaft, error) {
	o.Version = cmp.Or(o.Version, KRaftVersion)
	if err := o.complete(ctx, env); err != nil {
		return nil, err
	}
	classpath, err := Fetch(ctx, o.Version)
	if err != nil {
		return nil, err
	}
	if !o.Shipped && o.archive == "" { // Otherwise its brokers would start more slowly than those that it is compared with.
		if err := makeArchive(ctx, o.Version, classpath); err != nil {
			return nil, err
		}
	}
	started, err := startAlone()
	if err != nil {
		return nil, err
	}
	defer started()
	k := &KRaft{cluster: &Cluster{opts: o, env: env, classpath: classpath, logDir: o.ZooKeeper.logDirectory}}
	if err := k.startControllers(ctx, controllers); err != nil {
		return nil, err
	}
	for id := 1; id <= o.Brokers; id++ {
		if err := k.addBroker(ctx, id); err != nil {
			return nil, err
		}
	}
	for _, b := range k.cluster.Brokers {
		if _, err := k.waitOnline(ctx, b); err != nil {
			return nil, err
		}
	}
	return k, errors.Join(k.cluster.waitKnown(ctx), k.checkEligibleLeaders(ctx))
}

func (k *KRaft) startControllers(ctx context.Context, hosts []Host) error {
	all := make([]*Quorum, max(1, len(hosts)))
	for i := range all {
		q, err := k.cluster.newQuorum()
		if err != nil {
			return err
		}
		if q.id, q.peers, all[i] = QuorumID+i, all, q; len(hosts) > 0 {
			q.host = hosts[i]
		}
	}
	k.controller = all[0]
	for _, q := range all {
		// A controller reads some of the brokers' settings. With eligible leader replicas, its min.insync.replicas replaces theirs.
		p := q.settings()
		p["auto.leader.rebalance.enable"] = "false"
		p.merge(k.cluster.opts.Overrides)
		if err := p.write(q.properties); err != nil {
			return err
		}
		if err := k.cluster.formatStorage(ctx, kraftClusterID, q.properties); err != nil {
			return err
		}
		if err := q.start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// WaitActive waits until a controller other than except leads the quorum, and returns it with its number from 0. except may be nil.
func (k *KRaft) WaitActive(ctx context.Context, except *Quorum) (active *Quorum, number int, _ error) {
	req := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata",
		Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}
	ctx, cancel := deadline(ctx, time.Minute)
	defer cancel()
	err := Eventually(ctx, "an active KRaft controller", func(ctx context.Context) (bool, error) {
		var failed error
		for number, active = range k.controller.peers {
			if active == except {
				continue
			}
			resp, err := Ask(ctx, active.addr(), req)
			if r, ok := resp.(*kmsg.DescribeQuorumResponse); ok && len(r.Topics) == 1 && r.Topics[0].Partitions[0].ErrorCode == 0 {
				return true, nil
			}
			failed = errors.Join(failed, err)
		}
		return false, failed
	})
	return active, number, err
}

func (k *KRaft) addBroker(ctx context.Context, id int) error {
	c := k.cluster
	b, err := c.prepareBroker(c.env, id)
	if err != nil {
		return err
	}
	c.Brokers = append(c.Brokers, b)
	if err := b.kraftProperties(k.controller).write(b.properties); err != nil {
		return err
	}
	if err := c.formatStorage(ctx, kraftClusterID, b.properties); err != nil {
		return err
	}
	return b.firstStart(c.env, c.classpath)
}

// checkEligibleLeaders keeps a comparison from being unfair: without this feature, KRaft loses more records.
func (k *KRaft) checkEligibleLeaders(ctx context.Context) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 3, "baton-e2e", "1"
	resp, err := Ask(ctx, k.Seeds()[0], req)
	if err != nil {
		return err
	}
	return eligibleLeadersOn(resp.(*kmsg.ApiVersionsResponse))
}

func eligibleLeadersOn(resp *kmsg.ApiVersionsResponse) error {
	const feature = "eligible.leader.replicas.version"
	for _, f := range resp.FinalizedFeatures {
		if f.Name == feature && f.MaxVersionLevel > 0 {
			return nil
		}
	}
	return errors.Join(errors.New("eligible leader replicas are off: want "+feature+" of at least 1"), kerr.ErrorForCode(resp.ErrorCode))
}

// Broker returns the broker with this id.
func (k *KRaft) Broker(id int) *Broker { return k.cluster.Broker(id) }

// Seeds are the advertised addresses of all brokers.
func (k *KRaft) Seeds() []string { return k.cluster.Seeds() }

// Create creates a topic and waits until every partition has all its replicas in sync.
func (k *KRaft) Create(ctx context.Context, topic NewTopic) error {
	if err := requestTopic(ctx, k.Seeds(), topic); err != nil {
		return err
	}
	return k.WaitISRFull(ctx, topic.Name)
}

// WaitPartitions waits until ok holds for every partition of the topics in the metadata of each running broker.
func (k *KRaft) WaitPartitions(ctx context.Context, what string, topics []string, ok func(replicas []int, s PartitionState) bool) error {
	for _, b := range k.cluster.Brokers {
		if !b.Running() {
			continue
		}
		if err := b.WaitMetadata(ctx, what, topics, ok); err != nil {
			return err
		}
	}
	return nil
}

// WaitISRFull waits until every partition of the topics has a leader and all its replicas in sync.
func (k *KRaft) WaitISRFull(ctx context.Context, topics ...string) error {
	return k.WaitPartitions(ctx, fmt.Sprintf("the ISR of %v to be full", topics), topics, fullISR)
}

// WaitOffline waits until the controller has fenced the broker.
func (k *KRaft) WaitOffline(ctx context.Context, b *Broker) error {
	ctx, cancel := deadline(ctx, time.Minute)
	defer cancel()
	return Eventually(ctx, fmt.Sprintf("broker %d to be fenced", b.id), func(context.Context) (bool, error) {
		log, err := os.ReadFile(k.controller.LogPath())
		return err == nil && fenced(log, b.id), err
	})
}

// StartBroker starts a broker that has ended, when its session has. It returns the time at which the controller has unfenced it.
func (k *KRaft) StartBroker(ctx context.Context, b *Broker) (time.Time, error) {
	if err := k.WaitOffline(ctx, b); err != nil {
		return time.Time{}, err
	}
	if err := b.Start(); err != nil {
		return time.Time{}, err
	}
	return k.waitOnline(ctx, b)
}

func (k *KRaft) waitOnline(ctx context.Context, b *Broker) (time.Time, error) {
	ctx, cancel := deadline(ctx, 90*time.Second)
	defer cancel()
	err := Eventually(ctx, fmt.Sprintf("broker %d to be unfenced", b.id), func(context.Context) (bool, error) {
		if !b.Running() {
			return false, b.ended()
		}
		log, err := os.ReadFile(k.controller.LogPath())
		return err == nil && !fenced(log, b.id), err
	})
	if err != nil {
		return time.Time{}, err
	}
	unfenced := time.Now()
	return unfenced, b.waitPorts(ctx)
}

// ReplaceDisks empties the log directories of an offline broker, and formats them, without which it would not start.
func (k *KRaft) ReplaceDisks(ctx context.Context, b *Broker) error {
	if err := b.EmptyDisks(); err != nil {
		return err
	}
	return k.cluster.formatStorage(ctx, kraftClusterID, b.properties)
}

// fencing matches a record that fences (1) or unfences (-1) a broker.
var fencing = regexp.MustCompile(`BrokerRegistrationChangeRecord\(brokerId=(\d+), brokerEpoch=\d+, fenced=(-?1),`)

// fenced reads the state of a broker from the controller's log, because no request returns it while all brokers are offline.
func fenced(log []byte, broker int) bool {
	is := true
	for _, m := range fencing.FindAllSubmatch(log, -1) {
		if string(m[1]) == strconv.Itoa(broker) {
			is = string(m[2]) == "1"
		}
	}
	return is
}
