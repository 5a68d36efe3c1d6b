package zkstore

import (
	"context"
	"time"

	"baton/zkstore/jute"
)

// KeptRunning is the content of /baton/kept-running. A broker skips each notification about ACLs and settings whose sequence number it has
// had, and a restore sets these numbers back. So the brokers that ran before it have to restart.
type KeptRunning struct {
	When    time.Time        `json:"when"`    // as in Restored
	Brokers map[int32]string `json:"brokers"` // the addresses of their inter-broker listeners
}

// ReadKeptRunning reads /baton/kept-running. The result has no brokers if that does not exist.
func (s *Session) ReadKeptRunning(ctx context.Context) (KeptRunning, error) {
	k, _, err := readOwn(ctx, s, pathKeptRunning, decodeRecord[KeptRunning])
	return k, err
}

// DropKeptRunning removes a broker whose process has ended from /baton/kept-running. The znode ends with the last one.
func (s *Session) DropKeptRunning(ctx context.Context, broker int32) error {
	for {
		k, n, err := readOwn(ctx, s, pathKeptRunning, decodeRecord[KeptRunning])
		if _, listed := k.Brokers[broker]; err != nil || !listed {
			return err
		}
		delete(k.Brokers, broker)
		if again, err := s.writeAsRead(ctx, pathKeptRunning, n, s.opsOfKeptRunning(n, k)[0]); !again {
			return err
		}
	}
}

// opsOfKeptRunning writes or deletes the znode if it is still as it was read. It returns at most one operation.
func (s *Session) opsOfKeptRunning(read znode, k KeptRunning) []jute.MultiOp {
	switch {
	case len(k.Brokers) > 0:
		return []jute.MultiOp{s.opPut(pathKeptRunning, read, mustJSON(record[KeptRunning]{1, k}))}
	case read.Exists:
		return []jute.MultiOp{s.opDelete(pathKeptRunning, read.Stat.Version)}
	}
	return nil
}
