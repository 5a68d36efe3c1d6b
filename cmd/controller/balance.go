package main

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/balance"
	"baton/internal/units"
)

func (g *proposalCommands) balanceCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "balance", Short: "Move replicas to repair racks and to even out the load", Args: cobra.NoArgs,
		Long: "Proposes where replicas should be, so that each partition is spread evenly over the racks, and each broker is within\n" +
			"10 % of its fair share of disk, traffic, replicas and leaders. A replica is copied only if that is worth its bytes,\n" +
			"and no disk grows beyond 85 %. Drained brokers keep what they have. The output names what moving cannot solve.\n" +
			"It also relieves one full disk of a broker. On Kafka 3.9, it evens out the disks of each broker.\n" +
			startsJob + exitCodes,
		Example: "  baton balance\n  baton balance --yes --max-bytes 500GB --rate 50MB/s\n" +
			"  baton balance --exclude-topics 'audit-*' -o kafka > moves.json\n" +
			"  baton balance --snapshot cluster.json -o json",
	}
	return g.proposesForCluster(c, balance.Options{})
}

// proposesForCluster completes a command whose proposal covers the whole cluster, unless flags limit it.
func (g *proposalCommands) proposesForCluster(c *cobra.Command, o balance.Options) *cobra.Command {
	var f proposalFlags
	var topics []string
	var brokers, maxBytes string
	c.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		o.Topics = topics
		if cmd.Flags().Changed("topics") && len(topics) == 0 {
			return admin.Usage("--topics is empty: expected topics, separated by commas")
		}
		if o.Brokers, err = optionalBrokers(cmd, "brokers", brokers); err != nil {
			return err
		}
		if cmd.Flags().Changed("max-bytes") {
			if o.MaxBytes, err = positive("max-bytes", maxBytes, units.ParseSize); err != nil {
				return err
			}
		}
		return g.propose(cmd, &f, o)
	}
	c.Flags().StringSliceVar(&topics, "topics", nil, "change only these `topics`, separated by commas; * stands for any text")
	c.Flags().StringVar(&brokers, "brokers", "", "move replicas and leaders only among these `brokers`, separated by commas")
	c.Flags().StringVar(&maxBytes, "max-bytes", "", "copy at most this `size`, such as 500GB; the most useful steps come first")
	if o.Repair {
		g.proposalFlags(c, &f)
	} else { // an even load is not worth a write
		g.harmlessProposalFlags(c, &f)
	}
	return c
}

func (g *proposalCommands) emptyBrokerCommand() *cobra.Command {
	var f proposalFlags
	var to string
	c := &cobra.Command{
		Use: "empty-broker BROKER[,BROKER...]", Short: "Move all replicas away from a broker", Args: one(brokerID, "3"),
		Long: "Proposes new places for all replicas of a broker, which may be offline, and moves nothing else. With one broker on\n" +
			"each side, --to gets exactly the replicas and the preferred leaders of the other one. Partitions that cannot move,\n" +
			"such as offline ones, are listed, and the exit code is 4. To move only leaders before a restart, use `baton\n" +
			"drain`.\n" +
			startsJob + exitCodes,
		Example: "  baton empty-broker 3,4\n  baton empty-broker 3 --to 7 --yes --reason 'broker 3 has failed'",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var o balance.Options
			if o.Empty, err = brokerIDs(args[0]); err != nil {
				return err
			}
			if o.To, err = optionalBrokers(cmd, "to", to); err != nil {
				return err
			}
			return g.propose(cmd, &f, o)
		},
	}
	c.Flags().StringVar(&to, "to", "", "move the replicas only to these `brokers`, separated by commas")
	g.proposalFlags(c, &f)
	return c
}

func (g *proposalCommands) replicationFactorCommand() *cobra.Command {
	var f proposalFlags
	c := &cobra.Command{
		Use: "replication-factor TOPIC[,TOPIC...] FACTOR", Short: "Add replicas to a topic, or remove some",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return admin.Usage("expected a topic and its new replication factor: %s orders 3", advisedPath(cmd))
			}
			return nil
		},
		Long: "Proposes where to add replicas, or which to remove, so that each partition of the topic has the given number. New\n" +
			"replicas go to other racks and to the brokers with the least load. Replicas that are out of sync are removed first. In\n" +
			"a topic's name, * stands for any text. Partitions that cannot change are listed, and the exit code is 4.\n" +
			startsJob + exitCodes,
		Example: "  baton replication-factor orders 3\n  baton replication-factor 'logs-*' 2 -o kafka > moves.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			factor, err := strconv.ParseInt(args[1], 10, 16)
			if err != nil || factor < 1 {
				return admin.Usage("%q: expected a replication factor of 1 or more", args[1])
			}
			return g.propose(cmd, &f, balance.Options{Topics: strings.Split(args[0], ","), Factor: int(factor)})
		},
	}
	g.proposalFlags(c, &f)
	return c
}

// optionalBrokers reads a flag with broker ids. A flag that is given but empty is an error, because it would otherwise mean all brokers.
func optionalBrokers(cmd *cobra.Command, flag, text string) ([]int32, error) {
	if !cmd.Flags().Changed(flag) {
		return nil, nil
	}
	ids, err := brokerIDs(text)
	if err != nil {
		return nil, admin.Usage("--%s %w", flag, err)
	}
	return ids, nil
}

// positive reads a flag with a size or a rate.
func positive(flag, text string, parse func(string) (int64, error)) (int64, error) {
	n, err := parse(text)
	switch {
	case err != nil:
		return 0, admin.Usage("--%s %q: %w", flag, text, err)
	case n == 0:
		return 0, admin.Usage("--%s %q: expected more than 0", flag, text)
	}
	return n, nil
}
