package main

import (
	"os"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/internal/units"
)

// maxKafkaFile limits a file of reassignments. One with all partitions of the largest clusters is smaller.
const maxKafkaFile = 500 * units.MB

func (g *proposalCommands) reassignCommand() *cobra.Command {
	var f proposalFlags
	c := &cobra.Command{
		Use: "reassign FILE", Short: "Move replicas as a file of kafka-reassign-partitions says", Args: one("file", "moves.json"),
		Long: "Reads a file in the format of kafka-reassign-partitions, or - for standard input, and proposes its reassignments with\n" +
			"the checks and throttles of `baton balance`. The file can be the whole output of --generate. Partitions that it\n" +
			"does not change are skipped. Those that cannot move, such as offline ones, are listed, and the exit code is 4.\n" +
			startsJob + exitCodes,
		Example: "  baton reassign moves.json\n  baton reassign moves.json --dry-run\n" +
			"  baton reassign - --yes --rate 50MB/s < moves.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "-" && f.file == "-" {
				return admin.Usage("standard input can have the reassignments or the snapshot, but not both")
			}
			file, err := g.readKafkaFile(args[0])
			if err != nil {
				return err
			}
			return g.offer(cmd, &f, balance.Options{}, func(d *snapshot.Document, o balance.Options) (*balance.Proposal, error) {
				p, err := balance.Review(d, file.Targets, o, file.Where)
				if err == nil && file.Note != "" {
					p.Notes = append(p.Notes, file.Note)
				}
				return p, err
			}, true)
		},
	}
	g.proposalFlags(c, &f)
	return c
}

func (g *proposalCommands) readKafkaFile(path string) (*balance.KafkaFile, error) {
	name, in := "standard input", g.term.in
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, admin.Usage("%w", err)
		}
		defer f.Close() //nolint:errcheck // opened for reading
		name, in = path, f
	}
	data, err := readText(in, maxKafkaFile)
	if err != nil {
		return nil, admin.Usage("cannot read %s: %w", name, err)
	}
	file, err := balance.ReadKafkaFile(name, data)
	if err != nil {
		return nil, proposalError(err)
	}
	return file, nil
}
