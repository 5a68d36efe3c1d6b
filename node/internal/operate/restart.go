package operate

import (
	"context"

	"baton/cluster/restart"
)

// Restart returns the record of the last rolling restart.
func (c *Commands) Restart(ctx context.Context) (restart.Record, error) {
	s, _, err := c.ready(ctx)
	if err != nil {
		return restart.Record{}, err
	}
	return s.ReadRestart(ctx)
}

// SaveRestart replaces that record.
func (c *Commands) SaveRestart(ctx context.Context, r restart.Record) error {
	s, _, err := c.ready(ctx)
	if err == nil {
		err = s.SaveRestart(ctx, r)
	}
	return err
}
