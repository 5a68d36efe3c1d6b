package plannertest

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/partition"
	"baton/testbed/planner/scenario"
)

// Outage is a way in which partition t-0, on the brokers 1, 2 and 3, is offline. Tests compare predictions with what the planner then does.
type Outage struct {
	Name         string
	claim, state string         // arguments of the scenario commands
	logs         map[int]string // of the online brokers, as the command "measured" has them
	leader       int            // at the claim; 0: none
	wasOnline    string         // brokers that are online only at the claim
	after        []string       // further commands
}

// Outages has partitions that the logs decide about, and others.
var Outages = []Outage{
	{Name: "only replicas outside the ISR are online", state: "isr=3", logs: map[int]string{1: "0..80 4", 2: "0..90 4"}},
	{Name: "the first of them is drained", state: "isr=3", logs: map[int]string{1: "0..80 4", 2: "0..90 4"}, after: []string{"drain 1"}},
	{Name: "all replicas are offline", state: "isr=1,2,3"},
	{Name: "logs are never compared", claim: "log-wait=0", state: "isr=1,2,3"},
	{Name: "the other replicas fell behind long ago", state: "isr=1", leader: 1, wasOnline: " 1@11",
		after: []string{"tick after=3600000", "brokers\nbroker 4@14"}},
	{Name: "an in-sync replica is awaited", state: "isr=1,2,3", logs: map[int]string{1: "0..90 4", 2: "0..100 4"}},
	{Name: "two in-sync replicas are awaited", state: "isr=1,2,3", logs: map[int]string{2: "0..100 4"}},
	{Name: "the online logs are equal", state: "isr=1,2,3", logs: map[int]string{1: "0..100 4", 2: "0..100 4"}},
	{Name: "the first replica is damaged", state: "isr=1,2,3", logs: map[int]string{1: "0..90 4 committed=100/4", 2: "0..100 4"}},
	{Name: "the best log is outside the ISR", state: "isr=1,3", logs: map[int]string{1: "0..90 4 committed=100/4", 2: "0..95 4"}},
	{Name: "the in-sync replica has lost its disk", state: "isr=1", logs: map[int]string{1: "0..0 -1 committed=100/4", 2: "0..90 4"}},
	{Name: "the in-sync log cannot be measured", state: "isr=1,3", logs: map[int]string{1: "silent it has failed", 2: "0..90 4"}},
}

// Offline is that partition.
var Offline = partition.ID{Topic: "t"}

// OutageWorld is a machine in an outage, with brokers that answer at once.
type OutageWorld struct {
	t    *testing.T
	w    *scenario.World
	logs map[int]string
}

// Begin returns a machine that has nothing left to do but to wait.
func (o Outage) Begin(t *testing.T) *OutageWorld {
	t.Helper()
	w := &OutageWorld{t, scenario.NewWorld(false), map[int]string{}}
	maps.Copy(w.logs, o.logs)
	w.Do(fmt.Sprintf("claim min-log-wait=60000 %s\n%s\ntopic t id=1 : 1,2,3\nstate t-0 leader=%d epoch=5 version=8 zxid=20 %s",
		o.claim, w.brokers()+o.wasOnline, cmp.Or(o.leader, -1), o.state))
	w.Do("connect")
	for _, command := range o.after {
		w.Do(command)
	}
	return w
}

func (w *OutageWorld) brokers() string {
	line := "broker 4@14"
	for _, b := range slices.Sorted(maps.Keys(w.logs)) {
		line += fmt.Sprintf(" %d@%d", b, 30+b)
	}
	return line
}

var (
	asksPlanner = regexp.MustCompile(`(?m)^(measure, .*|read the configuration of t)$`)
	askedBroker = regexp.MustCompile(`(\d)@\d+ has`)
)

// Do plays a command of the scenario files, and answers all that follows from it.
func (w *OutageWorld) Do(command string) {
	w.t.Helper()
	for next := []string{command}; len(next) > 0; next = next[1:] {
		for _, asked := range asksPlanner.FindAllString(w.w.Play(w.t, next[0])+"\n"+w.w.Play(w.t, "settle"), -1) {
			answer := "config t"
			if strings.HasPrefix(asked, "measure") {
				answer = "measured"
			}
			for _, b := range askedBroker.FindAllStringSubmatch(asked, -1) {
				answer += fmt.Sprintf("\n%s t-0 %s", b[1], w.logs[int(b[1][0]-'0')])
			}
			next = append(next, answer)
		}
	}
}

// Start starts an offline broker, which has the most records.
func (w *OutageWorld) Start(broker int32) {
	w.t.Helper()
	w.logs[int(broker)] = "0..200 4"
	w.Do("brokers\n" + w.brokers())
	w.Do(fmt.Sprint("connect ", broker))
}

// State returns the state of the partition.
func (w *OutageWorld) State() partition.State { return w.w.M.View().Image.Partition(Offline).State }

// Snapshot returns a snapshot as a command receives it.
func (w *OutageWorld) Snapshot() *snapshot.Document {
	w.t.Helper()
	mem := w.w.M.Snapshot()
	mem.Topics, _ = w.w.M.SnapshotTopics([]string{Offline.Topic}, math.MaxInt)
	w.w.M.AddForecasts(&mem.Topics[0])
	var text bytes.Buffer
	if err := snapshot.Make(mem, snapshot.Facts{}).Encode(&text); err != nil {
		w.t.Fatal(err)
	}
	d, err := snapshot.Decode(&text)
	if err != nil {
		w.t.Fatal(err)
	}
	return d
}
