package metrics

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type backupMetrics struct {
	backupSaved    *atomic.Int64 // Unix time in milliseconds, 0: backups are off
	backupInterval prometheus.Gauge
}

func newBackupMetrics(s *Set) backupMetrics {
	m := backupMetrics{new(atomic.Int64), s.gauge("baton_backup_interval_seconds", "backup.interval.ms in seconds. 0 without backup.dir.")}
	register(s, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "baton_backup_age_seconds",
		Help: "Age of the newest backup in backup.dir, or of this process if there is none, in seconds. -1 without backup.dir."},
		func() float64 { return ageOf(m.backupSaved) }))
	return m
}

// BackupSaved records the time of the newest backup, and how often one is due.
func (s *Set) BackupSaved(t time.Time, interval time.Duration) {
	s.own.backupSaved.Store(t.UnixMilli())
	s.own.backupInterval.Set(interval.Seconds())
}
