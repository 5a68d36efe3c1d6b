package standby

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// loggingModel is a server with a controller that logs its writes, and a standby cache that pauses. It is as asynchronous as model.
type loggingModel struct {
	model
	requests  []func() // on their way to the server
	promised  bool
	verifying bool
	created   int32 // entries
	endedAt   int64 // the mzxid of their parent
}

// write is a transaction. Each state that it changes is in its entry, if a promise was given.
func (m *loggingModel) write() {
	m.told = nil
	m.model.write()
	entry, name := znode.NewEntry(0), strconv.FormatInt(m.zxid, 10)
	for _, path := range m.told {
		switch id, ok := znode.ParseTopicPath(path); {
		case !ok || id.Number == znode.TopicItself:
		case m.nodes[path].Exists && m.rng.IntN(4) > 0:
			state, _ := znode.DecodeState(m.nodes[path].Data, 0)
			entry.Add(id, &state)
		default:
			entry.Add(id, nil)
		}
	}
	if m.rng.IntN(4) == 0 {
		name, m.promised = name+znode.PromiseSuffix, true
	}
	if m.promised {
		m.nodes[znode.ChildPath(znode.PathWrites, name)] = jute.Znode{Exists: true, Data: entry.Data,
			Stat: jute.Stat{Czxid: m.zxid, Mzxid: m.zxid}}
		m.created++
		m.logEvent(znode.ChildPath(znode.PathWrites, name))
	}
}

func (m *loggingModel) logEvent(path string) {
	if !m.deaf || path == znode.PathControllerEpoch {
		m.back = append(m.back, func(img *image) { img.logEvent(path, false, !m.verifying, time.Time{}) })
	}
}

// listEntries answers in no particular order, as ZooKeeper does.
func (m *loggingModel) listEntries() {
	l := &logList{}
	for _, path := range slices.Sorted(maps.Keys(m.nodes)) {
		if name, ok := strings.CutPrefix(path, znode.PathWrites+"/"); ok {
			l.names = append(l.names, name)
		}
	}
	m.rng.Shuffle(len(l.names), func(i, j int) { l.names[i], l.names[j] = l.names[j], l.names[i] })
	l.stat = jute.Stat{Mzxid: m.endedAt + 1, NumChildren: int32(len(l.names)), Cversion: 2*m.created - int32(len(l.names))}
	m.back = append(m.back, func(img *image) { img.logListed(l, time.Time{}) })
}

// ask sends the standby cache's next request.
func (m *loggingModel) ask(img *image) {
	switch next, due, _ := img.nextWatch(m.verifying, time.Time{}.Add(time.Duration(m.rng.IntN(4)/3)*watchAgainAfter)); {
	case due && next == paused:
		m.requests = append(m.requests, m.listEntries, func() { m.deaf = true })
	case due:
		m.requests = append(m.requests, func() { m.deaf = false }, m.listEntries, func() {
			names := m.topics()
			m.back = append(m.back, func(img *image) { img.resume(m.verifying); img.list(names) })
		})
	case img.watch == paused && m.rng.IntN(4) == 0:
		m.requests = append(m.requests, m.listEntries)
	default:
		if ids, _ := img.take(); len(ids) > 0 {
			m.asked = append(m.asked, ids)
			m.requests = append(m.requests, m.answer)
		}
	}
}

// step lets the standby cache ask, the server handle a request, or the standby cache get a frame.
func (m *loggingModel) step(img *image) {
	switch m.rng.IntN(3) {
	case 0:
		m.ask(img)
	case 1:
		m.hear(img)
	case 2:
		if len(m.requests) > 0 {
			m.requests[0]()
			m.requests = m.requests[1:]
		}
	}
}

// A verified cache equals the server's data however pauses, promises, claims of others and lost entries fall between events and answers.
func TestImageIsExactAfterPauses(t *testing.T) {
	pauses := 0
	seeds := tier.Pick[uint64](500, 10_000, 10_000)
	for seed := range seeds {
		m := &loggingModel{model: model{rng: rand.New(rand.NewPCG(seed, 2)), nodes: map[string]jute.Znode{}, zxid: 1}}
		img := newImage()
		img.list(nil)
		for range m.rng.IntN(400) {
			switch n := m.rng.IntN(200); {
			case n == 0:
				m.promised = false
				m.logEvent(znode.PathControllerEpoch)
			case n == 1:
				m.promised, m.endedAt = false, m.endedAt+1
				m.logEvent(znode.PathWrites)
			case n == 2:
				delete(m.nodes, znode.ChildPath(znode.PathWrites, strconv.FormatInt(m.zxid, 10)))
			case n < 35:
				m.write()
			default:
				m.step(img)
			}
		}
		m.logEvent(znode.PathControllerEpoch) // the claim
		if m.verifying = true; img.watch != watching {
			pauses++
		}
		for img.watch == removing || img.watch == paused {
			m.ask(img)
		}
		synced := false
		m.requests = append(m.requests, func() { m.back = append(m.back, func(img *image) { img.setGoal(); synced = true }) })
		for steps := 0; !synced || !img.goalReached(); steps++ {
			if m.step(img); steps > 10_000 {
				t.Fatalf("seed %d: never verified", seed)
			}
		}
		m.compare(t, img, seed)
	}
	if pauses < int(seeds)/10 {
		t.Errorf("only %d claims during a pause", pauses)
	}
}
