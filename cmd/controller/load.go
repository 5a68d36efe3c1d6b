package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/internal/phrase"
	"baton/internal/units"
)

// How many partitions `load` lists without --partitions, and at most.
const fewPartitions, mostPartitions = 5, 1000

func (g *inspectCommands) loadCommand() *cobra.Command {
	var file string
	var partitions bool
	var limit int
	var broker int32
	c := &cobra.Command{
		Use: "load", Short: "Show the sizes and the traffic of brokers, disks and partitions", Args: cobra.NoArgs,
		Long: "Shows how much each broker stores and is sent, how full its disks are and when they will be full, and the five busiest\n" +
			"partitions. It also names logs that belong to no replica, and replication throttles. Traffic is a moving\n" +
			"average. It works with a Baton that only watches. `baton snapshot` has all partitions. Changes nothing.\n\n" + exitCodes,
		Example: "  baton load\n  baton load --partitions --limit 200\n  baton load --broker 3\n" +
			"  baton load --snapshot cluster.json -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch given := cmd.Flags().Changed("limit"); {
			case limit < 0 || limit > mostPartitions:
				return admin.Usage("--limit %d: expected 0 to %d; `baton snapshot` has all partitions", limit, mostPartitions)
			case !given && partitions:
				limit = tableRows
			}
			return g.watcher.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error {
				if cmd.Flags().Changed("broker") {
					return g.printDirectories(ctx, w, file, broker, limit)
				}
				r, err := g.readLoad(ctx, file, limit)
				if err != nil {
					return err
				}
				return g.term.printTo(w, r, func(w io.Writer) { loadReport(w, &r, partitions) })
			})
		},
	}
	c.Flags().BoolVar(&partitions, "partitions", false, "list the 50 busiest partitions, with their replicas")
	c.Flags().IntVar(&limit, "limit", fewPartitions, "list this `number` of partitions, at most 1000")
	c.Flags().Int32Var(&broker, "broker", 0, "list the largest partitions in each log directory of the broker with this `id`")
	g.reader.snapshotFlag(c, &file)
	g.src.clientFlags(c, snapshotTimeout)
	g.watcher.watchFlags(c)
	return c
}

func (g *inspectCommands) readLoad(ctx context.Context, file string, limit int) (usage.Report, error) {
	if g.src.asksBaton(file) {
		return ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (usage.Report, error) { return cl.Load(ctx, limit) })
	}
	d, err := g.reader.readSnapshot(ctx, file)
	if err != nil {
		return usage.Report{}, err
	}
	if d.Only != nil {
		return usage.Report{}, admin.Usage("%s has only some topics: take it with `baton snapshot`, without arguments", file)
	}
	r, err := usage.Summarize(d, limit)
	if err != nil {
		return r, admin.Refused("%s: %w", file, err)
	}
	return r, nil
}

// rateText returns how traffic is printed. It takes two measurements, and unknown is not 0.
func rateText(known bool) func(int64) string {
	if known {
		return units.Rate
	}
	return func(int64) string { return "?" }
}

// loadReport prints the tables, and below them what they cannot show.
func loadReport(w io.Writer, r *usage.Report, details bool) {
	rate := rateText(r.Measured.After(r.Since))
	columns(w, func(line func(...any)) {
		line("BROKER", "RACK", "SIZE", "IN", "LEADERS' IN", "LEADERS", "REPLICAS")
		for _, b := range r.Brokers {
			size, in, leadersIn := units.Size(b.Bytes), rate(b.BytesIn), rate(b.LeaderBytesIn)
			if b.Unknown != "" { // other replicas show the traffic of only some of its partitions
				size, in, leadersIn = "?", "?", "?"
			}
			line(b.ID, cmp.Or(b.Rack, "-"), size, in, leadersIn, b.Leaders, b.Replicas)
		}
	})
	diskTable(w, r.Brokers)
	busiestTable(w, r, rate, details)
	leftoverTable(w, r)
	throttleTable(w, r)
	_, _ = fmt.Fprintf(w, "\n%s\n", strings.Join(phrase.Each(loadNotes(r), printable), "\n"))
}

func diskTable(w io.Writer, brokers []usage.BrokerLoad) {
	if !slices.ContainsFunc(brokers, func(b usage.BrokerLoad) bool { return len(b.Disks) > 0 }) {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("BROKER", "USED", "OF", "FULL", "FULL IN", "LOG DIRECTORIES")
		for _, b := range brokers {
			for _, d := range b.Disks {
				paths := strings.Join(d.Paths, ", ")
				switch {
				case d.Error != "":
					line(b.ID, "?", "?", "?", "-", paths+": failed ("+d.Error+")")
				case d.TotalBytes == 0:
					line(b.ID, units.Size(d.UsedBytes), "?", "?", "-", paths)
				default:
					line(b.ID, units.Size(d.UsedBytes), units.Size(d.TotalBytes), fmt.Sprintf("%d %%", d.Percent()), fullIn(&d), paths)
				}
			}
		}
	})
}

func fullIn(d *usage.Disk) string {
	switch in, ok := d.FullIn(); {
	case !ok:
		return "-"
	case in > 365*24*time.Hour:
		return "over a year"
	default:
		return roughly(in)
	}
}

// roughly returns a duration in its largest unit that leaves at least two.
func roughly(d time.Duration) string { return phrase.AtLeast(int64(d / time.Second)) }

func busiestTable(w io.Writer, r *usage.Report, rate func(int64) string, details bool) {
	if len(r.Partitions) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		some := func(cells ...any) {
			if !details {
				cells = cells[:3]
			}
			line(cells...)
		}
		some("PARTITION", "SIZE", "IN", "DAY'S MEAN", "LEADER", "REPLICAS")
		for _, p := range r.Partitions {
			size := "?"
			if p.Bytes != snapshot.UnknownSize {
				size = units.Size(p.Bytes)
			}
			name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
			some(name, size, rate(p.BytesIn), rate(p.DayBytesIn), leader(p.Leader), p.Replicas)
		}
	})
	hint := "--partitions lists more"
	if details {
		hint = "--limit lists more"
	}
	andMore(w, r.PartitionCount-len(r.Partitions), hint)
}

func leftoverTable(w io.Writer, r *usage.Report) {
	if r.LeftoverCount == 0 {
		return
	}
	shown := r.Leftovers[:min(len(r.Leftovers), tableRows)]
	nextTable(w, func(line func(...any)) {
		line("LEFTOVER LOG", "BROKER", "SIZE", "LOG DIRECTORY", "WHY")
		for _, l := range shown {
			why := "the broker has no such replica"
			if l.Future {
				why = "a move to this directory has stopped"
			}
			line(fmt.Sprintf("%s-%d", l.Topic, l.Partition), l.Broker, units.Size(l.Bytes), l.Path, why)
		}
	})
	andMore(w, r.LeftoverCount-len(shown), "these are the largest")
}

func throttleTable(w io.Writer, r *usage.Report) {
	if r.ThrottleCount == 0 {
		return
	}
	shown := r.Throttles[:min(len(r.Throttles), tableRows)]
	nextTable(w, func(line func(...any)) {
		line("THROTTLED", "SETTINGS")
		for _, t := range shown {
			name := "all " + t.Type
			if t.Name != "" {
				name = strings.TrimSuffix(t.Type, "s") + " " + t.Name
			}
			if t.Job {
				name += ", by the job"
			}
			line(name, strings.Join(t.Settings, " "))
		}
	})
	andMore(w, r.ThrottleCount-len(shown), "`baton snapshot` has all")
}

// loadNotes says how far the figures can be trusted, and what an operator can do.
func loadNotes(r *usage.Report) (notes []string) {
	add := func(when bool, format string, args ...any) {
		if when {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}
	traffic := "Traffic is unknown until the sizes are measured again: --watch shows it then."
	if observed := r.Measured.Sub(r.Since); observed > 0 {
		traffic = "Traffic was observed for " + roughly(observed) + "."
	}
	add(true, "Measured %s ago. %s", roughly(r.Taken.Sub(r.Measured)), traffic)
	var reasons []string
	unknown, noCapacity := map[string][]int32{}, false
	for _, b := range r.Brokers {
		if b.Unknown != "" && unknown[b.Unknown] == nil {
			reasons = append(reasons, b.Unknown)
		}
		unknown[b.Unknown] = append(unknown[b.Unknown], b.ID)
		noCapacity = noCapacity || slices.ContainsFunc(b.Disks, func(d usage.Disk) bool { return d.TotalBytes == 0 && d.Error == "" })
	}
	for _, why := range reasons {
		ids := unknown[why]
		add(true, "The sizes on broker %d are unknown: %s.", ids[0], why)
		add(len(ids) > 1, "The same applies to %s: %s.", phrase.Many(len(ids)-1, "other broker"), phrase.IDs(ids[1:]))
	}
	add(noCapacity, "Brokers before Kafka 3.3 do not report the size of their disks: set broker.disk.capacity.")
	add(r.LeftoverCount > 0, "Leftover logs take %s. A replica that was removed after the measurement is listed until the next one.",
		units.Size(r.LeftoverBytes))
	add(r.Job != "", "The job %q has not ended: see `baton job`. It removes its own throttles.", r.Job)
	add(r.Job != "" && r.ThrottleCount > r.JobThrottles, "It has not set the other throttles, and leaves them as they are.")
	add(r.Job == "" && r.ThrottleCount > 0 && r.Reassigning == 0,
		"No reassignment is running, so the throttles only slow replicas that catch up. "+
			"`kafka-reassign-partitions --verify` or `kafka-configs --delete-config` removes them.")
	add(r.Reassigning > 0, "Reassignments are running: %s.", phrase.Many(r.Reassigning, "partition"))
	add(r.NotPreferred > 0, "Preferred leaders do not lead %s. `baton elect preferred --all-topic-partitions` changes that.",
		phrase.Many(r.NotPreferred, "partition"))
	add(r.Uneven != "", "%s `baton balance` proposes moves.", r.Uneven)
	return notes
}
