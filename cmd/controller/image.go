package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cmd/controller/internal/address"
	"baton/internal/phrase"
)

// snapshotTimeout is the default time-out for a snapshot. 200,000 partitions with their topics' configurations take some seconds.
const snapshotTimeout = time.Minute

// snapshotFlag adds the flags to use a saved snapshot, or the address of the cluster, instead of the running Baton.
func (a *app) snapshotFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "snapshot", "", "use this `file`, saved from 'baton snapshot', instead of the running Baton; - for standard input")
	_ = c.MarkFlagFilename("snapshot", "json")
	a.addressFlags(c)
}

// readSnapshot returns the snapshot in file. Without a file, it takes one of the given topics, or of all.
func (a *app) readSnapshot(ctx context.Context, file string, topics ...string) (*snapshot.Document, error) {
	return a.readSnapshotWith(file, func() (*snapshot.Document, error) { return a.takeSnapshot(ctx, topics...) })
}

// readSnapshotFor is readSnapshot for a simulation in which some brokers stop.
func (a *app) readSnapshotFor(ctx context.Context, file string, stopping []int32) (*snapshot.Document, error) {
	return a.readSnapshotWith(file, func() (*snapshot.Document, error) { return a.takeSnapshotFor(ctx, stopping) })
}

// readZnodes is readSnapshot for a command that the brokers alone cannot answer. With stopping, it is readSnapshotFor.
func (a *app) readZnodes(ctx context.Context, file string, stopping []int32, topics ...string) (*snapshot.Document, error) {
	return a.readSnapshotWith(file, func() (d *snapshot.Document, err error) {
		switch {
		case a.cluster != nil:
			l, err := a.look(ctx, address.Znodes, topics...)
			if err != nil {
				return nil, err
			}
			return l.Document, nil
		case stopping != nil:
			d, err = a.takeSnapshotFor(ctx, stopping)
		default:
			d, err = a.takeSnapshot(ctx, topics...)
		}
		if err == nil && d.BrokersOnly != "" {
			return nil, address.ErrKRaft
		}
		return d, err
	})
}

func (a *app) readSnapshotWith(file string, take func() (*snapshot.Document, error)) (*snapshot.Document, error) {
	switch file {
	case "":
	case "-":
		return decode("standard input", a.in)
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
	a.warning("", d.Doubt)
	a.warning("cannot read the topics' settings: ", d.Unread)
	a.warnOfMissing(d.MissingState())
	if d.Torn {
		a.warning("", "brokers registered or went offline while the snapshot was taken")
	}
	return d, nil
}

// takeSnapshot returns a snapshot from the running Baton, or from the address of the cluster.
func (a *app) takeSnapshot(ctx context.Context, topics ...string) (*snapshot.Document, error) {
	if a.cluster == nil {
		return ask(ctx, a, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
			return cl.Snapshot(ctx, topics...)
		})
	}
	l, err := a.look(ctx, address.State, topics...)
	if err != nil {
		return nil, err
	}
	return l.Document, nil
}

// takeSnapshotFor is takeSnapshot of all topics, of which a Baton leaves out what cannot change when some brokers stop.
func (a *app) takeSnapshotFor(ctx context.Context, stopping []int32) (*snapshot.Document, error) {
	if a.cluster != nil {
		l, err := a.look(ctx, address.Stopping)
		if err != nil {
			return nil, err
		}
		return l.Document, nil
	}
	return ask(ctx, a, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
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

func (a *app) snapshotCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "snapshot [TOPIC...]", Short: "Print the cluster state as JSON",
		Long: "Prints the cluster state that the active Baton uses for its decisions: brokers, topics with their relevant settings,\n" +
			"and partitions with assignment, leader and ISR. Without arguments, it includes all topics. whatif, can-stop and explain\n" +
			"can read the output; docs/reference/snapshot.md describes its format. -o table prints a summary. Changes nothing.\n\n" + exitCodes,
		Example: "  baton snapshot > cluster.json\n  baton snapshot orders payments -o yaml\n  baton snapshot -o table",
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := a.readZnodes(cmd.Context(), "", nil, args...)
			if err != nil {
				return err
			}
			for _, name := range args {
				if d.Topic(name) == nil {
					return fmt.Errorf("unknown topic %s", name)
				}
			}
			if a.flags.output == "json" {
				return d.Encode(a.out)
			}
			return a.print(d, func(w io.Writer) { snapshotTable(w, d) })
		},
	}
	a.addressFlags(c)
	a.clientFlags(c, snapshotTimeout)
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
