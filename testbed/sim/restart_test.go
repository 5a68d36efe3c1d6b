package sim

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/simbroker"
)

const restartTopics = 20

// A broker that returns needs complete metadata in the moment in which it opens its port, because its clients wait for that, too. And its replicas
// return to the ISRs without rejected requests: each would be a line in the log of a leader.
func TestRestarts(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for i := range int32(restartTopics) {
			c.topic(fmt.Sprintf("%c", 'a'+i), 1, 1+i%3, 1+(i+1)%3, 1+(i+2)%3)
		}
	}, false, func(c *cluster) {
		var rejected atomic.Int64
		c.notes = func(_ int32, n api.Note) {
			if n.Kind == api.NoteRefused {
				rejected.Add(1)
				t.Log(n.Text)
			}
		}
		baton := c.start()
		if !c.within(10*time.Second, c.inSync) {
			t.Fatal("the replicas are not in sync")
		}
		for i := range 12 {
			port := time.Duration(i%3) * time.Second // how long after its registration the broker opens its port
			c.restart(baton, i%2 == 1, port)
			if !c.within(time.Minute, c.inSync) {
				t.Fatalf("restart %d: the replicas are not in sync", i)
			}
		}
		if n := rejected.Load(); n > 0 {
			t.Errorf("%d rejected ISR changes", n)
		}
	})
}

// restart restarts broker 3, and waits until it has metadata.
func (c *cluster) restart(baton *process, crash bool, port time.Duration) {
	b := c.brokers[3]
	if crash {
		c.must(b.Crash(simbroker.CrashOptions{}))
	} else if clean, err := b.Stop(context.Background()); !clean {
		c.t.Fatal("no controlled shutdown: ", err)
	}
	c.net.Cut(baton.host, brokerHost(3))
	time.Sleep(time.Second) // until the new process has read its logs
	c.must(b.Start(context.Background()))
	time.Sleep(port)
	c.net.Heal(baton.host, brokerHost(3))
	opened := time.Now()
	for {
		k, _ := b.Knowledge()
		if waited := time.Since(opened); k.Controller == firstBaton {
			if waited > 100*time.Millisecond || len(k.Cache) != restartTopics || len(k.Live) != 4 {
				c.t.Errorf("%v after it had opened its port, the broker knew %d partitions and the brokers %v", waited, len(k.Cache), k.Live)
			}
			return
		} else if waited > 10*time.Second {
			c.t.Fatal("the broker has no metadata")
		}
		time.Sleep(time.Millisecond)
	}
}

// inSync reports whether all leaders have three replicas in sync.
func (c *cluster) inSync() bool {
	led := 0
	for _, b := range c.brokers {
		k, _ := b.Knowledge()
		for i := range restartTopics {
			if r := k.Replicas[partition.ID{Topic: fmt.Sprintf("%c", 'a'+i)}]; r.Role == "leads" && len(r.ISR) == 3 {
				led++
			}
		}
	}
	return led == restartTopics
}
