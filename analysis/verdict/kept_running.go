package verdict

import (
	"fmt"
	"slices"
	"time"

	"baton/analysis/explain"
)

// KeptRunning describes the brokers that ran before a restore of ZooKeeper, and that no Baton has seen stop since.
type KeptRunning struct {
	Since   time.Time // when a Baton has noticed the restore
	Brokers []int32   // sorted
}

// keptRunning asks for the restart of these brokers. One that is not registered has a cause of its own.
func (f *Facts) keptRunning() []Cause {
	ids := slices.DeleteFunc(slices.Clone(f.KeptRunning.Brokers), func(id int32) bool { return f.Cluster.Broker(id) == nil })
	n := len(ids)
	if n == 0 {
		return nil
	}
	restart := explain.Action{Do: fmt.Sprintf("Restart broker %d", ids[0]), Then: "it reads all ACLs and settings again"}
	if n > 1 {
		restart.Then += ". Then restart the others, one at a time"
	}
	return []Cause{{Kind: "restart-after-restore", Impact: Unnoticed, Since: f.KeptRunning.Since, restarts: true,
		Title: "ZooKeeper was restored, and " + someBrokers(ids) + verb(n, " has", " have") + " to restart",
		Details: []string{
			"A broker that has kept running ignores as many changes of ACLs, settings, quotas and passwords as ZooKeeper has lost. " +
				"So an ACL that you revoke now can stay in force.",
			"No Baton has seen " + verb(n, "this broker", "these brokers") + " stop. Baton cannot tell a restart from a lost session " +
				"if no Baton was running at the time. If each one has restarted since the restore, delete /baton/kept-running " +
				"with zookeeper-shell."},
		Steps: []explain.Action{stopping(ids[0], restart)}}}
}
