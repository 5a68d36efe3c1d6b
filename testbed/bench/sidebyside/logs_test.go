package main

import (
	"context"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/replicalogs"
	"baton/kafka/wire"
	"baton/partition"
	"baton/partition/election"
	"baton/testbed/simbroker"
)

// leaderAndISR has a stub lead partition 0 of a topic and follow in the others.
func leaderAndISR(l *layout, s *stub, partitions int32, brokerEpoch int64) []byte {
	req := kmsg.NewPtrLeaderAndISRRequest()
	req.Version, req.ControllerEpoch, req.BrokerEpoch = leaderAndISRVersion, 1, brokerEpoch
	t := kmsg.NewLeaderAndISRRequestTopicState()
	t.Topic, _ = l.partition(0)
	for p := range partitions {
		one := kmsg.NewLeaderAndISRRequestTopicPartition()
		one.Partition, one.Leader, one.LeaderEpoch = p, s.id+min(p, 1), 7
		t.PartitionStates = append(t.PartitionStates, one)
	}
	req.TopicStates = append(req.TopicStates, t)
	return req.AppendTo(nil)
}

// What Baton asks before an election is answered as brokers answer it: for the replicas that the process was sent.
func TestLogsAreMeasured(t *testing.T) {
	l := newLayout(perTopic, 3)
	s, err := newStub(firstStub, nil, l, nil, simbroker.Costs{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.close() }()
	topic, _ := l.partition(0)
	ask := func() []replicalogs.Measured {
		m := replicalogs.Measurer{Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}}
		w := replicalogs.Wanted{Broker: s.id, Addr: s.listener.Addr().String()}
		for n := range int32(3) {
			w.Logs = append(w.Logs, replicalogs.Partition{ID: partition.ID{Topic: topic, Number: n}, Epoch: 7})
		}
		return m.Measure(t.Context(), []replicalogs.Wanted{w})[0]
	}
	tell := func(partitions int32, brokerEpoch int64) bool {
		_, current, err := s.answerTo(wire.RequestHeader{Key: wire.LeaderAndIsr, Version: leaderAndISRVersion}, leaderAndISR(l, s, partitions, brokerEpoch))
		if err != nil {
			t.Fatal(err)
		}
		return current
	}
	silent := func(got []replicalogs.Measured, from int) {
		t.Helper()
		for n, m := range got {
			if (m.Log == nil) != (n >= from) {
				t.Errorf("log %d: %+v", n, m)
			}
		}
	}
	s.logs.writtenIn(4)
	silent(ask(), 0)
	if !tell(2, 5) {
		t.Error("the broker refuses its first LeaderAndIsr")
	}
	got := ask()
	silent(got, 2)
	for _, m := range got[:2] {
		if want := (election.Log{End: logEnd, Last: election.KnownEpoch(4)}); m.Log == nil || *m.Log != want {
			t.Errorf("measured %+v %s, expected %+v", m.Log, m.Silent, want)
		}
	}
	s.epoch.Store(6)
	if tell(3, 5) {
		t.Error("a LeaderAndIsr for an earlier registration is taken")
	}
	s.newest.Store(2)
	if tell(3, 6) {
		t.Error("a LeaderAndIsr of a replaced controller is taken")
	}
	s.newest.Store(1)
	silent(ask(), 2)
	s.logs.restart(2)
	silent(ask(), 0)
	tell(3, 6)
	if got = ask(); got[0].Log == nil || got[0].Log.End != logEnd-lost || got[1].Log == nil || got[1].Log.End != logEnd {
		t.Errorf("a damaged and an intact log: %+v", got)
	}
	s.logs.repair()
	if got = ask(); got[0].Log == nil || got[0].Log.End != logEnd {
		t.Errorf("a repaired log: %+v", got)
	}
}

// A controller that reads batches instead of the leader epoch cache pays for them, and gets no more than it has asked for.
func TestBatchesAreLimited(t *testing.T) {
	l := newLayout(perTopic, 3)
	logs := replicaLogs{layout: l, replicas: []replica{{open: true}, {open: true}, {open: true}}}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes = 10, futureReplica, 1<<20
	topic, _ := l.partition(0)
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{
		{Partition: 0, PartitionMaxBytes: 1}, {Partition: 1, PartitionMaxBytes: 1}, {Partition: 2, PartitionMaxBytes: batchBytes}}}}
	frame, err := logs.fetch(wire.RequestHeader{Version: req.Version}, req.AppendTo(nil))
	if err != nil || len(frame)/batchBytes != 2 {
		t.Errorf("a response of %d bytes, %v; expected two batches", len(frame), err)
	}
}

func TestSizesAreReported(t *testing.T) {
	l := newLayout(perTopic, 3)
	s, err := newStub(firstStub, nil, l, nil, simbroker.Costs{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.close() }()
	header := wire.RequestHeader{Key: wire.LeaderAndIsr, Version: leaderAndISRVersion}
	if _, _, err := s.answerTo(header, leaderAndISR(l, s, 2, -1)); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", s.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	resp, err := wire.AskOnce(t.Context(), conn, &kmsg.DescribeLogDirsRequest{Version: 4})
	if err != nil {
		t.Fatal(err)
	}
	topics := resp.(*kmsg.DescribeLogDirsResponse).Dirs[0].Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 2 || topics[0].Partitions[1].Size == 0 {
		t.Errorf("the stub reports %+v", topics)
	}
}

func TestStubChargesNewStatesAndNewLogs(t *testing.T) {
	l := newLayout(perTopic, 3)
	s, err := newStub(firstStub, nil, l, nil, simbroker.Costs{Request: 1, State: 10, NewLog: 100})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.close() }()
	h := wire.RequestHeader{Key: wire.LeaderAndIsr, Version: leaderAndISRVersion}
	if _, _, err := s.answerTo(h, leaderAndISR(l, s, 2, -1)); err != nil {
		t.Fatal(err)
	}
	req := kmsg.LeaderAndISRRequest{Version: leaderAndISRVersion}
	if err := req.ReadFrom(leaderAndISR(l, s, 4, -1)); err != nil {
		t.Fatal(err)
	}
	// The stub knows state 0, has an older state 1 and its log, finds log 2 on its disk, and creates log 3.
	states := req.TopicStates[0].PartitionStates
	states[1].LeaderEpoch++
	states[1].IsNew, states[3].IsNew = true, true
	if got := s.costOf(h, req.AppendTo(nil)); got != 131 {
		t.Errorf("the request costs %d, want 131", got)
	}
}

func TestStateWithoutALeaderOnlyOpensALog(t *testing.T) {
	logs := replicaLogs{layout: newLayout(perTopic, 3), id: firstStub}
	topic, _ := logs.layout.partition(0)
	v := logs.opening()
	v.topic([]byte(topic), nil, 3)
	v.partition(0, sentState{leader: firstStub, epoch: 4})
	for number, want := range []replica{{epoch: 4, open: true, leads: true}, {epoch: -1, open: true}} {
		v.partition(int32(number), sentState{leader: -1, epoch: 5})
		if got := logs.replicas[number]; got != want {
			t.Errorf("partition %d: %+v, expected %+v", number, got, want)
		}
	}
}
