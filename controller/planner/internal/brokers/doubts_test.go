package brokers_test

import (
	"slices"
	"testing"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

func doubt(w *plannertest.JobWorld, awaited []int32, doubtful ...int32) {
	e := api.FollowersAwaited{Waits: map[int32][]partition.ID{}, Doubtful: map[int32]epoch.Broker{}}
	for _, id := range awaited {
		e.Waits[id] = []partition.ID{plannertest.Orders0}
	}
	for _, id := range slices.Concat(awaited, doubtful) {
		e.Doubtful[id] = w.Brokers[id].Epoch
	}
	w.Step(e)
}

func TestWhichISRsADoubtfulBrokerLeaves(t *testing.T) {
	for name, c := range map[string]struct {
		replicas, awaited, doubtful []int32
		minISR                      int32
		want                        []int32
	}{
		"it follows":                           {[]int32{1, 2, 3}, []int32{3}, nil, 1, []int32{1, 2}},
		"it leads":                             {[]int32{3, 1, 2}, []int32{3}, nil, 1, []int32{3, 1, 2}},
		"one replica would remain":             {[]int32{1, 3}, []int32{3}, nil, 1, []int32{1, 3}},
		"fewer than the minimum would":         {[]int32{1, 2, 3}, []int32{3}, nil, 3, []int32{1, 2, 3}},
		"the other follower is doubtful, too":  {[]int32{1, 2, 3}, []int32{3}, []int32{2}, 1, []int32{1, 2, 3}},
		"the leader is":                        {[]int32{1, 2, 3, 4}, []int32{3}, []int32{1}, 1, []int32{1, 2, 3, 4}},
		"writes wait for two of four replicas": {[]int32{1, 2, 3, 4}, []int32{3, 4}, nil, 2, []int32{1, 2}},
		"most brokers are doubtful":            {[]int32{1, 2, 3}, []int32{3}, []int32{4, 5, 6}, 1, []int32{1, 2, 3}},
	} {
		w := plannertest.NewJobWorld(t, 7)
		w.MinISR = c.minISR
		w.Topic("orders", 1, plannertest.MB, c.replicas...)
		w.Claim()
		doubt(w, c.awaited, c.doubtful...)
		if got := w.States[plannertest.Orders0].State; got.Leader != c.replicas[0] || !slices.Equal(got.ISR, c.want) {
			t.Errorf("%s: the state is %v, want the ISR %v", name, got, c.want)
		}
	}
}

func TestADoubtfulBrokerStaysWhenItHasCaughtUp(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, plannertest.MB, 1, 2, 3)
	w.Claim()
	doubt(w, []int32{3})
	if w.SetISR(plannertest.Orders0, 1, 2, 3); len(w.States[plannertest.Orders0].State.ISR) != 3 {
		t.Error("the same proof has removed it twice")
	}
}

func TestAProofAboutAnEarlierRegistrationRemovesNoFollower(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, plannertest.MB, 1, 2, 3)
	w.Claim()
	w.Step(api.FollowersAwaited{Waits: map[int32][]partition.ID{3: {plannertest.Orders0}},
		Doubtful: map[int32]epoch.Broker{3: w.Brokers[3].Epoch - 1}})
	if got := w.States[plannertest.Orders0].State; len(got.ISR) != 3 {
		t.Errorf("the state is %v", got)
	}
}

// The doubtful broker would be the only follower with the oldest records.
func TestADoubtfulBrokerStaysBesideAGap(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2, 3)
	if doubt(w, []int32{3}); len(w.States[plannertest.Orders0].State.ISR) != 3 {
		t.Errorf("the state is %v", w.States[plannertest.Orders0].State)
	}
}
