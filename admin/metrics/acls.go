package metrics

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type aclMetrics struct{ current *atomic.Int64 } // Unix time in milliseconds, 0: there are none

func newACLMetrics(s *Set) aclMetrics {
	m := aclMetrics{new(atomic.Int64)}
	register(s, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "baton_acls_age_seconds",
		Help: "Time since the ACLs that Baton evaluates were last known to match ZooKeeper, in seconds. -1 if it evaluates none."}, m.age))
	return m
}

func (m aclMetrics) age() float64 { return ageOf(m.current) }

// ageOf returns the seconds since a Unix time in milliseconds, and -1 for 0.
func ageOf(since *atomic.Int64) float64 {
	at := since.Load()
	if at == 0 {
		return -1
	}
	return max(0, time.Since(time.UnixMilli(at)).Seconds())
}

// ACLsCurrent records when the ACLs were known to match ZooKeeper. The zero time means that Baton evaluates none.
func (s *Set) ACLsCurrent(t time.Time) {
	if t.IsZero() {
		s.own.current.Store(0)
		return
	}
	s.own.current.Store(t.UnixMilli())
}
