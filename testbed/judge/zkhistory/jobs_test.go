package zkhistory

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

const batonSession, toolSession = 7, 8

// jobStory writes the transactions of a job that moves a-0 from brokers 1 and 2 to brokers 3 and 2.
type jobStory struct {
	*History
	zxid int64
}

func set(path, format string, args ...any) simzk.Change {
	return simzk.Change{Op: jute.OpSetData, Path: path, Data: fmt.Appendf(nil, format, args...)}
}

func (s *jobStory) write(session int64, changes ...simzk.Change) {
	s.zxid++
	s.Apply(&simzk.Txn{Zxid: s.zxid, Session: session, Op: jute.OpMulti, Changes: changes})
}

func (s *jobStory) head(state string) {
	s.write(batonSession, set("/baton/job", `{"version":1,"data":{"id":"j","steps":1,"rate":100,"state":%q}}`, state))
}

func (s *jobStory) assign(op jute.Op, replicas, adding, removing string) {
	c := set("/brokers/topics/a", `{"partitions":{"0":[%s]},"adding_replicas":{"0":[%s]},"removing_replicas":{"0":[%s]}}`,
		replicas, adding, removing)
	c.Op = op
	s.write(batonSession, c)
}

func (s *jobStory) isr(members string) {
	s.write(batonSession, set("/brokers/topics/a/partitions/0/state", `{"leader":%s,"leader_epoch":%d,"isr":[%s]}`,
		members[:1], s.zxid, members))
}

func (s *jobStory) configure(session int64, entity, key, value string) {
	config := ""
	if value != "" {
		config = fmt.Sprintf("%q:%q", key, value)
	}
	s.write(session, set("/config/"+entity, `{"config":{%s}}`, config),
		set("/config/changes/config_change_1", `{"entity_path":%q}`, entity))
}

func (s *jobStory) list(entries string) { s.configure(batonSession, "topics/a", replicasKey, entries) }
func (s *jobStory) rate(rate string)    { s.configure(batonSession, "brokers/3", rateKey, rate) }
func (s *jobStory) start()              { s.assign(jute.OpSetData, "3,2,1", "3", "1") }
func (s *jobStory) end()                { s.isr("2,3"); s.assign(jute.OpSetData, "3,2", "", "") }

// The stages of the story. Each includes those before it.
func (s *jobStory) approved() {
	s.assign(jute.OpCreate, "1,2", "", "")
	s.isr("1,2")
	s.write(batonSession, simzk.Change{Op: jute.OpCreate, Path: "/baton/members/9", Owner: batonSession})
	s.configure(toolSession, "topics/a", replicasKey, "0:2")
	s.write(batonSession, set("/baton/jobs/j/0000", `{"steps":[{"topic":"a","created":1,"before":[1,2],"after":[3,2],"size":10000000}]}`))
	s.head("running")
}
func (s *jobStory) throttled() {
	s.approved()
	s.list("0:2,0:3")
	s.rate("100")
	time.Sleep(time.Second)
}
func (s *jobStory) copied() { s.throttled(); s.start(); s.isr("1,2,3") }
func (s *jobStory) done()   { s.copied(); s.list("0:2"); time.Sleep(2 * time.Second); s.end() }
func (s *jobStory) ended()  { s.done(); s.rate(""); s.head("ended") }

// inheritedWithSpare has a repair that takes over a step of a-0 to brokers 3 and 2, and ends its copy with broker 1 as a spare.
func (s *jobStory) inheritedWithSpare(before, removing string) {
	s.assign(jute.OpCreate, before, "", "")
	s.isr("1,2")
	s.write(batonSession, simzk.Change{Op: jute.OpCreate, Path: "/baton/members/9", Owner: batonSession})
	s.write(batonSession, set("/baton/jobs/j/0000", `{"steps":[{"topic":"a","created":1,"before":[%s],"after":[3,2]}]}`, before))
	s.head("running")
	s.assign(jute.OpSetData, "3,2,"+removing, "3", removing)
	s.isr("1,3")
	s.write(batonSession, set("/baton/job", `{"data":{"id":"k","state":"running","inherited":{"changes":[{"topic":"a"}]}}}`))
	s.assign(jute.OpSetData, "3,2,1", "", "1")
}
func (s *jobStory) lowering()  { s.inheritedWithSpare("1,2,4", "1,4") }
func (s *jobStory) keepSpare() { s.assign(jute.OpSetData, "3,2,1", "", "") }

func TestRulesOfJobs(t *testing.T) {
	for name, c := range map[string]struct {
		story func(s *jobStory)
		want  string
	}{
		"a job by the rules": {(*jobStory).ended, ""},
		"the time limit":     {func(s *jobStory) { s.copied(); time.Sleep(10 * time.Second); s.end() }, ""},
		"an election":        {func(s *jobStory) { s.copied(); s.ElectionsAreDue(); s.end() }, ""},
		"a step taken back":  {func(s *jobStory) { s.throttled(); s.start(); s.assign(jute.OpSetData, "1,2", "", "") }, ""},
		"another tool's reassignment": {func(s *jobStory) {
			s.approved()
			s.OtherToolReassigns(partition.ID{Topic: "a"}, []int32{1, 4})
			s.assign(jute.OpSetData, "1,4,2", "4", "2")
		}, ""},
		"a needed replica leaves after another tool's reassignment": {func(s *jobStory) {
			s.approved()
			s.OtherToolReassigns(partition.ID{Topic: "a"}, []int32{3, 2})
			s.start()
			s.isr("1,3")
			time.Sleep(decisionAge)
			s.assign(jute.OpSetData, "3,2", "", "")
		}, "only 1 of 2 stay"},
		"a head without steps": {func(s *jobStory) { s.head("running") }, "0 of its 1 steps"},
		"deleted steps": {func(s *jobStory) {
			s.approved()
			s.write(batonSession, simzk.Change{Op: jute.OpDelete, Path: "/baton/jobs/j/0000"})
		}, "the job's head names it"},
		"two jobs": {func(s *jobStory) {
			s.approved()
			s.write(batonSession, set("/baton/job", `{"data":{"id":"k","state":"running"}}`))
		}, "has replaced job j"},
		"resumed after the end": {func(s *jobStory) { s.ended(); s.head("running") }, "running after its end"},
		"other replicas":        {func(s *jobStory) { s.throttled(); s.assign(jute.OpSetData, "4,2,1", "4", "1") }, "names another broker"},
		"the order is lost": {
			func(s *jobStory) { s.throttled(); s.start(); s.assign(jute.OpSetData, "2,1", "", "") }, "loses the order"},
		"a finished step again": {func(s *jobStory) { s.done(); s.assign(jute.OpSetData, "1,2,3", "1", "3") }, "not those before its step"},
		"a recreated topic": {
			func(s *jobStory) { s.throttled(); s.assign(jute.OpCreate, "1,2", "", ""); s.start() }, "has a step for it"},
		"an inherited removal is taken back": {func(s *jobStory) { s.lowering(); s.keepSpare() }, ""},
		"an inherited removal drops a needed replica": {
			func(s *jobStory) { s.lowering(); time.Sleep(decisionAge); s.assign(jute.OpSetData, "3,2", "", "") }, "only 1 of 2 stay"},
		"a copy after an inherited removal": {
			func(s *jobStory) { s.lowering(); s.assign(jute.OpSetData, "3,2,4,1", "4", "1") }, "has a step for it"},
		"a removal that the next job has not inherited": {func(s *jobStory) {
			s.lowering()
			s.write(batonSession, set("/baton/job", `{"data":{"id":"l","state":"running","inherited":{}}}`))
			s.keepSpare()
		}, "has a step for it"},
		"an inherited spare becomes a surplus": {
			func(s *jobStory) { s.inheritedWithSpare("1,2", "1"); s.keepSpare() }, "has a step for it"},
		"a start in a pause": {func(s *jobStory) { s.throttled(); s.head("paused"); time.Sleep(time.Minute); s.start() }, "is paused"},
		"a way back that deletes a needed copy": {
			func(s *jobStory) {
				s.copied()
				s.isr("3,2")
				time.Sleep(decisionAge)
				s.assign(jute.OpSetData, "1,2", "", "")
			}, "only 1 of 2 stay"},
		"a step that ends with what it has": {func(s *jobStory) {
			s.copied()
			s.isr("1,3")
			time.Sleep(10 * time.Second)
			s.assign(jute.OpSetData, "3,2", "", "")
		}, "removes an in-sync replica"},
		"a surplus":              {func(s *jobStory) { s.copied(); s.isr("1,3"); s.assign(jute.OpSetData, "3,2,1", "", "") }, "surplus"},
		"an end before the step": {func(s *jobStory) { s.copied(); s.list("0:2"); s.rate(""); s.head("ended") }, "while its step"},
		"no notification": {func(s *jobStory) {
			s.approved()
			s.write(batonSession, set("/config/brokers/3", `{"config":{%q:"100"}}`, rateKey))
		}, "without a notification"},
		"an old replica is listed": {func(s *jobStory) { s.approved(); s.list("0:2,0:1") }, "what no job needs"},
		"a rate on a sender": {
			func(s *jobStory) { s.approved(); s.configure(batonSession, "brokers/1", rateKey, "1") }, "no job needs"},
		"a higher rate":                {func(s *jobStory) { s.approved(); s.rate("101") }, "what no job needs"},
		"a throttle after the end":     {func(s *jobStory) { s.ended(); s.rate("100") }, "what no job needs"},
		"another tool's entry is lost": {func(s *jobStory) { s.approved(); s.list("0:3") }, "a setting of another tool"},
		"a start without a rate":       {func(s *jobStory) { s.throttled(); s.rate(""); s.start() }, "can have its throttle"},
		"a start with the throttle": {
			func(s *jobStory) { s.approved(); s.list("0:2,0:3"); s.rate("1"); s.start() }, "can have its throttle"},
		"an end while listed":     {func(s *jobStory) { s.copied(); s.end() }, "can still be throttled"},
		"an end with the removal": {func(s *jobStory) { s.copied(); s.list("0:2"); s.end() }, "can still be throttled"},
		"a rate is left":          {func(s *jobStory) { s.done(); s.head("ended") }, "left these throttles: [brokers/3"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &jobStory{History: New()}
				s.LeadersWriteISR() // there is no controller
				s.CheckJobs()
				c.story(s)
				if got := strings.Join(s.Violations(), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
					t.Errorf("violations: %q, want %q", got, c.want)
				}
			})
		})
	}
}
