package standby

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

func topicText(replicas ...string) string {
	var parts []string
	for n, r := range replicas {
		parts = append(parts, fmt.Sprintf(`"%d":[%s]`, n, r))
	}
	return `{"version":2,"partitions":{` + strings.Join(parts, ",") + `},"adding_replicas":{},"removing_replicas":{}}`
}

// An answer with a zxid before the claim does not verify the cache.
func TestImageOfAServerThatStaysBehind(t *testing.T) {
	p := &verification{zxid: 10, done: make(chan error, 1)}
	f := &standbyCache{img: newImage(), verification: p}
	for range client.SyncTries {
		p.sync = false
		f.synced(9)
		if p.synced {
			t.Fatal("proven by an older state")
		}
	}
	if err := <-p.done; !errors.Is(err, client.ErrLags) || f.verification != nil {
		t.Errorf("%v, still waiting: %v", err, f.verification != nil)
	}
	f.verification = &verification{zxid: 10}
	if f.synced(10); !f.verification.synced {
		t.Error("the claim's own zxid is enough")
	}
}

// model is a server that reports changes before it answers with them, and the connection to its client.
type model struct {
	rng   *rand.Rand
	zxid  int64
	nodes map[string]jute.Znode
	back  []func(*image) // frames on their way to the client
	asked [][]partition.ID
	deaf  bool     // there is no watch
	told  []string // the znodes that were written, with or without one
}

func (m *model) write() {
	m.zxid++
	topic := "t" + strconv.Itoa(m.rng.IntN(3))
	id := partition.ID{Topic: topic, Number: int32(m.rng.IntN(3))}
	path, below := znode.TopicPath(topic), false
	data := topicText(slices.Repeat([]string{"1,2"}, 1+m.rng.IntN(3))...)
	if m.rng.IntN(3) > 0 {
		path, data, below = znode.StatePath(id), stateText(int(m.zxid)), true
	}
	old, there := m.nodes[path]
	_, parent := m.nodes[znode.TopicPath(topic)]
	switch {
	case below && !parent:
		return
	case there && m.rng.IntN(4) == 0:
		for p := range m.nodes {
			if p == path || strings.HasPrefix(p, path+"/") {
				delete(m.nodes, p)
				m.tell(p)
			}
		}
		return
	case !there:
		old = jute.Znode{Exists: true, Stat: jute.Stat{Czxid: m.zxid}}
	}
	old.Data, old.Stat.Mzxid = []byte(data), m.zxid
	m.nodes[path] = old
	m.tell(path)
}

func (m *model) tell(path string) {
	if m.told = append(m.told, path); !m.deaf {
		m.back = append(m.back, func(img *image) { img.event(path) })
	}
}

func (m *model) topics() (names []string) {
	for p := range m.nodes {
		if name, _ := strings.CutPrefix(p, znode.PathTopics+"/"); !strings.Contains(name, "/") {
			names = append(names, name)
		}
	}
	return names
}

func (m *model) answer() {
	if len(m.asked) == 0 {
		return
	}
	ids := m.asked[0]
	m.asked = m.asked[1:]
	for _, id := range ids {
		n := m.nodes[imagePath(id)]
		m.back = append(m.back, func(img *image) { img.merge(id, n) })
	}
}

func (m *model) hear(img *image) {
	if len(m.back) > 0 {
		m.back[0](img)
		m.back = m.back[1:]
	}
}

func (m *model) ask(img *image) {
	if ids, _ := img.take(); len(ids) > 0 {
		m.asked = append(m.asked, ids)
	}
}

// A verified cache equals the server's data in any order of events, requests and answers.
func TestImageIsExact(t *testing.T) {
	for seed := range uint64(3000) {
		m := &model{rng: rand.New(rand.NewPCG(seed, 1)), nodes: map[string]jute.Znode{}}
		img := newImage()
		m.zxid = 1
		for range m.rng.IntN(20) {
			m.write()
		}
		m.back = nil // before the watch
		names := m.topics()
		m.back = append(m.back, func(img *image) { img.list(names) })
		for range m.rng.IntN(120) {
			switch m.rng.IntN(4) {
			case 0:
				m.write()
			case 1:
				m.answer()
			case 2:
				m.hear(img)
			case 3:
				m.ask(img)
			}
		}
		// The answer to a sync, and then no change any more.
		verifying := false
		for len(m.asked) > 0 {
			m.answer()
		}
		m.back = append(m.back, func(img *image) { img.setGoal(); verifying = true })
		for steps := 0; !verifying || !img.goalReached(); steps++ {
			if steps > 10_000 {
				t.Fatalf("seed %d: never proven", seed)
			}
			switch m.rng.IntN(3) {
			case 0:
				m.answer()
			case 1:
				m.hear(img)
			case 2:
				m.ask(img)
			}
		}
		m.compare(t, img, seed)
	}
}

func (m *model) compare(t *testing.T, img *image, seed uint64) {
	t.Helper()
	reads := img.Reads()
	topics := 0
	for p, n := range m.nodes {
		if name := strings.TrimPrefix(p, znode.PathTopics+"/"); !strings.Contains(name, "/") {
			topics++
			if at := img.topics[name]; at == nil || at.read.Zxid != n.Stat.Mzxid || at.read.Created != n.Stat.Czxid {
				t.Fatalf("seed %d: %s is %+v", seed, p, at)
			}
		}
	}
	if topics != len(reads) {
		t.Fatalf("seed %d: %d topics, %d in the image", seed, topics, len(reads))
	}
	partitions := 0
	for _, r := range reads {
		for _, p := range r.Partitions {
			partitions++
			id := partition.ID{Topic: r.Name, Number: p.Number}
			n := m.nodes[znode.StatePath(id)]
			s := img.ReadStates([]partition.ID{id}, time.Now())[0]
			if s.Exists != n.Exists || s.Zxid != n.Stat.Mzxid || n.Exists && int64(s.State.LeaderEpoch) != n.Stat.Mzxid {
				t.Fatalf("seed %d: %v is %+v, there is %+v", seed, id, s, n.Stat)
			}
		}
	}
	if partitions != img.partitions {
		t.Fatalf("seed %d: %d partitions counted, %d there", seed, img.partitions, partitions)
	}
}

// Changes of znodes that may not be read are not reported, so a verification reads them again.
func TestRefusedZnodesAreReadForTheVerification(t *testing.T) {
	img := newImage()
	img.list([]string{"a"})
	ids, _ := img.take()
	img.merge(ids[0], jute.Znode{Exists: true, Refused: zk.ErrNoAuth})
	if !img.complete || img.topics["a"].read.Bad == "" {
		t.Fatalf("%+v", img.topics["a"])
	}
	if img.setGoal(); img.goalReached() {
		t.Fatal("the goal is reached without reading the refused znode")
	}
	ids, _ = img.take()
	img.merge(ids[0], jute.Znode{Exists: true, Data: []byte(topicText("1")), Stat: jute.Stat{Czxid: 1, Mzxid: 1}})
	if img.goalReached() {
		t.Fatal("the topic's state was not read")
	}
	ids, _ = img.take()
	if img.merge(ids[0], jute.Znode{}); !img.goalReached() || img.partitions != 1 {
		t.Errorf("%+v", img)
	}
}

// These tests have replies that a real ZooKeeper sends under load, in an ensemble or with other settings.

// A list of the write log that was throttled is not an empty one.
func TestThrottledRequestEndsTheImage(t *testing.T) {
	f := &standbyCache{img: newImage()}
	if err := f.answer(request{op: jute.OpGetChildren2}, jute.ReplyHeader{Err: jute.Throttled}, jute.NewDecoder(nil)); err == nil {
		t.Error("the image continues")
	}
}

func stateText(i int) string {
	return `{"controller_epoch":7,"leader":1,"version":1,"leader_epoch":` + strconv.Itoa(i) + `,"isr":[1,2]}`
}
