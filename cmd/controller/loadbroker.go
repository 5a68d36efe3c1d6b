package main

import (
	"context"
	"fmt"
	"io"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/usage"
	"baton/internal/phrase"
	"baton/internal/units"
)

// printDirectories prints the largest replicas in each log directory of a broker.
func (g *inspectCommands) printDirectories(ctx context.Context, w io.Writer, file string, broker int32, limit int) error {
	d, err := g.reader.readSizes(ctx, file, balance.Options{})
	if err != nil {
		return err
	}
	if d.Broker(broker) == nil {
		return admin.Usage("broker %d is not online: name one that `baton load` shows with its disks", broker)
	}
	dirs, err := usage.Directories(d, d.Broker(broker), limit)
	if err != nil {
		return admin.Refused("%s", printable(err.Error()))
	}
	return g.term.printTo(w, dirs, func(w io.Writer) {
		for i, dir := range dirs {
			if i > 0 {
				_, _ = fmt.Fprintln(w)
			}
			directoryTable(w, dir, rateText(d.Load != nil && d.Load.Taken.After(d.Load.Since)))
		}
	})
}

func directoryTable(w io.Writer, dir usage.Directory, rate func(int64) string) {
	if dir.Error != "" {
		_, _ = fmt.Fprintf(w, "%s has failed (%s).\n", printable(dir.Path), printable(dir.Error))
		return
	}
	_, _ = fmt.Fprintf(w, "%s has %s with %s.\n", printable(dir.Path), phrase.Many(dir.ReplicaCount, "replica"), units.Size(dir.Bytes))
	if len(dir.Replicas) == 0 {
		return
	}
	columns(w, func(line func(...any)) {
		line("PARTITION", "SIZE", "IN")
		for _, r := range dir.Replicas {
			name := fmt.Sprintf("%s-%d%s", r.Topic, r.Partition, prefixed(", moving to ", r.MovesTo))
			line(printable(name), units.Size(r.Bytes), rate(r.BytesIn))
		}
	})
	andMore(w, dir.ReplicaCount-len(dir.Replicas), "--limit lists more")
}
