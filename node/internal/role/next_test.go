package role

import (
	"testing"
	"time"

	"baton/node/internal/liveness"
	"baton/node/internal/process"
	"baton/zkstore/znode"
)

// view returns a changed copy of a valid view: broker 1 is the controller with epoch 5, this Baton and 2000002 are running.
func view(change func(*znode.RoleView)) znode.RoleView {
	v := znode.RoleView{
		Controller: &znode.Registration{BrokerID: 1, KRaftEpoch: -1, Owner: 77},
		Epoch:      5, EpochVersion: 5,
		Members: []znode.Member{{ID: 2_000_001}, {ID: 2_000_002}},
		Bad:     map[string]string{},
	}
	if change != nil {
		change(&v)
	}
	return v
}

func baton(id int32, session int64, name string) *znode.Registration {
	return &znode.Registration{BrokerID: id, KRaftEpoch: -1, Owner: session, Baton: &znode.BatonInfo{Name: name}}
}

func TestNext(t *testing.T) {
	us := ownState{id: 2_000_001, session: 11, former: []int64{9}, seen: true}
	active, forced := us, us
	active.mode, forced.mode, forced.force = process.Active, process.Standby, true
	us.mode = process.Standby
	watching := us
	watching.mode = process.Observe
	taken := watching
	taken.taken = true
	holding := active
	holding.holding, holding.version = true, 6
	barred, barredHolder, raising := active, holding, holding
	barred.whyNotLead[brokerSettings], barredHolder.whyNotLead[brokerSettings], raising.raising = "x", "x", 500
	unasked, unable, early, unread, unreadHolder := active, active, us, active, holding
	unasked.unasked, unable.whyNotLead[failedTerm], early.early, unread.seen, unreadHolder.seen = true, "x", true, false, false
	forcedAgain := forced
	forcedAgain.whyNotLead[failedTerm], forcedAgain.unasked = "x", true
	over := holding
	over.cleared = &znode.Hold{Who: "x"}
	ours := func(v *znode.RoleView) { v.Controller, v.Epoch, v.EpochVersion = baton(2_000_001, 11, "a"), 6, 6 }
	sawEnd := us
	sawEnd.ended = 12
	// A Baton that cannot work with the brokers.
	cut, cutYields, cutForced, cutSawEnd, rested, untested := us, us, forced, sawEnd, active, us
	cut.whyNotLead[connections], cutYields.whyNotLead[connections], cutYields.leavesFreeRole = "x", "x", true
	cutForced.whyNotLead[connections], cutForced.leavesFreeRole, cutSawEnd.whyNotLead[connections], rested.resting = "x", true, "x", true
	untested.untested, untested.leavesFreeRole = true, true
	passing, yielding, resting, gone := holding, holding, holding, holding
	passing.transfer, yielding.transfer = liveness.Transfer{To: 2_000_002, Why: "x"}, liveness.Transfer{Release: true, Why: "x"}
	resting.transfer, resting.resting = passing.transfer, true
	gone.transfer = liveness.Transfer{To: 2_000_009, Why: "x"}
	none := func(v *znode.RoleView) { v.Controller = nil }
	handedOver := func(v *znode.RoleView) {
		v.Controller, v.Handover = baton(2_000_002, 12, "b"), &znode.Handover{From: 2_000_002, To: 2_000_001, Consent: 5}
	}
	for name, c := range map[string]struct {
		own    ownState
		change func(*znode.RoleView)
		want   step
	}{
		"a Baton that is cut off leaves a free role to others": {cutYields, none, wait},
		"but not for ever":        {cut, none, claim},
		"nor against an operator": {cutForced, none, claim},
		"the consent of an earlier term does not protect a Baton that has ended": {cutSawEnd, func(v *znode.RoleView) {
			v.Controller, v.Epoch, v.Handover = baton(2_000_002, 12, "b"), 9, &znode.Handover{To: 2_000_003, Consent: 8}
		}, claim},
		"it replaces a Baton that has ended": {cutSawEnd, func(v *znode.RoleView) { v.Controller = baton(2_000_002, 12, "b") },
			claim},
		"it accepts no handover":                        {cut, handedOver, wait},
		"the first tests of the connections come first": {untested, none, later},
		"no takeover from a broker right after a move":  {rested, nil, later},
		"a better connected Baton gets the role":        {passing, ours, handOverToBetter},
		"unless it has stopped":                         {gone, ours, keep},
		"brokers get it if no Baton can work with them": {yielding, ours, returnToBrokers},
		"not right after another move":                  {resting, ours, keep},
		"a hold comes before that":                      {passing, func(v *znode.RoleView) { ours(v); v.Hold = &znode.Hold{} }, release},
		"a Baton whose host refuses connections is replaced": {sawEnd, func(v *znode.RoleView) { v.Controller = baton(2_000_002, 12, "b") },
			claim},
		"but not the next one": {sawEnd, func(v *znode.RoleView) { v.Controller = baton(2_000_002, 13, "b") },
			wait},
		"nor a broker": {sawEnd, func(v *znode.RoleView) { v.Controller.Owner = 12 }, wait},
		"nor during a handover": {sawEnd, func(v *znode.RoleView) {
			v.Controller, v.Epoch, v.Handover = baton(2_000_002, 12, "b"), 9, &znode.Handover{To: 2_000_003, Consent: 9}
		}, wait},
		"unless it has failed before its consent": {sawEnd, func(v *znode.RoleView) {
			v.Controller, v.Epoch, v.Handover = baton(2_000_002, 12, "b"), 9, &znode.Handover{From: 2_000_002, To: 2_000_003}
		}, claim},
		"nor under a hold": {sawEnd,
			func(v *znode.RoleView) { v.Controller, v.Hold = baton(2_000_002, 12, "b"), &znode.Hold{} }, wait},
		"a standby does not take over from a broker":    {us, nil, wait},
		"an active one takes over from a broker":        {active, nil, takeFromBroker},
		"not before the brokers have answered":          {unasked, nil, later},
		"nor after a term that failed":                  {unable, nil, leaveToBroker},
		"a takeover tries it again":                     {forcedAgain, nil, claim},
		"a claim waits for the end of the back-off":     {early, func(v *znode.RoleView) { v.Controller = nil }, later},
		"a back-off does not hide a reason to refuse":   {early, func(v *znode.RoleView) { v.Migration = "x" }, refuse},
		"the role has not been read":                    {unread, nil, idle},
		"the active one has lost its watch on the role": {unreadHolder, ours, idle},
		"a standby takes over when requested":           {forced, nil, claim},
		"a standby claims without a controller":         {us, func(v *znode.RoleView) { v.Controller = nil }, claim},
		"no takeover from another Baton":                {active, func(v *znode.RoleView) { v.Controller = baton(2_000_002, 12, "b") }, wait},
		"our own earlier session is replaced":           {us, func(v *znode.RoleView) { v.Controller = baton(2_000_001, 9, "a") }, claim},
		"an earlier session of another name is, too":    {us, func(v *znode.RoleView) { v.Controller = baton(2_000_001, 9, "b") }, claim},
		"another process with our id is not replaced":   {active, func(v *znode.RoleView) { v.Controller = baton(2_000_001, 10, "a") }, wait},
		"a broker with our id is not replaced":          {barred, func(v *znode.RoleView) { v.Controller.BrokerID = 2_000_001 }, refuse},
		"a persistent znode is not replaced":            {active, func(v *znode.RoleView) { v.Controller.Owner = 0 }, refuse},
		"an observer does not claim":                    {watching, func(v *znode.RoleView) { v.Controller = nil }, wait},
		"an observer takes no handover": {watching, func(v *znode.RoleView) {
			v.Controller, v.Handover = baton(2_000_002, 12, "b"), &znode.Handover{From: 2_000_002, To: 2_000_001, Consent: 5}
		}, wait},
		"an observer claims after a takeover":   {taken, func(v *znode.RoleView) { v.Controller = nil }, claim},
		"an observer then takes the role back":  {taken, nil, takeBack},
		"a hold stops even an active one":       {active, func(v *znode.RoleView) { v.Hold = &znode.Hold{When: time.Now()} }, wait},
		"a takeover deletes the hold":           {forced, func(v *znode.RoleView) { v.Hold = &znode.Hold{Who: "x"} }, claim},
		"the deleted hold may still be visible": {over, func(v *znode.RoleView) { ours(v); v.Hold = &znode.Hold{Who: "x"} }, keep},
		"a new hold ends the term":              {over, func(v *znode.RoleView) { ours(v); v.Hold = &znode.Hold{Who: "y"} }, release},
		"a hold prevents a claim":               {us, func(v *znode.RoleView) { v.Controller, v.Hold = nil, &znode.Hold{} }, wait},
		"an unreadable epoch refuses":           {active, func(v *znode.RoleView) { v.Bad["/controller_epoch"] = "x" }, refuse},
		"under a hold, an obstacle is no alarm": {barred, func(v *znode.RoleView) { v.Hold = &znode.Hold{} }, wait},
		"overwritten, it is still ours": {holding, func(v *znode.RoleView) {
			v.Epoch, v.EpochVersion, v.Bad["/controller"] = 6, 6, "x"
			v.Controller = &znode.Registration{BrokerID: -1, KRaftEpoch: -1, Owner: 11}
		}, keep},
		"overwritten, another one is not ours": {holding, func(v *znode.RoleView) {
			v.Epoch, v.EpochVersion, v.Bad["/controller"] = 6, 6, "x"
			v.Controller = &znode.Registration{BrokerID: -1, KRaftEpoch: -1, Owner: 12}
		}, resign},
		"a KRaft controller refuses":  {active, func(v *znode.RoleView) { v.Controller.KRaftEpoch = 3 }, refuse},
		"an active migration refuses": {us, func(v *znode.RoleView) { v.Controller, v.Migration = nil, "x" }, refuse},
		"protected znodes refuse":     {forced, func(v *znode.RoleView) { v.Controller, v.Protection = nil, "x" }, refuse},
		"protected znodes end a term": {holding, func(v *znode.RoleView) { ours(v); v.Protection = "x" }, release},
		"a handover to us is taken": {us, func(v *znode.RoleView) {
			v.Controller, v.Handover = baton(2_000_002, 12, "b"), &znode.Handover{From: 2_000_002, To: 2_000_001, Consent: 5}
		}, claim},
		"a handover without consent is not": {us, func(v *znode.RoleView) {
			v.Controller, v.Handover = baton(2_000_002, 12, "b"), &znode.Handover{From: 2_000_002, To: 2_000_001}
		}, wait},
		"a consent of an older epoch is not": {us, func(v *znode.RoleView) {
			v.Controller, v.Handover = baton(2_000_002, 12, "b"), &znode.Handover{From: 2_000_002, To: 2_000_001, Consent: 4}
		}, wait},
		"a handover to another Baton has priority": {us, func(v *znode.RoleView) {
			v.Controller, v.Handover = nil, &znode.Handover{From: 2_000_003, To: 2_000_002, Consent: 5}
		}, wait},
		"a handover to an offline Baton is ignored": {us, func(v *znode.RoleView) {
			v.Controller, v.Handover, v.Members = nil, &znode.Handover{From: 2_000_003, To: 2_000_002, Consent: 5}, nil
		}, claim},
		"a znode of our own session without a term is claimed over": {active, ours, claim},
		"nor does it stay when claiming would be unsafe":            {active, func(v *znode.RoleView) { ours(v); v.Migration = "x" }, release},
		"nor does it stay under a hold": {active, func(v *znode.RoleView) { ours(v); v.Hold = &znode.Hold{} },
			release},
		"the holder obeys a hold": {holding, func(v *znode.RoleView) { ours(v); v.Hold = &znode.Hold{} },
			release},
		"an invalid hold does not end the term": {holding, func(v *znode.RoleView) {
			ours(v)
			v.Hold, v.Bad["/baton/hold"] = &znode.Hold{}, "x"
		}, keep},
		"the holder keeps":                                {holding, ours, keep},
		"settings of brokers end the term":                {barredHolder, ours, release},
		"the holder may see the epoch that it is raising": {raising, func(v *znode.RoleView) { ours(v); v.Epoch, v.EpochVersion = 500, 7 }, keep},
		"the holder resigns when another one is claimed":  {raising, func(v *znode.RoleView) { ours(v); v.Epoch, v.EpochVersion = 7, 7 }, resign},
		"the holder ignores a view older than its own":    {holding, nil, keep},
		"it resigns when the znode was deleted":           {holding, func(v *znode.RoleView) { ours(v); v.Controller = nil }, resign},
		"it resigns when another one has claimed": {holding,
			func(v *znode.RoleView) { ours(v); v.Controller = baton(2_000_002, 12, "b") }, resign},
		"the holder resigns when the epoch moved": {holding, func(v *znode.RoleView) { ours(v); v.Epoch, v.EpochVersion = 7, 7 }, resign},
		"the holder consents to a member": {holding,
			func(v *znode.RoleView) { ours(v); v.Handover = &znode.Handover{From: 2_000_001, To: 2_000_002} }, consent},
		"it withdraws the consent to an offline Baton": {holding, func(v *znode.RoleView) {
			ours(v)
			v.Handover = &znode.Handover{From: 2_000_001, To: 2_000_009, Consent: 6}
		}, withdraw},
		"it waits for the Baton that takes over": {holding, func(v *znode.RoleView) {
			ours(v)
			v.Handover = &znode.Handover{From: 2_000_001, To: 2_000_002, Consent: 6}
		}, keep},
		"it ignores a request of an offline Baton": {holding,
			func(v *znode.RoleView) { ours(v); v.Handover = &znode.Handover{From: 2_000_001, To: 2_000_009} }, keep},
	} {
		t.Run(name, func(t *testing.T) {
			if got, why := next(view(c.change), c.own); got != c.want {
				t.Errorf("got step %d (%s), want %d", got, why, c.want)
			}
		})
	}
}

// Which Batons may claim in each phase of a migration to KRaft.
func TestPhasesOfAMigration(t *testing.T) {
	kraft := &znode.Registration{BrokerID: 3000, KRaftEpoch: 5} // persistent
	broker := &znode.Registration{BrokerID: 1, KRaftEpoch: -1, Owner: 77}
	migration := func(id, e int32, offset int64) *znode.Migration {
		return &znode.Migration{ControllerID: id, ControllerEpoch: e, MetadataEpoch: e, Offset: offset}
	}
	for _, c := range []struct {
		phase      string
		migration  *znode.Migration
		controller *znode.Registration
		flag       bool // a broker has zookeeper.metadata.migration.enable=true
		// The steps of a standby, of a Baton in mode active, and of a standby after the active controller has failed. A KRaft controller stays active.
		standby, active, failover step
	}{
		{"not started", nil, broker, false, wait, takeFromBroker, claim},
		{"empty znode", &znode.Migration{ControllerID: -1, Empty: true}, broker, false, wait, takeFromBroker, claim},
		{"provisioned", migration(-1, -1, -1), broker, false, wait, wait, claim},
		{"brokers are restarted with the flag", migration(-1, -1, -1), broker, true, refuse, refuse, refuse},
		{"the flag without a quorum", nil, broker, true, refuse, refuse, refuse},
		{"loading", migration(3000, 5, -1), kraft, true, refuse, refuse, refuse},
		{"the load has failed", migration(3000, 5, -1), broker, false, refuse, refuse, refuse},
		{"hybrid", migration(3000, 5, 334), kraft, true, refuse, refuse, refuse},
		{"dual write", migration(3000, 5, 334), kraft, false, refuse, refuse, refuse},
		{"finalized", migration(3000, 5, 334), kraft, false, refuse, refuse, refuse},
		{"rolled back, KRaft still in /controller", migration(3000, 5, 334), kraft, false, refuse, refuse, refuse},
		{"rolled back, the flag is still set", migration(3000, 5, 334), broker, true, refuse, refuse, refuse},
		{"rolled back, with leftovers", migration(3000, 5, 334), broker, false, wait, takeFromBroker, claim},
		{"rolled back and cleaned up", nil, broker, false, wait, takeFromBroker, claim},
	} {
		for who, want := range map[string]step{"standby": c.standby, "active": c.active, "failover": c.failover} {
			st := ownState{id: 2_000_001, session: 11, mode: process.Standby, seen: true}
			if who == "active" {
				st.mode = process.Active
			}
			if c.flag {
				st.whyNotLead[brokerSettings] = "broker 2"
			}
			v := view(func(v *znode.RoleView) { v.Controller, v.KRaft = c.controller, c.migration })
			if who == "failover" && c.controller != kraft {
				v.Controller = nil
			}
			v.Migration = v.ActiveMigration()
			if got, why := next(v, st); got != want {
				t.Errorf("%s, %s: step %d (%s), want %d", c.phase, who, got, why, want)
			}
		}
	}
}
