package operate

import (
	"context"
	"fmt"
	"time"

	"baton/admin"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/loss"
)

// UnconfirmedLosses returns the losses of records that no operator has confirmed.
func (c *Commands) UnconfirmedLosses(ctx context.Context) (admin.Losses, error) {
	s, _, err := c.ready(ctx)
	if err != nil {
		return admin.Losses{}, err
	}
	return c.Losses.Read(ctx, s)
}

// ConfirmLosses removes the losses that an operator was shown.
func (c *Commands) ConfirmLosses(ctx context.Context, shown admin.Losses, req admin.Request) (err error) {
	begun, entries, partitions := time.Now(), []loss.Entry{}, map[partition.ID]bool{}
	for _, l := range shown.Losses {
		entries, partitions[l.ID()] = append(entries, loss.Entry(l)), true
	}
	records, _ := loss.Certain(entries)
	what := phrase.Count(len(partitions), "partition")
	if len(partitions) == 1 {
		what = shown.Losses[0].ID().String()
	}
	defer recordResult(&err, func() {
		count := "an unknown number of records"
		if records > 0 {
			count = "at least " + phrase.Count(int(records), "record")
		}
		c.Journal.Command(fmt.Sprintf("confirm-loss for %s (%s)", what, count), req, begun, err)
	})
	s, _, err := c.ready(ctx)
	if err != nil {
		return err
	}
	larger, err := c.Losses.Confirm(ctx, s, shown)
	if err == nil && larger > 0 {
		return admin.Partly("more records are lost than was shown for %s: run the command again", phrase.Count(larger, "partition"))
	}
	return err
}
