package sim

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// trace collects the events of a run in order, with the time since its start.
type trace struct {
	mu    sync.Mutex
	start time.Time
	lines []string
}

func newTrace() *trace { return &trace{start: time.Now()} }

func (t *trace) add(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, fmt.Sprintf("%9.3f ", time.Since(t.start).Seconds())+fmt.Sprintf(format, args...))
}

func (t *trace) text() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.lines, "\n") + "\n"
}

// txn adds a ZooKeeper transaction.
func (t *trace) txn(x *simzk.Txn) {
	var parts []string
	for _, c := range x.Changes {
		data := string(c.Data)
		if len(data) > 160 {
			data = data[:160] + "…"
		}
		verb := map[jute.Op]string{jute.OpCreate: "create", jute.OpDelete: "delete", jute.OpSetData: "set"}[c.Op]
		parts = append(parts, fmt.Sprintf("%s %s %s", verb, c.Path, data))
	}
	failed := ""
	if x.Failed {
		failed = " failed"
	}
	t.add("zookeeper %x by %x:%s %v %s", x.Zxid, x.Session, failed, x.Op, strings.Join(parts, "; "))
}

func errText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
