package stories

import (
	"errors"
	"fmt"
	"hash/adler32"
	"os"
	"path/filepath"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// Three real brokers on the embedded ZooKeeper cannot tell it from a real one: their own controller leads them over
// the death of a broker, a Baton takes the role under load, leads them over another death, and hands the role back.
func TestBrokersOnZkserver(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // it tests the embedded ZooKeeper
	s := begin(t, kafka.Options{ExternalZooKeeper: embeddedZooKeeper(t)}, "orders")
	own := s.embedded()
	s.killed(own) // the controller itself: another broker becomes it
	s.isBack(own)
	t.Logf("their own controller was broker %d, is %d", own, s.embedded())

	b := s.takesOver(nil)
	taken := time.Now()
	s.more(100)
	s.prompt(s.killed(own%3 + 1)) // which leads something, other than the one that has been away
	s.isBack(own%3 + 1)
	led := time.Now()
	contains(t, s.cli(b, 0, "handback", "--yes", "--reason", "test"), "claimed")
	s.embedded()
	s.more(100)
	h := s.finish()
	// Kafka's controller shows partitions without a leader when it begins; Baton's do not.
	for tp, changes := range h.Leaderless(s.topics...) {
		for _, c := range changes {
			if c.Time.After(taken) && c.Time.Before(led) {
				t.Errorf("%v had no leader: %v", tp, c)
			}
		}
	}
}

// embeddedZooKeeper serves on a loopback port for the length of the test, and records what changes.
func embeddedZooKeeper(t *testing.T) *kafka.External {
	t.Helper()
	dir := t.TempDir()
	log, err := newTxnLog(dir)
	must(t, err)
	t.Cleanup(func() { // after the server has ended
		if err := errors.Join(log.err, log.f.Close()); err != nil {
			t.Errorf("recording the history: %v", err)
		}
	})
	_, addr, err := kafka.EmbeddedZooKeeper(t, simzk.Options{TickTime: 500 * time.Millisecond, MaxSession: time.Minute, OnTxn: log.append})
	must(t, err)
	return &kafka.External{Port: addr.Port, DataDir: dir}
}

// txnLog records transactions as ZooKeeper's transaction log does, so that package history reads them like a real
// one's.
type txnLog struct {
	f   *os.File
	err error
}

func newTxnLog(dir string) (*txnLog, error) {
	dir = filepath.Join(dir, "version-2")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.Create(filepath.Join(dir, "log.1"))
	if err != nil {
		return nil, err
	}
	_, err = f.Write(jute.AppendLong(jute.AppendInt([]byte("ZKLG"), 2), 0))
	return &txnLog{f: f}, err
}

func (l *txnLog) append(x *simzk.Txn) {
	if x.Failed || l.err != nil {
		return
	}
	head := func(op jute.Op) []byte {
		b := jute.AppendInt(jute.AppendLong(nil, x.Session), 0)
		return jute.AppendInt(jute.AppendLong(jute.AppendLong(b, x.Zxid), x.Time), int32(op))
	}
	var b []byte
	if x.Op == jute.OpCloseSession {
		b = head(x.Op) // history works out the deletions
	} else {
		var body []byte
		n := int32(0)
		for i := range x.Changes {
			if c := l.change(&x.Changes[i]); c != nil {
				body = jute.AppendBuffer(jute.AppendInt(body, int32(x.Changes[i].Op)), c)
				n++
			}
		}
		b = append(jute.AppendInt(head(jute.OpMulti), n), body...)
	}
	record := jute.AppendBuffer(jute.AppendLong(nil, int64(adler32.Checksum(b))), b)
	if _, err := l.f.Write(append(record, 'B')); err != nil {
		l.err = fmt.Errorf("zxid %#x: %w", x.Zxid, err)
	}
}

func (l *txnLog) change(c *simzk.Change) []byte {
	switch c.Op {
	case jute.OpCreate:
		b := jute.AppendACLs(jute.AppendBuffer(jute.AppendString(nil, c.Path), c.Data), c.ACL)
		return jute.AppendInt(jute.AppendBool(b, c.Owner > 0), 0)
	case jute.OpDelete:
		return jute.AppendString(nil, c.Path)
	case jute.OpSetData:
		return jute.AppendInt(jute.AppendBuffer(jute.AppendString(nil, c.Path), c.Data), c.Version)
	}
	return nil // permissions are not history's business
}
