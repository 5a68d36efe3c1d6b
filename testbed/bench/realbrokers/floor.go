package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"baton/testbed/e2e/kafka"
)

// ownID is the id under which this program is the controller.
const ownID = 999

var survivors = []int32{1, 2}

// measureFloor plays a crash with this program as a controller that needs no time and sends only the necessary states.
func (s *site) measureFloor(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	if err := s.balance(ctx); err != nil {
		return err
	}
	if s.baton != nil { // it would take the role back
		if err := s.electBroker(ctx); err != nil {
			return err
		}
	}
	if err := s.waitQuiet(ctx); err != nil {
		return err
	}
	s.column = floorColumn
	plan, err := s.planCrash()
	if err != nil {
		return err
	}
	t, err := s.beginBalanced(ctx, floor)
	if err != nil {
		return err
	}
	if err := t.playFloor(ctx, plan); err != nil {
		return err
	}
	if err := t.end(ctx, nil); err != nil {
		return err
	}
	if err := s.Conn.Delete(victimPath, -1); err != nil && !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	return s.electBroker(ctx)
}

func (t *trial) playFloor(ctx context.Context, plan *crashPlan) error {
	if err := t.client.writeAll(ctx, t.all, t.known); err != nil {
		return err
	}
	healthy := time.Since(t.zero)
	// The probe restarts, because its waits behind the writes to all partitions have nothing to do with the crash.
	t.probe.stop()
	t.probe = t.client.startProbe(ctx, t.busy, t.known, t.interval)
	sleep(ctx, 2*t.interval)
	if err := t.Broker(victim).Kill(); err != nil {
		return err
	}
	t.zero = time.Now()
	if err := t.sendToSurvivors(ctx, plan.leaderAndISR); err != nil {
		return err
	}
	states := time.Since(t.zero)
	if err := t.sendToSurvivors(ctx, plan.updateMetadata); err != nil {
		return err
	}
	if err := t.client.writeAll(ctx, t.all, plan.after); err != nil {
		return err
	}
	played := time.Since(t.zero)
	if err := t.waitQuiet(ctx); err != nil {
		return err
	}
	// The waits behind these writes do not count either.
	t.probe.stop()
	defer t.client.startProbe(ctx, t.busy, plan.after, t.interval).stop()
	idle := time.Now()
	if err := t.client.writeAll(ctx, t.all, plan.after); err != nil {
		return err
	}
	writes := time.Since(idle)
	t.record(floorStates, states.Seconds())
	t.record(floorWrites, writes.Seconds())
	t.record(floorSum, (states + writes).Seconds())
	t.record(floorPlayed, played.Seconds())
	t.record(healthyWrites, healthy.Seconds())
	return nil
}

// sendToSurvivors sends a request to both brokers at once, and fails if one rejects any part of it.
func (s *site) sendToSurvivors(ctx context.Context, request func(broker int32) kmsg.Request) error {
	var sending errgroup.Group
	for _, broker := range survivors {
		sending.Go(func() error {
			req := request(broker)
			resp, err := s.client.ask(ctx, broker, req)
			if err == nil {
				err = kerr.ErrorForCode(firstError(resp))
			}
			if err != nil {
				return fmt.Errorf("%s to broker %d: %w", kmsg.NameForKey(req.Key()), broker, err)
			}
			return nil
		})
	}
	return sending.Wait()
}

func firstError(resp kmsg.Response) int16 {
	r, ok := resp.(*kmsg.LeaderAndISRResponse)
	if !ok {
		return resp.(*kmsg.UpdateMetadataResponse).ErrorCode
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return p.ErrorCode
			}
		}
	}
	return r.ErrorCode
}

// crashPlan has the states of all partitions without the victim.
type crashPlan struct {
	controllerEpoch int32
	brokerEpochs    map[int32]int64
	brokers         []kmsg.UpdateMetadataRequestLiveBroker
	topics          []kmsg.LeaderAndISRRequestTopicState
	after           view
}

// planCrash takes the controller role, and writes the states that the cluster will have after the crash to ZooKeeper.
func (s *site) planCrash() (*crashPlan, error) {
	epoch, err := s.claim()
	if err != nil {
		return nil, fmt.Errorf("claim the controller role: %w", err)
	}
	plan := &crashPlan{controllerEpoch: epoch, brokerEpochs: map[int32]int64{}, after: view{}}
	for _, id := range survivors {
		b := s.Broker(int(id))
		if plan.brokerEpochs[id], err = b.Epoch(); err != nil {
			return nil, err
		}
		addr, err := netip.ParseAddrPort(b.Addr())
		if err != nil {
			return nil, err
		}
		endpoint := kmsg.UpdateMetadataRequestLiveBrokerEndpoint{
			Host: addr.Addr().String(), Port: int32(addr.Port()), ListenerName: kafka.Internal,
		}
		plan.brokers = append(plan.brokers,
			kmsg.UpdateMetadataRequestLiveBroker{ID: id, Endpoints: []kmsg.UpdateMetadataRequestLiveBrokerEndpoint{endpoint}})
	}
	topics := layOut(s.replicas)
	plan.topics = make([]kmsg.LeaderAndISRRequestTopicState, len(topics))
	var writing errgroup.Group
	for i, topic := range topics {
		writing.Go(func() (err error) {
			plan.topics[i], err = s.removeVictim(topic, epoch)
			return err
		})
	}
	if err := writing.Wait(); err != nil {
		return nil, err
	}
	for _, t := range plan.topics {
		for _, p := range t.PartitionStates {
			plan.after[partition{t.Topic, p.Partition}] = state{Leader: p.Leader}
		}
	}
	return plan, nil
}

// claim replaces the broker in /controller, and returns the new controller epoch.
func (s *site) claim() (int32, error) {
	text, stat, err := s.Conn.Get("/controller_epoch")
	if err != nil {
		return 0, err
	}
	epoch, err := strconv.ParseInt(string(text), 10, 32)
	if err != nil {
		return 0, err
	}
	holder := fmt.Appendf(nil, `{"version":1,"brokerid":%d,"timestamp":"%d"}`, ownID, time.Now().UnixMilli())
	_, err = s.Conn.Multi(
		&zk.SetDataRequest{Path: "/controller_epoch", Data: fmt.Append(nil, epoch+1), Version: stat.Version},
		&zk.DeleteRequest{Path: "/controller", Version: -1},
		&zk.CreateRequest{Path: "/controller", Data: holder, Acl: zk.WorldACL(zk.PermAll), Flags: zk.FlagEphemeral})
	return int32(epoch + 1), err
}

// removeVictim writes and returns the states of a topic's partitions without the victim.
func (s *site) removeVictim(topic kafka.NewTopic, controllerEpoch int32) (kmsg.LeaderAndISRRequestTopicState, error) {
	t := kmsg.LeaderAndISRRequestTopicState{Topic: topic.Name}
	assignment, err := s.Assignment(topic.Name)
	if err != nil {
		return t, err
	}
	id, err := base64.RawURLEncoding.DecodeString(assignment.TopicID)
	if err != nil {
		return t, fmt.Errorf("id of topic %s: %w", topic.Name, err)
	}
	copy(t.TopicID[:], id)
	for n, replicas := range topic.Replicas {
		old, err := s.State(topic.Name, strconv.Itoa(n))
		if err != nil {
			return t, err
		}
		isr := slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return id == victim })
		p := kmsg.LeaderAndISRRequestTopicPartition{
			Partition: int32(n), ControllerEpoch: controllerEpoch, Leader: isr[0], LeaderEpoch: int32(old.LeaderEpoch + 1), ISR: isr,
			Replicas: replicas,
		}
		data, err := json.Marshal(map[string]any{
			"version": 1, "controller_epoch": controllerEpoch, "leader": p.Leader, "leader_epoch": p.LeaderEpoch, "isr": isr,
		})
		if err != nil {
			return t, err
		}
		stat, err := s.Conn.Set(fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", topic.Name, n), data, -1)
		if err != nil {
			return t, err
		}
		p.ZKVersion = stat.Version
		t.PartitionStates = append(t.PartitionStates, p)
	}
	return t, nil
}

func (p *crashPlan) leaderAndISR(broker int32) kmsg.Request {
	req := &kmsg.LeaderAndISRRequest{
		Version: 6, ControllerID: ownID, ControllerEpoch: p.controllerEpoch, BrokerEpoch: p.brokerEpochs[broker], TopicStates: p.topics,
	}
	for _, b := range p.brokers {
		req.LiveLeaders = append(req.LiveLeaders,
			kmsg.LeaderAndISRRequestLiveLeader{BrokerID: b.ID, Host: b.Endpoints[0].Host, Port: b.Endpoints[0].Port})
	}
	return req
}

func (p *crashPlan) updateMetadata(broker int32) kmsg.Request {
	req := &kmsg.UpdateMetadataRequest{
		Version: 7, ControllerID: ownID, ControllerEpoch: p.controllerEpoch, BrokerEpoch: p.brokerEpochs[broker], LiveBrokers: p.brokers,
	}
	for _, t := range p.topics {
		topic := kmsg.UpdateMetadataRequestTopicState{Topic: t.Topic, TopicID: t.TopicID}
		for _, s := range t.PartitionStates {
			topic.PartitionStates = append(topic.PartitionStates, kmsg.UpdateMetadataRequestTopicPartition{
				Partition: s.Partition, ControllerEpoch: s.ControllerEpoch, Leader: s.Leader, LeaderEpoch: s.LeaderEpoch, ISR: s.ISR,
				ZKVersion: s.ZKVersion, Replicas: s.Replicas, OfflineReplicas: []int32{victim},
			})
		}
		req.TopicStates = append(req.TopicStates, topic)
	}
	return req
}
