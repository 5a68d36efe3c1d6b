package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/cmd/controller/internal/address"
	"baton/internal/phrase"
)

// snapshotTimeout is the default time-out for a snapshot. 200,000 partitions with their topics' configurations take some seconds.
const snapshotTimeout = time.Minute

// snapshotFlag adds the flags to use a saved snapshot, or the address of the cluster, instead of the running Baton.
func (r *clusterReader) snapshotFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "snapshot", "", "use this `file`, saved from 'baton snapshot', instead of the running Baton; - for standard input")
	_ = c.MarkFlagFilename("snapshot", "json")
	r.src.addressFlags(c)
}

// readSnapshot returns the snapshot in file. Without a file, it takes one of the given topics, or of all.
func (r *clusterReader) readSnapshot(ctx context.Context, file string, topics ...string) (*snapshot.Document, error) {
	return r.readSnapshotWith(file, func() (*snapshot.Document, error) { return r.takeSnapshot(ctx, topics...) })
}

// readSnapshotFor is readSnapshot for a simulation in which some brokers stop.
func (r *clusterReader) readSnapshotFor(ctx context.Context, file string, stopping []int32) (*snapshot.Document, error) {
	return r.readSnapshotWith(file, func() (*snapshot.Document, error) { return r.takeSnapshotFor(ctx, stopping) })
}

// readZnodes is readSnapshot for a command that the brokers alone cannot answer. With stopping, it is readSnapshotFor.
func (r *clusterReader) readZnodes(ctx context.Context, file string, stopping []int32, topics ...string) (*snapshot.Document, error) {
	return r.readSnapshotWith(file, func() (d *snapshot.Document, err error) {
		switch {
		case r.src.cluster != nil:
			l, err := r.look(ctx, address.Znodes, topics...)
			if err != nil {
				return nil, err
			}
			return l.Document, nil
		case stopping != nil:
			d, err = r.takeSnapshotFor(ctx, stopping)
		default:
			d, err = r.takeSnapshot(ctx, topics...)
		}
		if err == nil && d.BrokersOnly != "" {
			return nil, address.ErrKRaft
		}
		return d, err
	})
}

func (r *clusterReader) readSnapshotWith(file string, take func() (*snapshot.Document, error)) (*snapshot.Document, error) {
	switch file {
	case "":
	case "-":
		return decode("standard input", r.term.in)
	default:
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close() //nolint:errcheck // opened for reading
		return decode(file, f)
	}
	d, err := take()
	if err != nil {
		return nil, err
	}
	r.term.warning("", d.Doubt)
	r.term.warning("cannot read the topics' settings: ", d.Unread)
	r.term.warnOfMissing(d.MissingState())
	if d.Torn {
		r.term.warning("", "brokers registered or went offline while the snapshot was taken")
	}
	return d, nil
}

// takeSnapshot returns a snapshot from the running Baton, or from the address of the cluster.
func (r *clusterReader) takeSnapshot(ctx context.Context, topics ...string) (*snapshot.Document, error) {
	if r.src.cluster == nil {
		return ask(ctx, r.src, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
			return cl.Snapshot(ctx, topics...)
		})
	}
	l, err := r.look(ctx, address.State, topics...)
	if err != nil {
		return nil, err
	}
	return l.Document, nil
}

// takeSnapshotFor is takeSnapshot of all topics, of which a Baton leaves out what cannot change when some brokers stop.
func (r *clusterReader) takeSnapshotFor(ctx context.Context, stopping []int32) (*snapshot.Document, error) {
	if r.src.cluster != nil {
		l, err := r.look(ctx, address.Stopping)
		if err != nil {
			return nil, err
		}
		return l.Document, nil
	}
	return ask(ctx, r.src, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
		return cl.SnapshotFor(ctx, stopping)
	})
}

func decode(name string, r io.Reader) (*snapshot.Document, error) {
	d, err := snapshot.Decode(r)
	if err != nil {
		return nil, admin.Usage("%s: %w", name, err)
	}
	if d.Omitted != nil {
		return nil, admin.Usage("%s lacks partitions, because it was requested with ?stop: save one with `baton snapshot`", name)
	}
	return d, nil
}

func (g *inspectCommands) snapshotCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "snapshot [TOPIC...]", Short: "Print the cluster state as JSON",
		Long: "Prints the cluster state that the active Baton uses for its decisions: brokers, topics with their relevant settings,\n" +
			"and partitions with assignment, leader and ISR. Without arguments, it includes all topics. whatif, can-stop and explain\n" +
			"can read the output; docs/reference/snapshot.md describes its format. -o table prints a summary. Changes nothing.\n\n" + exitCodes,
		Example: "  baton snapshot > cluster.json\n  baton snapshot orders payments -o yaml\n  baton snapshot -o table",
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := g.reader.readZnodes(cmd.Context(), "", nil, args...)
			if err != nil {
				return err
			}
			for _, name := range args {
				if d.Topic(name) == nil {
					return fmt.Errorf("unknown topic %s", name)
				}
			}
			if g.term.format == "json" {
				return d.Encode(g.term.out)
			}
			return g.term.print(d, func(w io.Writer) { snapshotTable(w, d) })
		},
	}
	g.src.addressFlags(c)
	g.src.clientFlags(c, snapshotTimeout)
	// The output is mainly for programs.
	f := c.Flags().Lookup("output")
	f.DefValue = "json"
	return c
}

// snapshotTable prints a summary.
func snapshotTable(w io.Writer, d *snapshot.Document) {
	counts, held := d.Counts(), 0
	for i := range d.Topics {
		if d.Topics[i].Held != "" {
			held++
		}
	}
	absent, ids := "none", []int32{}
	for _, b := range d.Away {
		ids = append(ids, b.ID)
	}
	if len(ids) > 0 {
		absent = phrase.BrokerList(ids, maxShown)
	}
	columns(w, func(line func(...any)) {
		if d.Controller.FromAddress {
			line("Controller epoch:", d.Controller.Epoch)
		} else {
			line("Baton:", fmt.Sprintf("%d (%s), controller epoch %d", d.Controller.ID, d.Controller.Name, d.Controller.Epoch))
		}
		line("Brokers:", len(d.Brokers))
		line("Offline brokers:", absent)
		line("Topics:", fmt.Sprintf("%d, %d partitions", len(d.Topics), d.PartitionCount()))
		line("Offline partitions:", counts.Offline)
		line("Under min ISR:", counts.UnderMinISR)
		line("Topics being deleted or invalid:", held)
	})
}

// readSizes returns the snapshot for a proposal. A running Baton measures the sizes that it lacks.
func (r *clusterReader) readSizes(ctx context.Context, file string, o balance.Options) (*snapshot.Document, error) {
	measure := func() (*snapshot.Document, error) {
		if r.term.tty {
			r.term.progress("asking the brokers for their sizes")
		}
		return ask(ctx, r.src, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
			return cl.MeasuredSnapshot(ctx)
		})
	}
	d, err := r.readSnapshot(ctx, file)
	if err != nil || !r.src.asksBaton(file) {
		return d, err
	}
	// What has filled one disk may have filled others since. A job with steps to these would only wait.
	if o.Repair && usage.NeedsRoom(d) {
		if d, err = measure(); err != nil {
			return nil, err
		}
	}
	return balance.WithSizes(d, o.Empty, measure)
}
