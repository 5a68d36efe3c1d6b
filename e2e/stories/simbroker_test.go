package stories

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/e2e/kafka"
	"baton/simbroker"
	"baton/wire"
)

// TestSimbrokerAnswersAsKafka sends the same control requests to a simulated broker and
// to a real 3.9.1 and compares every error code. The real one's own controller is kept
// out by a foreign id in /controller (10.11).
func TestSimbrokerAnswersAsKafka(t *testing.T) {
	s := begin(t, kafka.Options{Brokers: 1, LogDirs: 2, Overrides: map[string]string{"replica.high.watermark.checkpoint.interval.ms": "500"}})
	s.takeController()
	c := s.cluster

	sim := simbroker.New(simbroker.Options{ID: 1, Disk: simbroker.NewDisk(2), Logf: t.Logf,
		Listeners: []simbroker.Listener{{Name: kafka.Internal, Addr: "127.0.0.1:0"}},
		ZooKeeper: simbroker.ZooKeeper{Servers: c.ZooKeeper.Addrs(), Chroot: "/simulated"}})
	s.must(sim.Start(s.ctx))
	defer sim.Close()
	realEpoch, err := c.Broker(1).Epoch()
	s.must(err)
	onKafka, simulated := s.controlling(c.Broker(1).Addr(), realEpoch), s.controlling(sim.Addr(kafka.Internal), sim.Epoch())
	compare := func(steps []controlStep) {
		for _, step := range steps {
			want := onKafka(step)
			t.Logf("%s: %s", step.name, want)
			if got := simulated(step); got != want {
				t.Errorf("%s: Kafka answers %s, the simulated broker %s", step.name, want, got)
			}
		}
	}
	compare(controlSteps())

	// The directory of disk-0 fails on both brokers. The real one notices when it writes its checkpoints.
	s.must(sim.FailDir(sim.DirOf("disk", 0)))
	file, _, err := c.Broker(1).Log("disk")
	s.must(err)
	dir := filepath.Dir(filepath.Dir(file))
	s.must(os.Rename(dir, dir+".gone"))
	s.eventually("the broker to notice that its directory has failed", func(context.Context) (bool, error) {
		return strings.Contains(onKafka(lai("", topicA("disk"), leads(1, 5, 7), controllerEpoch(13))), ":56"), nil
	})
	compare(storageSteps())
}

// takeController gives the role to an id that no process has.
func (s *story) takeController() {
	s.Helper()
	conn := s.cluster.Conn
	s.eventually("the role to be taken", func(context.Context) (bool, error) {
		_, holder, err := conn.Get("/controller")
		s.must(err)
		_, stat, err := conn.Get("/controller_epoch")
		s.must(err)
		_, err = conn.Multi(
			&zk.SetDataRequest{Path: "/controller_epoch", Data: []byte("5"), Version: stat.Version},
			&zk.DeleteRequest{Path: "/controller", Version: holder.Version},
			&zk.CreateRequest{Path: "/controller", Data: []byte(`{"version":2,"brokerid":2000001,"timestamp":"1","kraftControllerEpoch":-1}`),
				Acl: zk.WorldACL(zk.PermAll), Flags: zk.FlagEphemeral})
		return err == nil, err
	})
	time.Sleep(time.Second) // the broker resigns within 150 ms [observed]
}

// controlling connects to a broker. The result sends it the request of a step, and returns the codes of its answer as text.
func (s *story) controlling(addr string, brokerEpoch int64) func(controlStep) string {
	s.Helper()
	conn, err := net.Dial("tcp", addr)
	s.must(err)
	s.Cleanup(func() { _ = conn.Close() })
	client, seq := "2000001", int32(0)
	return func(step controlStep) string {
		s.Helper()
		seq++
		req := step.make(brokerEpoch)
		key, version := req.Key(), req.GetVersion()
		frame := wire.AppendRequestHeader(wire.BeginFrame(nil), wire.RequestHeader{Key: key, Version: version, CorrelationID: seq, ClientID: &client})
		at := len(frame)
		frame = req.AppendTo(frame)
		if key == wire.StopReplica && version == 4 {
			// kmsg writes isKRaftController after the epoch, Kafka before it.
			kraft := frame[at+8]
			copy(frame[at+5:at+9], frame[at+4:at+8])
			frame[at+4] = kraft
		}
		s.must(conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err := conn.Write(wire.EndFrame(frame, 0))
		s.must(err)
		in, err := wire.ReadFrame(conn, nil, wire.MaxFrame)
		s.must(err)
		_, body, err := wire.ParseResponseHeader(in, key, version)
		s.must(err)
		resp, err := wire.DecodeResponse(key, version, body)
		s.must(err)
		return codes(resp)
	}
}

// codes shows the top-level code, and each partition's in the order of their names.
func codes(resp kmsg.Response) string {
	var top int16
	var parts []string
	switch r := resp.(type) {
	case *kmsg.LeaderAndISRResponse:
		top = r.ErrorCode
		for _, p := range r.Partitions {
			parts = append(parts, fmt.Sprintf("%s-%d:%d", p.Topic, p.Partition, p.ErrorCode))
		}
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				parts = append(parts, fmt.Sprintf("%x-%d:%d", topic.TopicID[:1], p.Partition, p.ErrorCode))
			}
		}
	case *kmsg.StopReplicaResponse:
		top = r.ErrorCode
		for _, p := range r.Partitions {
			parts = append(parts, fmt.Sprintf("%s-%d:%d", p.Topic, p.Partition, p.ErrorCode))
		}
	case *kmsg.UpdateMetadataResponse:
		top = r.ErrorCode
	}
	slices.Sort(parts)
	return fmt.Sprint(top, parts)
}
