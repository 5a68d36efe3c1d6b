package scenario

import (
	"fmt"
	"strings"

	"baton/controller/api"
	"baton/internal/phrase"
)

func forgetPlan(w *World) {
	var refused string
	if w.plan, refused = w.M.PlanToForget(w.ids()[0]); refused != "" {
		w.printf("refused: %s", refused)
		return
	}
	p := w.plan
	w.printf("known %t, forgotten %t, %d replicas, deletions %v, reassignments %v", p.Known, p.Forgotten, p.Replicas, p.Deletions, p.Targets)
	for _, s := range p.Stakes {
		w.printf("%v in epoch %d: %v, lacks %d, online %v, waits for %v", s.Partition, s.LeaderEpoch, s.Risk, s.Lacks, s.Online, s.WaitsFor)
	}
}

func showForgotten(b api.SaveForgotten) string {
	if b.Done() {
		return fmt.Sprintf("forgotten-%d: deleted", b.ID)
	}
	logs := phrase.Each(b.Logs, func(l api.HostedLog) string {
		if l.MayBeReplaced {
			return l.Partition.String() + "?"
		}
		if l.MayBeOlder {
			return l.Partition.String() + " or older"
		}
		return l.Partition.String()
	})
	stakes := phrase.Each(b.Stakes, func(s api.PartitionAtRisk) string {
		return fmt.Sprintf("%v@%d %v", s.Partition, s.LeaderEpoch, s.Risk)
	})
	return fmt.Sprintf("forgotten-%d: by %d, returned %t, logs %v, stakes [%s]",
		b.ID, b.ControllerEpoch, b.Returned, logs, strings.Join(stakes, ", "))
}
