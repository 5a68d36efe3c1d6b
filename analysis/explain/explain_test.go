package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/partition"
)

var at = time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)

// document of topic t with one partition on 1, 2, 3, led by 1, all in sync; brokers 1 to 4 live, min.insync.replicas 2.
func document() *snapshot.Document {
	d := &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version, Taken: at.Add(time.Hour),
		Controller: snapshot.Controller{ID: 2000001, Name: "one", Epoch: 5, Since: at}, Static: snapshot.Static{MinISR: 1, DeleteTopics: true},
		Topics: []snapshot.Topic{{Name: "t", MinISR: snapshot.Setting[int32]{Value: 2, From: snapshot.FromTopic}, Unclean: snapshot.Setting[bool]{From: snapshot.FromStatic},
			Partitions: []snapshot.Partition{{Replicas: []int32{1, 2, 3}, Leader: 1, LeaderEpoch: 3, ISR: []int32{1, 2, 3}}}}}}
	for id := range int32(4) {
		d.Brokers = append(d.Brokers, snapshot.Broker{ID: id + 1, Epoch: int64(id) + 11, Since: at.Add(time.Minute)})
	}
	return d
}

// away takes a broker out.
func away(d *snapshot.Document, id int32, since time.Time) {
	d.Brokers = slices.DeleteFunc(d.Brokers, func(b snapshot.Broker) bool { return b.ID == id })
	d.Away = append(d.Away, snapshot.Away{ID: id, Since: since})
}

// leaderless has only in-sync replica 1 away.
func leaderless(d *snapshot.Document) *snapshot.Partition {
	p := &d.Topics[0].Partitions[0]
	p.Leader, p.ISR = -1, []int32{1}
	away(d, 1, at.Add(2*time.Minute))
	return p
}

// lostDisk has only in-sync replica id, whose broker is online with an empty disk.
func lostDisk(d *snapshot.Document, id int32) *snapshot.Partition {
	p := &d.Topics[0].Partitions[0]
	p.Leader, p.ISR, p.LostRecords = -1, []int32{id}, true
	p.Rescue = &snapshot.Rescue{Comparing: true, Why: "in-sync replica 1 has lost records", Measured: []snapshot.MeasuredReplica{{Broker: id}}}
	return p
}

func TestPartition(t *testing.T) {
	const anyLog = "!elect unclean: an online replica becomes leader, and it is not known yet which one"
	for _, c := range []struct {
		name    string
		change  func(d *snapshot.Document, p *snapshot.Partition)
		summary string
		has     []string // of what else is said
		not     []string
		actions []string // "do: then", loses marked by !
	}{
		{name: "preferred", summary: "leader 1 is the preferred leader", has: []string{"2 in sync yes registered at 2024-05-06 07:09:09Z"},
			actions: []string{"if broker 1 shuts down: leader 2, ISR [2 3]", "if broker 1 fails: leader 2, ISR [2 3]"}},
		{name: "preferred could lead", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Leader = 3 },
			summary: "leader 3; the preferred leader 1 is in sync and can be elected",
			actions: []string{"elect preferred: leader 1, ISR [1 2 3]", "if broker 3 shuts down: leader 1", "if broker 3 fails: leader 1"}},
		{name: "preferred is drained", change: func(d *snapshot.Document, p *snapshot.Partition) { p.Leader, d.Drained = 2, []int32{1} },
			summary: "leader 2, because the preferred leader 1 is drained", actions: []string{"elect preferred: no change: replica 1 is on a drained broker", "if broker 2 shuts down: leader 3", "if broker 2 fails: leader 3"}},
		{name: "preferred is demoted", change: func(d *snapshot.Document, p *snapshot.Partition) { p.Leader, d.Brokers[0].Demoted = 2, true },
			summary: "leader 2, because the preferred leader 1 was stalled",
			actions: []string{"elect preferred: leader 1", "if broker 2 shuts down", "if broker 2 fails"}},
		{name: "preferred has a gap", change: func(_ *snapshot.Document, p *snapshot.Partition) {
			p.Leader, p.Gaps = 2, []partition.Gap{{Broker: 1, To: 30}}
		}, summary: "leader 2, because the preferred leader 1 lacks its oldest records",
			actions: []string{"elect preferred: no change: replica 1 is incomplete", "if broker 2 shuts down", "if broker 2 fails"}},
		{name: "preferred is behind", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Leader, p.ISR = 2, []int32{2, 3} },
			summary: "leader 2, because the preferred leader 1 is not in the ISR", has: []string{"1 catching up no"},
			actions: []string{"elect preferred: no change: replica 1 is not in the ISR", "if broker 2 shuts down: leader 3, ISR [3]; under min.insync.replicas",
				"if broker 2 fails: leader 3, ISR [3]; under min.insync.replicas", "replica 1 catches up: leader 2 adds it to the ISR"}},
		{name: "under min ISR", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.ISR = []int32{1} },
			summary: "the ISR [1] is smaller than min.insync.replicas (2), so writes with acks=all fail", actions: []string{"if broker 1 shuts down: no leader", "if broker 1 fails: no leader", "replica 2, 3 catches up"}},
		{name: "fewer replicas than min ISR", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Replicas, p.ISR = []int32{1}, []int32{1} },
			summary: "leader 1 is the preferred leader", not: []string{"acks=all"}},
		{name: "fewer replicas than min ISR, on brokers before 3.7", change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.Replicas, p.ISR, d.Static.StrictMinISR = []int32{1}, []int32{1}, true
		}, summary: "the ISR [1] is smaller than min.insync.replicas (2), so writes with acks=all fail"},
		{name: "the only one in sync is away", change: func(d *snapshot.Document, _ *snapshot.Partition) { leaderless(d) },
			summary: "offline: no replica of the ISR [1] is online; 2, 3 could lead, but with loss of records, and unclean election is off (static)",
			has:     []string{"1 away yes failed, or stopped without a controlled shutdown, at 2024-05-06 07:10:09Z", "last 1: the only member of the ISR"},
			actions: []string{"wait for broker 1: leader 1, ISR [1]; all records in its log are kept", "!if broker 1 will not return, forget it: ",
				"!elect unclean, by their logs: shows the logs of the online replicas",
				"!elect unclean: leader 2, ISR [2]; records that are only on 1 are lost"}},
		{name: "the only one in sync has an invalid registration", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d)
			d.Unreadable, d.Topics[0].Unclean.Value = []int32{1}, true
		}, summary: "the registration of 1 of the ISR [1] is invalid, so no replica is elected until it is corrected or its broker stops"},
		{name: "only unfinished copies are online", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d).UnfinishedCopies, d.Topics[0].Unclean.Value = []int32{2, 3}, true
		}, summary: "Baton's copy on 2, 3 is unfinished, so only `baton elect unclean` elects it"},
		{name: "it is forgotten, and the election waits for another", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d).Rescue, d.Forgotten = &snapshot.Rescue{Comparing: true}, []int32{1}
			away(d, 3, at)
		}, summary: "the in-sync replicas [1] are forgotten",
			actions: []string{"wait for broker 3", "!if broker 3 will not return", "!elect unclean, by their logs", anyLog}},
		{name: "it is forgotten, and the other is offline", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d).Replicas, d.Forgotten = []int32{1, 2}, []int32{1}
			away(d, 2, at)
		}, summary: "nor any other replica",
			actions: []string{"wait for broker 2 (not in the ISR): no leader; where only the forgotten broker 1"}},
		{name: "the in-sync replica has lost its disk", change: func(d *snapshot.Document, _ *snapshot.Partition) { lostDisk(d, 1) },
			summary: "offline: the in-sync replicas [1] have lost records", has: []string{"1 in sync before its restart yes"},
			actions: []string{"bring back the old disk of broker 1 and restart the broker: its log is compared with the others",
				"!elect unclean, by their logs: ", anyLog + "; records that are only on the old disk of 1 are lost"}},
		{name: "its broker is stopped", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			lostDisk(d, 1).Rescue = nil
			away(d, 1, at)
			away(d, 3, at)
		}, summary: "offline: the in-sync replicas [1] have lost records",
			actions: []string{"bring back the old disk of broker 1 and start the broker: its log is compared",
				"wait for broker 3 (not in the ISR): ",
				"!if broker 1 will not return, forget it: ", "!if broker 3 will not return, forget it: ", "!elect unclean, by their logs: ", anyLog}},
		{name: "one of two has only lost its last records", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			p := lostDisk(d, 1)
			p.ISR = []int32{1, 2}
			p.Rescue.Measured = append(p.Rescue.Measured, snapshot.MeasuredReplica{Broker: 2, End: 90})
		}, summary: "offline: the in-sync replicas [1 2] have lost records",
			actions: []string{"bring back the old disk of broker 1", "!elect unclean, by their logs: ", anyLog + "; records that are only on the old disk of 1 are lost"}},
		{name: "away since before this Baton led", change: func(d *snapshot.Document, p *snapshot.Partition) {
			leaderless(d)
			d.Away[0].Since = time.Time{}
			p.Written = at.Add(-time.Minute)
		}, summary: "offline", has: []string{"1 away yes offline since before this Baton became active (2024-05-06 07:08:09Z)", "until 2024-05-06 07:07:09"}},
		{name: "this Baton saw who led", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			p := leaderless(d)
			p.ISR, p.LastLeader = []int32{1, 4}, &snapshot.LastLeader{Broker: 4, Lost: at}
			away(d, 4, at)
		}, summary: "no replica of the ISR [1 4] is online", has: []string{"last 4: seen by this Baton"},
			actions: []string{"wait for broker 1: leader 1, ISR [1]; only the active Baton knows whether the election first waits",
				"wait for broker 4: ", "!if broker 1 will not return, forget it: ",
				"!if broker 4 will not return, forget it: ", "!elect unclean, by their logs: ", "!elect unclean: leader 2"}},
		{name: "nobody can know who led", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d).ISR = []int32{1, 4}
			away(d, 4, at)
		}, summary: "offline", has: []string{"last -1: one of the ISR, before this Baton became active"}},
		{name: "no replica online", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d)
			away(d, 2, at)
			away(d, 3, at)
			d.Away[1].InOrder = true
		}, summary: "no replica of the ISR [1] is online, nor any other replica", has: []string{"2 away no controlled shutdown at"},
			actions: []string{"wait for broker 1: leader 1", "wait for broker 2 (not in the ISR): no leader", "wait for broker 3 (not in the ISR): no leader"}},
		{name: "a suspect is the only one in sync", change: func(d *snapshot.Document, p *snapshot.Partition) { p.ISR, d.Brokers[0].Suspected = []int32{1}, true },
			summary: "leader 1 accepts no connections, so its process has probably ended; no other in-sync replica is online, so the next leader is decided when its ZooKeeper session expires",
			has:     []string{"1 suspected yes"}, actions: []string{"wait until the ZooKeeper session of broker 1 has expired: no leader"}},
		{name: "a suspect stays because of min ISR", change: func(d *snapshot.Document, p *snapshot.Partition) { p.ISR, d.Brokers[0].Suspected = []int32{1, 2}, true },
			summary: "without it, the ISR would be smaller than min.insync.replicas (2), so it stays the leader until its ZooKeeper session expires",
			actions: []string{"wait until the ZooKeeper session of broker 1 has expired: leader 2, ISR [2]"}},
		{name: "a suspect is about to be replaced", change: func(d *snapshot.Document, _ *snapshot.Partition) { d.Brokers[0].Suspected = true },
			summary: "leader 1 accepts no connections, so its process has probably ended: an election is in progress"},
		{name: "only a suspect is left in sync", change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.ISR, d.Brokers[1].Suspected = []int32{1, 2}, true
			away(d, 1, at)
		}, summary: "leader 1 is offline; the other in-sync replicas refuse connections, so the next leader is decided when one answers, or when its ZooKeeper session expires"},
		{name: "a suspect was the preferred leader", change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.Leader, p.ISR, d.Brokers[0].Suspected = 2, []int32{2, 3}, true
		}, summary: "leader 2, because the preferred leader 1 is suspected to have ended"},
		{name: "the topic allows unclean", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d)
			d.Topics[0].Unclean = snapshot.Setting[bool]{Value: true, From: snapshot.FromTopic}
		}, summary: "2, 3 could lead, with loss of records; unclean election is on (topic), and in progress"},
		{name: "a strategy is measuring", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d).Rescue = &snapshot.Rescue{Why: "3 could not be measured: no answer within 5s"}
			d.Static.Recovery, d.Topics[0].Recovery = "longest", &snapshot.Setting[string]{Value: "longest", From: snapshot.FromStatic}
		}, summary: "2, 3 could lead, with loss of records: unclean.recovery.strategy=longest (static) measures their logs and elects the one that loses the fewest records; waiting: 3 could not be measured",
			actions: []string{"wait for broker 1: leader 1", "!if broker 1 will not return, forget it: ",
				"!elect unclean, by their logs: ", "!elect unclean: leader 2"}},
		{name: "a strategy waits", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d).Rescue = &snapshot.Rescue{Until: at.Add(2 * time.Hour), Why: "waiting up to 3600 s for a member of the ISR [1]"}
			d.Static.Recovery, d.Topics[0].Recovery = "wait", &snapshot.Setting[string]{Value: "wait", From: snapshot.FromStaticTopic}
		}, summary: "unclean.recovery.strategy=wait (static, for the topic) waits for the ISR until 2024-05-06 09:08:09Z, then measures their logs"},
		{name: "a strategy would measure", change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.ISR = []int32{1}
			d.Static.Recovery, d.Topics[0].Recovery = "longest", &snapshot.Setting[string]{Value: "longest", From: snapshot.FromStatic}
		}, summary: "leader 1", actions: []string{"if broker 1 shuts down: offline until the logs of replicas 2, 3 are measured", "if broker 1 fails: offline until the logs of replicas 2, 3 are measured", "replica 2, 3 catches up"}},
		{name: "nobody knows whether unclean is allowed", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d)
			d.Topics[0].Unclean = snapshot.Setting[bool]{From: snapshot.Unknown, Unreadable: "no JSON"}
		}, summary: "unclean election is off (unknown)", has: []string{"cannot read unclean.leader.election.enable, so unclean elections are not allowed: no JSON"}},
		{name: "the leader's directory", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.FailedDirs = []int32{1} },
			summary: "leader 1 is offline: an election is in progress", has: []string{"1 log directory failed yes"}},
		{name: "the log directory of the only in-sync replica", change: func(_ *snapshot.Document, p *snapshot.Partition) {
			p.Leader, p.ISR, p.FailedDirs = -1, []int32{1}, []int32{1}
		}, summary: "offline: no replica of the ISR [1] is online", actions: []string{"repair the log directory of broker 1 and restart the broker: leader 1, ISR [1]; all records in its log are kept",
			"!elect unclean, by their logs: ", "!elect unclean: leader 2, ISR [2]; records that are only on 1 are lost"}},
		{name: "a restarted replica is compared with an offline one", change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.Leader, p.ISR, p.Lapsed = -1, []int32{1, 2}, []int32{1}
			p.Rescue = &snapshot.Rescue{Comparing: true, Why: "2 may come back with more records", Until: at.Add(2 * time.Hour)}
			away(d, 2, at)
		}, summary: "offline: all in-sync replicas [1 2] have restarted", actions: []string{"wait for broker 2: its log is compared with the others",
			"!if broker 2 will not return, forget it: ", "!elect unclean, by their logs: ", anyLog + "; records that it lacks are lost"},
			has: []string{"1 in sync before its restart yes"}},
		{name: "was elected uncleanly", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Recovering = true }, summary: "leader 1", has: []string{"still recovering"}},
		{name: "was elected uncleanly, and is offline", change: func(d *snapshot.Document, _ *snapshot.Partition) { leaderless(d).Recovering = true },
			summary: "offline", not: []string{"still recovering"}},
		{name: "shutting down", change: func(d *snapshot.Document, p *snapshot.Partition) { p.Leader, d.Brokers[0].Leaving = 2, true },
			summary: "leader 2, because the preferred leader 1 is shutting down", has: []string{"in a controlled shutdown"}},
		{name: "restarted", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Lapsed = []int32{3} }, summary: "leader 1", has: []string{"3 in sync before its restart yes"}},
		{name: "unreadable registration", change: func(d *snapshot.Document, p *snapshot.Partition) {
			d.Brokers, d.Unreadable = d.Brokers[:2], []int32{3}
		}, summary: "leader 1", has: []string{"3 registration unreadable yes"}},
		{name: "unreadable state", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Unreadable = "no JSON" },
			summary: "leader 1; no other leader will be elected: the partition's state znode is invalid", has: []string{"so no leader is elected: no JSON"}, actions: []string{}},
		{name: "to be deleted", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			leaderless(d)
			d.Topics[0].Held, d.Topics[0].Marked = "it is marked for deletion", true
		}, summary: "offline, and no leader is elected: it is marked for deletion", actions: []string{}},
		{name: "being deleted", change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.ISR = []int32{1}
			d.Topics[0].Held, d.Topics[0].Marked, d.Topics[0].Deleting = "it is being deleted", true, true
		}, summary: "no leader: it is being deleted", has: []string{"last 1: before the deletion", "1 being deleted no"}, not: []string{"in sync", "preferred", "acks=all", "1 leader"}, actions: []string{}},
		{name: "deletion waits", change: func(d *snapshot.Document, _ *snapshot.Partition) {
			d.Topics[0].Held, d.Topics[0].Marked = "it is marked for deletion", true
		}, summary: "leader 1; no other leader will be elected: it is marked for deletion", not: []string{"preferred"}, actions: []string{}},
		{name: "reassigned, torn, in doubt", change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.Adding, d.Torn, d.Doubt = []int32{3}, true, "no lease"
		}, summary: "leader 1", has: []string{"adding [3], removing []", "run the command again", "no lease"}},
		{name: "new", change: func(d *snapshot.Document, p *snapshot.Partition) {
			*p = snapshot.Partition{New: true, Replicas: []int32{1}, Leader: -1}
			away(d, 1, at)
		}, summary: "new partition, without a leader because no replica is online", actions: []string{}},
	} {
		d := document()
		if c.change != nil {
			c.change(d, &d.Topics[0].Partitions[0])
		}
		e, err := Partition(d, "t", 0)
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		if !strings.Contains(e.Summary, c.summary) {
			t.Errorf("%s: %q, want %q", c.name, e.Summary, c.summary)
		}
		text := fmt.Sprint(e.Doubts)
		for _, r := range e.Replicas {
			text += fmt.Sprintf("\n%d %s %s %s", r.Broker, r.State, map[bool]string{true: "yes", false: "no"}[r.InISR], r.Text)
		}
		if l := e.LastLeader; l != nil {
			text += fmt.Sprintf("\nlast %d: %s, until %v", l.Broker, l.How, l.Lost)
		}
		for _, x := range c.has {
			if !strings.Contains(text, x) {
				t.Errorf("%s: %q is missing in %s", c.name, x, text)
			}
		}
		for _, x := range c.not {
			if strings.Contains(e.Summary+text, x) {
				t.Errorf("%s: %q is in %s\n%s", c.name, x, e.Summary, text)
			}
		}
		if c.actions != nil && len(c.actions) != len(e.Actions) {
			t.Errorf("%s: actions %+v", c.name, e.Actions)
			continue
		}
		for i, want := range c.actions {
			want, loses := strings.CutPrefix(want, "!")
			if x := e.Actions[i]; !strings.HasPrefix(x.Do+": "+x.Then, want) || x.Loses != loses {
				t.Errorf("%s: action %+v, want %s", c.name, x, want)
			}
		}
	}
}

// The table of a topic's partitions shows the field Leader, so it has to agree with the summary.
func TestDeletedTopicHasNoLeaders(t *testing.T) {
	d := document()
	d.Topics[0].Held, d.Topics[0].Marked, d.Topics[0].Deleting = "it is being deleted", true, true
	list, err := Topic(d, "t")
	if err != nil {
		t.Fatal(err)
	}
	if e := list[0]; e.Leader != -1 || e.Served || !strings.HasPrefix(e.Summary, "no leader: ") {
		t.Errorf("leader %d, %s", e.Leader, e.Summary)
	}
}

func TestOffline(t *testing.T) {
	d := document()
	p := d.Topics[0].Partitions[0]
	none, dir := p, p
	none.Number, none.Leader, none.ISR = 1, -1, []int32{4}
	dir.Number, dir.FailedDirs = 2, []int32{1}
	d.Topics[0].Partitions = append(d.Topics[0].Partitions, none, dir)
	deleted := d.Topics[0]
	deleted.Name, deleted.Deleting = "u", true
	d.Topics = append(d.Topics, deleted)
	var got []int32
	for _, e := range Offline(d) {
		got = append(got, e.Number)
		if e.Topic != "t" || e.Summary == "" {
			t.Errorf("%+v", e)
		}
	}
	if !slices.Equal(got, []int32{1, 2}) {
		t.Errorf("partitions %v", got)
	}
}

func TestResolve(t *testing.T) {
	d := &snapshot.Document{Topics: []snapshot.Topic{{Name: "a"}, {Name: "a-1"}, {Name: "b"}, {Name: "c-"}}}
	for name, want := range map[string]string{
		"a": "a -1 ", "a-0": "a 0 ", "a-1": "a-1 -1 a-1 is a topic; for partition 1 of topic a, use --partition", "a-1-2": "a-1 2 ", "b-3": "b 3 ", "c-": "c- -1 ",
		"d": "unknown topic d", "d-1": "unknown topic d-1, and unknown topic d", "b--1": "unknown topic b--1, and unknown topic b-", "-1": "unknown topic -1",
		"b-9999999999": "unknown topic b-9999999999",
	} {
		topic, n, also, err := Resolve(d, name)
		got := fmt.Sprintf("%s %d %s", topic, n, also)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	if !slices.Equal(Candidates("a-1"), []string{"a-1", "a"}) || !slices.Equal(Candidates("a"), []string{"a"}) {
		t.Error(Candidates("a-1"), Candidates("a"))
	}
}

func TestNoSuchThing(t *testing.T) {
	d := document()
	if _, err := Partition(d, "u", 0); err == nil || !strings.Contains(err.Error(), "unknown topic u") {
		t.Error(err)
	}
	if _, err := Partition(d, "t", 1); err == nil || !strings.Contains(err.Error(), "has no partition 1; it has 1 partition") {
		t.Error(err)
	}
	if _, err := Topic(d, "u"); err == nil {
		t.Error("an unknown topic is explained")
	}
	if list, err := Topic(d, "t"); err != nil || len(list) != 1 || list[0].Leader != 1 {
		t.Errorf("%+v, %v", list, err)
	}
}
