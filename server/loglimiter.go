package server

import (
	"sync"
	"time"

	"go.uber.org/zap"
)

// logLimiter writes at most one warning per second, so unknown peers cannot fill the disk. The next warning has the
// number of suppressed ones.
type logLimiter struct {
	mu         sync.Mutex
	next       time.Time
	suppressed int
}

// warn writes a warning, or only counts it if the last one is less than a second old.
func (l *logLimiter) warn(log *zap.Logger, msg string, fields ...zap.Field) {
	l.mu.Lock()
	now := time.Now()
	if now.Before(l.next) {
		l.suppressed++
		l.mu.Unlock()
		return
	}
	missed := l.suppressed
	l.next, l.suppressed = now.Add(time.Second), 0
	l.mu.Unlock()
	if missed > 0 {
		fields = append(fields, zap.Int("suppressed", missed))
	}
	log.Warn(msg, fields...)
}
