package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/controller/journal/entry"
	"baton/testbed/e2e/batonproc"
)

// The rows come from Baton's own lists. A new command or path runs without arguments until a table here has some for it.

// row is one use of Baton.
type row struct {
	name string
	run  func(context.Context, *site, *cost) error
}

// repeatable reports whether a row has the same work to do each time.
func (r row) repeatable() bool {
	return strings.HasPrefix(r.name, http.MethodGet) || r.name == kmsg.Metadata.Name() || strings.HasSuffix(r.name, " empty") ||
		strings.HasPrefix(r.name, "baton ") && !slices.Contains(changing, strings.TrimPrefix(r.name, "baton "))
}

// notRun names what has no row.
var notRun = []string{"baton dev", "/debug/pprof/"}

const firstTopic = "topic-0x"

// reading has the arguments of commands that change nothing. ZOOKEEPER and BROKER are addresses.
var reading = []string{
	"explain " + firstTopic, "explain " + firstTopic + "-1", "explain --offline", "history", "history --details --limit 30000 -o json",
	"history --topic " + firstTopic, "partitions --limit 0", "snapshot", "status", "status --zookeeper ZOOKEEPER",
	"status --bootstrap-server BROKER", "topics", "topics --sort size -o json", "whatif --fail 1,2", "why " + firstTopic + "-1", "can-stop 1",
	"restart --dry-run --command true{id}", "balance --dry-run", "repair --dry-run", "empty-broker 1 --dry-run",
	"forget-broker {broker} --dry-run",
	"replication-factor " + firstTopic + " 4 --dry-run", "backup backup", "restore backup --dry-run --zookeeper ZOOKEEPER/restored",
	"config init --bootstrap-server BROKER", "config log-level info", "completion bash", "confirm-loss --all",
	"elect unclean --offline --candidate longest --dry-run", "elect preferred --all-topic-partitions --dry-run",
	"adopt-logs --all", "discard-logs --all",
}

// changing has those of the other commands, in an order in which each has work to do.
var changing = []string{
	"drain 1 --per-second 1000", "undrain 1", "elect preferred --all-topic-partitions", "reassign plan --accept-racks", "job",
	"job pause", "job resume", "job cancel", "job undo --dry-run", "handover", "handback --accept-data-loss", "takeover",
}

// queries has the paths whose usual answer is not their largest one.
var queries = map[string][]string{
	admin.PathPartitions: {"", "?limit=0"}, admin.PathWhatIf: {"?fail=1,2"}, admin.PathProblems: {"?fresh=true&limit=1000"},
	admin.PathExplain + "/{topic}": {"?limit=1000"}, admin.PathTopics: {"?sort=size&limit=1000"},
}

// fill replaces the placeholders of a path or a command line. The broker is one that is offline, if any is.
func (s *site) fill(text string) string {
	return strings.NewReplacer("{$}", "", "{topic}", firstTopic, "{partition}", "1", "{broker}", fmt.Sprint(s.online+s.offline),
		"{command}", "balance", "ZOOKEEPER", s.zooKeeper, "BROKER", s.brokers[0].addr.String()).Replace(text)
}

func allRows(ctx context.Context, binary string) ([]row, error) {
	commands, err := commandsBelow(ctx, binary)
	if err != nil {
		return nil, err
	}
	listed := slices.Concat(reading, changing, []string{"run", "help"})
	commands = slices.DeleteFunc(commands, func(command string) bool {
		return slices.Contains(notRun, "baton "+command) ||
			slices.ContainsFunc(listed, func(line string) bool { return strings.HasPrefix(line+" ", command+" ") })
	})
	return slices.Concat(httpRows(), mapped(slices.Concat(reading, commands), commandRow), readerRows, kafkaRows(),
		mapped(changing, commandRow)), nil
}

// commandsBelow asks the shell's completion for `baton help`, which offers nothing but commands.
func commandsBelow(ctx context.Context, binary string, parent ...string) (all []string, _ error) {
	r, err := batonproc.Run(ctx, binary, slices.Concat([]string{"__completeNoDesc", "help"}, parent, []string{""})...)
	if err != nil {
		return nil, err
	}
	names, _, _ := strings.Cut(r.Stdout, ":")
	for name := range strings.FieldsSeq(names) {
		path := append(slices.Clip(parent), name)
		below, err := commandsBelow(ctx, binary, path...)
		if err != nil {
			return nil, err
		}
		if len(below) == 0 {
			below = []string{strings.Join(path, " ")}
		}
		all = append(all, below...)
	}
	return all, nil
}

func commandRow(line string) row {
	return row{"baton " + line, func(ctx context.Context, s *site, c *cost) error {
		switch command, _, _ := strings.Cut(line, " "); command {
		case "reassign":
			if err := s.writePlan(); err != nil {
				return err
			}
		case "handback":
			s.handedBack.Store(true)
			defer s.handedBack.Store(false)
			go s.claimAsBroker(ctx)
		}
		return s.command(ctx, strings.Fields(s.fill(line)), c)
	}}
}

// httpRows leaves out the changes that a command sends.
func httpRows() (all []row) {
	for _, rt := range admin.Routes() {
		if rt.Method == http.MethodPost && len(rt.Commands) > 0 || strings.HasPrefix(rt.Path, notRun[1]) {
			continue
		}
		variants := queries[rt.Path]
		if variants == nil {
			variants = []string{""}
		}
		for _, query := range variants {
			all = append(all, row{fmt.Sprint(rt.Method, " ", rt.Path, query), func(ctx context.Context, s *site, c *cost) error {
				if strings.HasSuffix(rt.Path, "{origin}") {
					return s.readJournal(ctx, c)
				}
				return s.send(ctx, rt.Method, s.fill(rt.Path)+query, io.Discard, c)
			}})
		}
	}
	return all
}

// enough ends a stream after some bytes.
type enough struct{ missing int64 }

func (e *enough) Write(p []byte) (int, error) {
	if e.missing -= int64(len(p)); e.missing <= 0 {
		return len(p), io.EOF
	}
	return len(p), nil
}

// readJournal reads half of what Baton has written, as a standby does. The stream itself has no end.
func (s *site) readJournal(ctx context.Context, c *cost) error {
	var list bytes.Buffer
	var journals []entry.Info
	if err := errors.Join(s.send(ctx, http.MethodGet, admin.PathJournals, &list, c), json.Unmarshal(list.Bytes(), &journals)); err != nil {
		return err
	}
	for _, j := range journals {
		path := fmt.Sprint(admin.PathJournals, "/", j.Origin, "?from=", j.First)
		if err := s.send(ctx, http.MethodGet, path, &enough{j.Bytes / 2}, c); !errors.Is(err, io.EOF) {
			return err
		}
	}
	return nil
}
