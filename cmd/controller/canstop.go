package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/internal/topiclist"
)

const (
	// checkEvery is the least time between two checks with --wait. A check of a large cluster is followed by a pause of four times its duration,
	// so that waiting does not keep the active Baton busy.
	checkEvery = time.Second
	// reportEvery is how often --wait reports that the reasons are still the same.
	reportEvery = time.Minute
)

func (g *inspectCommands) canStopCommand() *cobra.Command {
	var file string
	var accept whatif.Accept
	var wait time.Duration
	c := &cobra.Command{
		Use: "can-stop BROKER[,BROKER...]", Short: "Check whether brokers can be shut down safely", Args: one(brokerID, "3"),
		Long: "Simulates a controlled shutdown of the broker on a copy of the cluster state, with the controller's own election code.\n" +
			"Several brokers, such as those of a rack, stop at the same time. They should not be stopped if\n" +
			"  - a partition would go offline, fall below min.insync.replicas, or get a leader that is not in sync or not complete,\n" +
			"  - a step of the job, another reassignment or a topic deletion would continue only with one of the brokers,\n" +
			"  - another broker with replicas of the same partitions is offline or does not answer, or\n" +
			"  - they might not be able to return, because the KDC, DNS, ZooKeeper or the controller does not work.\n" +
			"With --wait, the command repeats the check until the answer is yes, and reports the reasons whenever they change. It also\n" +
			"waits while the active Baton is unreachable. --timeout applies to each check.\n" +
			"Each reason comes with the flag that accepts it, if there is one: with --accept-single-replica and --accept-offline TOPIC,\n" +
			"partitions may be unavailable until the broker is online again; with --accept-delay TOPIC, reassignments and deletions may\n" +
			"wait for it; with --accept-offline-broker BROKER, another broker may be offline meanwhile. --accept-possible-loss TOPIC\n" +
			"accepts a leader without old records that may have been deleted on purpose. Changes nothing.\n\n" +
			"Exit codes: 0 the brokers can be stopped, 1 they should not be stopped, or the check failed (see the message), 2 usage\n" +
			"error or unknown broker, 5 the active Baton is unreachable.",
		Example: "  baton can-stop 3\n  baton can-stop 3,4 --wait 20m\n  baton can-stop 3 --accept-single-replica --accept-offline metrics\n  baton can-stop 3 --socket /run/baton/admin.sock && systemctl stop kafka\n  baton can-stop 3 --snapshot cluster.json -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			ids, err := brokerIDs(args[0])
			switch {
			case err != nil:
				return err
			case wait < 0:
				return admin.Usage("--wait %v: expected a positive duration", wait)
			case wait > 0 && file != "":
				return admin.Usage("--wait cannot be used with --snapshot, which does not change")
			}
			var v *whatif.Verdict
			if wait > 0 {
				v, err = g.waitUntilStoppable(cmd.Context(), wait, ids, accept)
			} else {
				v, err = g.canStopNow(cmd.Context(), file, ids, accept)
			}
			if err != nil {
				return err
			}
			if err := g.term.print(v, func(w io.Writer) { g.canStopTable(w, v) }); err != nil {
				return err
			}
			if !v.OK {
				return exitError(1)
			}
			return nil
		},
	}
	c.Flags().DurationVar(&wait, "wait", 0, "wait up to this `duration` until the brokers can be stopped, for example 20m")
	acceptFlags(c, &accept)
	g.reader.snapshotFlag(c, &file)
	g.src.clientFlags(c, snapshotTimeout)
	return c
}

const topicsUsage = "; commas separate, * is any text"

func acceptFlags(c *cobra.Command, accept *whatif.Accept) {
	f := c.Flags()
	f.BoolVar(&accept.SingleReplica, "accept-single-replica", false,
		"accept that partitions whose only replica is on this broker go offline")
	f.StringArrayVar(&accept.Offline, "accept-offline", nil,
		"accept that partitions of these `topics` go offline or reject acks=all"+topicsUsage)
	f.StringArrayVar(&accept.Delay, "accept-delay", nil,
		"accept that the reassignment or deletion of these `topics` waits for the broker"+topicsUsage)
	f.StringArrayVar(&accept.PossibleLoss, "accept-possible-loss", nil,
		"accept that these `topics` lose old records that may have been deleted on purpose"+topicsUsage)
	f.Int32SliceVar(&accept.OfflineBrokers, "accept-offline-broker", nil,
		"accept that these other `brokers` are offline meanwhile; separated by commas")
}

// brokerIDs reads an argument with broker ids, separated by commas.
func brokerIDs(text string) ([]int32, error) {
	var out []int32
	for part := range strings.SplitSeq(text, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(part), 10, 32)
		switch {
		case (err != nil || id < 0) && part == text:
			return nil, admin.Usage("%q: expected a broker id", text)
		case err != nil || id < 0:
			return nil, admin.Usage("%q: expected broker ids, separated by commas", text)
		case slices.Contains(out, int32(id)):
			return nil, admin.Usage("%q: broker %d is there twice", text, id)
		}
		out = append(out, int32(id))
	}
	return out, nil
}

func (g *inspectCommands) canStopNow(ctx context.Context, file string, ids []int32, accept whatif.Accept) (*whatif.Verdict, error) {
	d, err := g.reader.readSnapshotFor(ctx, file, ids)
	if err != nil {
		return nil, err
	}
	return canStop(d, ids, accept)
}

func canStop(d *snapshot.Document, ids []int32, accept whatif.Accept) (*whatif.Verdict, error) {
	v, err := whatif.CanStopTogether(d, ids, accept)
	if err != nil {
		return nil, unknownAccepted(err, accept)
	}
	return v, nil
}

// unknownAccepted makes a usage error of an unknown topic or broker.
func unknownAccepted(err error, accept whatif.Accept) error {
	if noTopic := (*whatif.UnknownTopicError)(nil); errors.As(err, &noTopic) {
		flag := whatif.AcceptPossibleLoss
		if slices.Contains(topiclist.Items(accept.Offline), noTopic.Topic) {
			flag = whatif.AcceptOffline
		} else if slices.Contains(topiclist.Items(accept.Delay), noTopic.Topic) {
			flag = whatif.AcceptDelay
		}
		return admin.Usage("%s %s: %w", flag, noTopic.Topic, err)
	}
	return unknownBroker(err)
}

// waitUntilStoppable repeats the check until the answer is yes, or until the time is over. Then it returns the last result.
func (g *inspectCommands) waitUntilStoppable(ctx context.Context, wait time.Duration, ids []int32, accept whatif.Accept) (v *whatif.Verdict, err error) {
	_, err = g.reader.waitFor(ctx, wait, ids, func(d *snapshot.Document) (notYet string, err error) {
		if v != nil { // an accepted topic may have been deleted since the first check
			accept = accept.Known(d)
		}
		if v, err = canStop(d, ids, accept); err != nil || v.OK {
			return "", err
		}
		return v.WhyNot(), nil
	})
	return v, err
}

func (g *inspectCommands) canStopTable(w io.Writer, v *whatif.Verdict) {
	brokers, are := brokerList([]int32{v.Broker}), "is"
	if len(v.Brokers) > 1 {
		brokers, are = brokerList(v.Brokers), "are"
	}
	switch {
	case v.Gone:
		_, _ = fmt.Fprintf(w, "%s: %s %s offline already.\n", g.term.paint(green, "OK"), brokers, are)
	case v.OK:
		_, _ = fmt.Fprintf(w, "%s: %s can be stopped. Replicas: %d, leaders: %d.\n", g.term.paint(green, "OK"), brokers, v.Hosts, v.Leads)
	default:
		_, _ = fmt.Fprintf(w, "%s: %s should not be stopped now.\n", g.term.paint(red, "NO"), brokers)
	}
	for _, r := range v.Reasons {
		_, _ = fmt.Fprintf(w, "  %s\n", printable(r.String()))
		if r.First != "" {
			_, _ = fmt.Fprintf(w, "    -> first %s\n", r.First)
		}
		if r.Accept != "" {
			_, _ = fmt.Fprintf(w, "    -> to accept this: %s\n", r.Accept)
		}
	}
	for _, r := range v.Notes {
		_, _ = fmt.Fprintf(w, "  note: %s\n", r)
	}
	leaderTable(w, v.Leaders)
}
