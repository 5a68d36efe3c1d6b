package kafka

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Quorum is a KRaft controller, to which a cluster can migrate. It is the only one of its quorum, unless it has peers.
type Quorum struct {
	*Process
	cluster    *Cluster
	id         int
	host       Host
	port       int
	peers      []*Quorum // all controllers of its quorum, with itself
	dir        string
	properties string
}

// QuorumID is the node.id of the KRaft controller.
const QuorumID = 3000

const controllerListener = "CONTROLLER"

// StartQuorum starts a KRaft controller that waits for the cluster to migrate. epoch is that of its metadata log: each election raises it,
// so that a quorum with a long history begins with a high one.
func (c *Cluster) StartQuorum(ctx context.Context, epoch int) (*Quorum, error) {
	q, err := c.newQuorum()
	if err != nil {
		return nil, err
	}
	if err := q.configure(true); err != nil {
		return nil, err
	}
	if err := q.format(ctx, epoch); err != nil {
		return nil, err
	}
	return q, q.start(ctx)
}

func (c *Cluster) newQuorum() (*Quorum, error) {
	ports, err := ReservePorts(c.env, 1)
	if err != nil {
		return nil, err
	}
	q := &Quorum{cluster: c, id: QuorumID, port: ports[0], dir: filepath.Join(c.env.TempDir(), "quorum-"+strconv.Itoa(ports[0]))}
	q.host = Host{address: c.opts.ZooKeeper.address} // the host that has, or would have, ZooKeeper
	q.properties, q.peers = filepath.Join(q.dir, "controller.properties"), []*Quorum{q}
	return q, os.MkdirAll(q.dir, 0o755)
}

func (q *Quorum) addr() string { return q.host.Addr(q.port) }

func (q *Quorum) start(ctx context.Context) error {
	log4j, err := writeLog4j(q.dir, "INFO", map[string]string{"kafka.server.KafkaConfig": "WARN", "org.apache.zookeeper": "WARN"})
	if err != nil {
		return err
	}
	c, o := q.cluster, q.cluster.opts
	q.Process, err = StartProcess(c.env, "quorum", filepath.Join(c.logDir, "quorum-"+strconv.Itoa(q.port)+".log"),
		q.host.Command(javaCommand(jvm(o.BrokerHeapMB, o.Shipped, c.classpath), log4j, c.classpath, "kafka.Kafka", q.properties)...)...)
	if err != nil || len(q.peers) > 1 { // it may not listen before its peers have started
		return err
	}
	return q.waitListening(ctx, q.addr())
}

func (q *Quorum) settings() properties {
	p := properties{
		"process.roles": "controller",
		"node.id":       strconv.Itoa(q.id),
		"listeners":     controllerListener + "://" + q.addr(),
		"log.dirs":      filepath.Join(q.dir, "data"),
		// How brokers and controllers reach each other.
		"inter.broker.listener.name":               Internal,
		"offsets.topic.replication.factor":         "1",
		"transaction.state.log.replication.factor": "1",
	}
	p.merge(q.voters())
	return p
}

func (q *Quorum) configure(migrate bool) error {
	p := q.settings()
	if migrate {
		p["zookeeper.metadata.migration.enable"] = "true"
		p["zookeeper.connect"] = q.cluster.ConnectString()
	}
	return p.write(q.properties)
}

// voters are the settings with which brokers and controllers find the quorum.
func (q *Quorum) voters() properties {
	var protocols, voters []string
	for _, peer := range q.peers {
		voters = append(voters, fmt.Sprintf("%d@%s", peer.id, peer.addr()))
	}
	for _, name := range append(q.cluster.opts.listeners(), controllerListener) {
		protocols = append(protocols, name+":PLAINTEXT")
	}
	return properties{
		"controller.quorum.voters":       strings.Join(voters, ","),
		"controller.listener.names":      controllerListener,
		"listener.security.protocol.map": strings.Join(protocols, ","),
	}
}

// format prepares the controller's log directory for this cluster.
func (q *Quorum) format(ctx context.Context, epoch int) error {
	clusterID, err := q.cluster.ClusterID()
	if err != nil {
		return err
	}
	if err := q.cluster.formatStorage(ctx, clusterID, q.properties, "--release-version", q.cluster.opts.IBP); err != nil {
		return err
	}
	dir := filepath.Join(q.dir, "data", "__cluster_metadata-0")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	state := fmt.Sprintf(`{"clusterId":"","leaderId":-1,"leaderEpoch":%d,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":%d}],"data_version":0}`, epoch, QuorumID)
	return os.WriteFile(filepath.Join(dir, "quorum-state"), []byte(state), 0o644)
}

// formatStorage runs kafka-storage for the node with this configuration file.
func (c *Cluster) formatStorage(ctx context.Context, clusterID, config string, more ...string) error {
	args := append([]string{"format", "--cluster-id=" + clusterID, "--config", config}, more...) // The id can begin with a hyphen.
	r, err := c.Tool(ctx, "kafka.tools.StorageTool", args...)
	if err == nil && r.ExitCode != 0 {
		err = fmt.Errorf("format the directories in %s: exit code %d\n%s%s", config, r.ExitCode, r.Stdout, r.Stderr)
	}
	return err
}

// Finalize ends the migration: the controller restarts without ZooKeeper.
func (q *Quorum) Finalize(ctx context.Context) error {
	if err := q.configure(false); err != nil {
		return err
	}
	if err := q.Restart(ctx); err != nil {
		return err
	}
	return q.waitListening(ctx, q.addr())
}

// BecomeMigrating restarts the broker with zookeeper.metadata.migration.enable.
func (b *Broker) BecomeMigrating(ctx context.Context, q *Quorum) error {
	p := b.cluster.brokerProperties(b)
	p.merge(q.voters())
	p["zookeeper.metadata.migration.enable"] = "true"
	if err := p.write(b.properties); err != nil {
		return err
	}
	return b.Restart(ctx)
}

// kraftProperties are the broker's settings in KRaft mode.
func (b *Broker) kraftProperties(q *Quorum) properties {
	p := b.cluster.brokerProperties(b)
	p.merge(q.voters())
	for key := range p {
		if strings.HasPrefix(key, "zookeeper.") {
			delete(p, key)
		}
	}
	delete(p, "broker.id")
	delete(p, "inter.broker.protocol.version")
	p["process.roles"], p["node.id"] = "broker", strconv.Itoa(b.id)
	return p
}

// BecomeKRaft restarts the broker in KRaft mode, in which it is not registered in ZooKeeper.
func (b *Broker) BecomeKRaft(ctx context.Context, q *Quorum) error {
	if err := b.kraftProperties(q).write(b.properties); err != nil {
		return err
	}
	if err := b.Process.Restart(ctx); err != nil {
		return err
	}
	return b.waitPorts(ctx)
}

// BecomeZooKeeper starts the broker again as it was before the migration, after the quorum has ended. It kills the broker, because a controlled
// shutdown would wait for the quorum for five minutes.
func (b *Broker) BecomeZooKeeper(ctx context.Context) error {
	if err := b.cluster.brokerProperties(b).write(b.properties); err != nil {
		return err
	}
	if err := b.Kill(); err != nil {
		return err
	}
	if err := b.WaitGone(ctx); err != nil { // its old registration would keep it from registering
		return err
	}
	if err := b.Start(); err != nil {
		return err
	}
	return b.WaitRegistered(ctx)
}
