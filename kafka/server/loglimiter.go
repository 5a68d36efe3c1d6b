package server

import (
	"sync"
	"time"

	"go.uber.org/zap"
)

// logLimiter limits the messages in a second, so unknown peers cannot fill the disk. The next message has the number of suppressed
// ones.
type logLimiter struct {
	mu sync.Mutex
	// written counts the messages in the second that began at since, and suppressed those after the last written one.
	since               time.Time
	written, suppressed int
}

// admit reports whether a message may be written now, and the number of suppressed ones before it.
func (l *logLimiter) admit(perSecond int) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); now.Sub(l.since) >= time.Second {
		l.since, l.written = now, 0
	}
	if l.written >= perSecond {
		l.suppressed++
		return 0, false
	}
	l.written++
	suppressed, l.suppressed = l.suppressed, 0
	return suppressed, true
}

// warn writes a warning, or only counts it if the last one is less than a second old.
func (l *logLimiter) warn(log *zap.Logger, msg string, fields ...zap.Field) {
	suppressed, ok := l.admit(1)
	if suppressed > 0 {
		fields = append(fields, zap.Int("suppressed", suppressed))
	}
	if ok {
		log.Warn(msg, fields...)
	}
}
