package zkhistory

import (
	"testing"
	"testing/synctest"
	"time"

	"baton/zkstore/jute"
)

// All brokers lose their sessions and register again. Much later, the controller writes the state without a leader, with the same ISR, and then
// elects broker 3 from outside the ISR, because it has more records. That is allowed only if no in-sync replica stayed online.
func TestLeaderFromOutsideTheISR(t *testing.T) {
	for name, stayed := range map[string]bool{"all in-sync replicas have registered again": false, "broker 2 stayed online": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := New()
				h.LeadersWriteISR() // there is no controller
				apply := applier(h)
				state := func(op jute.Op, leader, epoch int, isr string) {
					apply(op, "/brokers/topics/a/partitions/0/state", `{"version":1,"leader":%d,"leader_epoch":%d,"isr":%s,"controller_epoch":1}`, leader, epoch, isr)
				}
				apply(jute.OpCreate, "/brokers/topics/a", `{"version":3,"partitions":{"0":[1,2,3]}}`)
				apply(jute.OpCreate, "/brokers/ids/1", "{}")
				apply(jute.OpCreate, "/brokers/ids/2", "{}")
				time.Sleep(time.Minute)
				state(jute.OpCreate, 1, 0, "[1,2]")
				time.Sleep(time.Minute)
				for _, path := range []string{"/brokers/ids/1", "/brokers/ids/2"} {
					if path == "/brokers/ids/2" && stayed {
						continue
					}
					apply(jute.OpDelete, path, "")
					apply(jute.OpCreate, path, "{}")
				}
				time.Sleep(time.Minute)
				state(jute.OpSetData, NoLeader, 1, "[1,2]")
				state(jute.OpSetData, NoLeader, 2, "[1,2]")
				state(jute.OpSetData, 3, 3, "[3]")
				if got := h.Violations(); len(got) > 0 != stayed {
					t.Errorf("violations: %q", got)
				}
			})
		})
	}
}
