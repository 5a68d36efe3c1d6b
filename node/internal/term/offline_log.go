package term

import (
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// offlineWarnings is how many warnings about single offline partitions the log gets in a minute.
const offlineWarnings = 2_000

// offlineLog limits these warnings. After an outage of all brokers, the event loop would otherwise spend a third of its time on two
// lines for each partition, while the elections wait.
type offlineLog struct {
	since time.Time
	lines int
}

// level returns the level of the next line.
func (l *offlineLog) level(log *zap.Logger) zapcore.Level {
	if time.Since(l.since) >= time.Minute {
		*l = offlineLog{since: time.Now()}
	}
	if l.lines++; l.lines <= offlineWarnings {
		return zap.WarnLevel
	}
	if l.lines == offlineWarnings+1 {
		log.Warn("many partitions are offline; for up to a minute, further ones are only in the journal and at the level debug")
	}
	return zap.DebugLevel
}
