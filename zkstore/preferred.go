package zkstore

import (
	"context"
	"fmt"
	"time"

	"baton/controller/api"
	"baton/internal/sleep"
	"baton/partition"
)

// ElectPreferred asks the active controller, a broker or a Baton, for preferred elections by /admin/preferred_replica_election. It returns the states of the
// partitions when that controller has finished.
func (s *Session) ElectPreferred(ctx context.Context, ids []partition.ID) ([]api.StateRead, error) {
	items := make([]map[string]any, len(ids))
	for i, id := range ids {
		items[i] = map[string]any{"topic": id.Topic, "partition": id.Number}
	}
	data := mustJSON(map[string]any{"version": 1, "partitions": items})
	if len(data) > maxZnode {
		return nil, fmt.Errorf("%s: %w: %d bytes", pathPreferred, errTooLarge, len(data))
	}
	for write := true; ; {
		n, err := s.conn.Read(ctx, pathPreferred)
		switch {
		case err != nil:
		case n.Exists: // this request, or an earlier one
			sleep.For(ctx, 50*time.Millisecond)
		case write:
			write, err = s.replace(ctx, pathPreferred, n, data)
		default:
			return s.unclaimed().ReadStates(ctx, ids)
		}
		if err != nil {
			return nil, fmt.Errorf("waiting for the active controller to delete %s: %w", pathPreferred, err)
		}
	}
}
