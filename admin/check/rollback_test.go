package check

import (
	"context"
	"errors"
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/zkstore/znode"
)

// rolledBack is a ZooKeeper after a migration to KRaft was rolled back.
type rolledBack struct {
	fakeReader
	badBrokers []api.Bad
	kraftRuns  bool // a KRaft controller writes /migration between any two reads
}

func (r *rolledBack) Brokers(context.Context) ([]cluster.Broker, []api.Bad, error) {
	return r.brokers, r.badBrokers, r.err
}

func (r *rolledBack) ReadRole(context.Context) (znode.RoleView, error) {
	if r.kraftRuns {
		r.role.KRaft = new(*r.role.KRaft)
		r.role.KRaft.Version++
	}
	return r.role, r.err
}

// The operator confirms the plan, so it names each change and no other. It is refused if it could harm a cluster that still runs on KRaft.
func TestPlanRollback(t *testing.T) {
	const (
		raise     = "raise /controller_epoch from 5 to 7"
		kraft     = "delete /controller, which names KRaft controller 3000"
		migration = "delete /migration (KRaft controller 3000, epoch 7"
	)
	broker := &znode.Registration{BrokerID: 1, KRaftEpoch: -1}
	for name, c := range map[string]struct {
		change  func(*rolledBack)
		offline []int32
		steps   []string
		refused string
	}{
		"everything is left": {change: func(*rolledBack) {}, steps: []string{raise, kraft, migration}},
		"nothing is left":    {change: func(r *rolledBack) { r.role.Controller, r.role.KRaft = broker, nil }},
		"only /controller":   {change: func(r *rolledBack) { r.role.KRaft = nil }, steps: []string{kraft}},
		"only /migration":    {change: func(r *rolledBack) { r.role.Controller, r.role.Epoch = broker, 7 }, steps: []string{migration}},
		"no controller":      {change: func(r *rolledBack) { r.role.Controller = nil }, steps: []string{raise, migration}},
		"an empty /migration": {change: func(r *rolledBack) { r.role.Controller, r.role.KRaft = broker, &znode.Migration{Empty: true} },
			steps: []string{"delete /migration, which is empty"}},
		"only a state with a higher epoch": {
			change: func(r *rolledBack) {
				r.role.Controller, r.role.KRaft, r.states[0].State.ControllerEpoch = broker, nil, 7
			},
			steps: []string{raise, "delete /controller, which names broker 1"}},
		"a Baton is active": {change: func(r *rolledBack) {
			r.role.Controller = &znode.Registration{BrokerID: 9, Baton: &znode.BatonInfo{}}
		},
			steps: []string{raise, "delete /controller, which names Baton 9", migration}},
		"a broker is known to be offline": {change: func(r *rolledBack) { r.brokers = r.brokers[:1] }, offline: []int32{2},
			steps: []string{raise, kraft, migration}},

		"a broker may be in KRaft mode": {change: func(r *rolledBack) { r.brokers = r.brokers[:1] }, refused: "add --offline 2"},
		"a KRaft controller runs":       {change: func(r *rolledBack) { r.kraftRuns = true }, refused: "a KRaft controller is running"},
		"no controller epoch":           {change: func(r *rolledBack) { r.role.EpochVersion = -1 }, refused: "/controller_epoch does not exist"},
		"an invalid /migration": {change: func(r *rolledBack) { r.role.Bad = map[string]string{"/migration": "no JSON"} },
			refused: "/migration has invalid content"},
		"an invalid registration": {change: func(r *rolledBack) { r.badBrokers = []api.Bad{{Path: "/brokers/ids/3"}} },
			refused: "/brokers/ids/3 has invalid content"},
		"ZooKeeper fails": {change: func(r *rolledBack) { r.err = errors.New("no session") }, refused: "cannot read ZooKeeper"},
	} {
		r := &rolledBack{fakeReader: fakeReader{
			role: znode.RoleView{Controller: &znode.Registration{BrokerID: 3000, KRaftEpoch: 7}, Epoch: 5,
				KRaft: &znode.Migration{ControllerID: 3000, ControllerEpoch: 7, Offset: 81}},
			brokers: []cluster.Broker{{ID: 1}, {ID: 2}},
			topics:  []api.TopicRead{topicRead("a", []int32{1, 2})}, states: []api.StateRead{stateRead("a", 0, 1, 1, 2)},
		}}
		c.change(r)
		p, err := PlanRollback(t.Context(), r, c.offline, 0)
		if err != nil || c.refused != "" {
			if err == nil || c.refused == "" || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: error %v, want %q", name, err, c.refused)
			}
			continue
		}
		lines := strings.Split(p.String(), "\n")
		steps := lines[1 : len(lines)-1]
		ok := p.Done == (c.steps == nil) && len(steps) == len(c.steps)
		for i := 0; ok && i < len(steps); i++ {
			ok = strings.Contains(steps[i], c.steps[i])
		}
		if !ok {
			t.Errorf("%s: done %v, steps %q, want %q", name, p.Done, steps, c.steps)
		}
	}
}
