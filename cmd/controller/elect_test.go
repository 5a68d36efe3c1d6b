package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/admin"
	"baton/cmd/controller/internal/address"
	"baton/partition"
)

// fakeElector is a cluster of topic t, whose partition 0 is led as it should be, 1 by
// another replica, and 2 by nobody.
type fakeElector struct {
	addrs   []string
	topics  []string
	unclean bool
	ids     []partition.ID
	err     error // of the calls after the first so many
	after   int
	closed  bool
}

func (f *fakeElector) Partitions(topics []string) ([]partitionInfo, error) {
	f.topics = topics
	if len(topics) > 0 && !slices.Contains(topics, "t") {
		return nil, nil
	}
	id := func(n int32) partition.ID { return partition.ID{Topic: "t", Number: n} }
	return []partitionInfo{{id(0), 1, []int32{1, 2}, []int32{1, 2}, nil}, {id(1), 2, []int32{1, 2}, []int32{1, 2}, nil}, {id(2), -1, []int32{1, 2}, []int32{1}, []int32{1}}}, nil
}

func (f *fakeElector) Elect(unclean bool, ids []partition.ID) ([]electionResult, error) {
	f.unclean, f.ids = unclean, ids
	if f.after--; f.after < 0 && f.err != nil {
		return nil, f.err
	}
	var out []electionResult
	for _, id := range ids {
		e := electionResult{ID: id}
		switch {
		case id.Topic != "t" || id.Number > 2:
			e.Error, e.Message = "UNKNOWN_TOPIC_OR_PARTITION", "The partition does not exist."
		case id.Number == 0, unclean && id.Number == 1:
			e.Error, e.NotNeeded, e.Message = "ELECTION_NOT_NEEDED", true, "Leader election not needed for topic partition."
		case id.Number == 2 && !unclean:
			e.Error = "PREFERRED_LEADER_NOT_AVAILABLE"
		}
		out = append(out, e)
	}
	return out, nil
}

func (f *fakeElector) Close() { f.closed = true }

func TestElect(t *testing.T) {
	var f *fakeElector
	with := func(change func(*app)) func(*app) {
		return func(a *app) {
			f = &fakeElector{}
			a.elector = func(addrs []string, _ address.Client) (elector, error) { f.addrs = addrs; return f, nil }
			if change != nil {
				change(a)
			}
		}
	}
	run := func(change func(*app), line string) result { return command(t, with(change), strings.Fields(line)...) }
	to := " --bootstrap-server b1:1,b2:2"

	r := run(nil, "elect preferred --all-topic-partitions"+to)
	r.want(t, 4, "Successfully completed leader election (PREFERRED) for partitions t-1\n",
		"Error completing leader election (PREFERRED) for partition: t-2: PREFERRED_LEADER_NOT_AVAILABLE\n", "no leader was elected for 1 of 3 partitions")
	if strings.Contains(r.out, "Valid replica") || len(f.topics) != 0 || strings.Join(f.addrs, " ") != "b1:1 b2:2" || !f.closed {
		t.Errorf("%q, %+v", r.out, f)
	}
	run(nil, "elect --election-type PREFERRED --topic t --partition 0"+to).want(t, 0, "Valid replica already elected for partitions t-0\n")
	if f.topics != nil {
		t.Error("described what was named")
	}
	run(nil, "elect preferred --topic t --partition 2"+to).want(t, 1, "1 replica(s) could not be elected")
	run(nil, "elect preferred --topic t -o json"+to).want(t, 4, `"elected": [
    "t-1"
  ]`, `"notNeeded": [
    "t-0"
  ]`, `"error": "PREFERRED_LEADER_NOT_AVAILABLE"`)
	run(nil, "elect preferred --topic none"+to).want(t, 1, "no partitions")

	run(nil, "elect unclean --topic t"+to).want(t, 3, "of which 1 are offline", "t-2 is offline: ISR [1], replicas [1 2], offline replicas [1]", "lost", "--yes")
	if f.ids != nil {
		t.Error("elected without an answer")
	}
	run(func(a *app) { a.tty, a.in = true, strings.NewReader("no\n") }, "elect unclean --topic t"+to).want(t, 3, "not confirmed")
	run(nil, "elect unclean --topic t --partition 2 --yes"+to).want(t, 3, "--accept-data-loss")
	run(nil, "elect unclean --topic t --partition 2 --yes --accept-data-loss"+to).
		want(t, 0, "Successfully completed leader election (UNCLEAN) for partitions t-2\n")
	if !f.unclean || len(f.ids) != 1 {
		t.Errorf("%+v", f)
	}

	// With --dry-run nothing is asked, and nobody elected; the rest is as if it were.
	for line, want := range map[string]struct {
		code  int
		texts []string
	}{
		"elect preferred --all-topic-partitions":  {4, []string{"Plan (PREFERRED): new leaders for 1 partition.\n  t-1: 2 -> 1\n", "for partition: t-2: PREFERRED_LEADER_NOT_AVAILABLE: ISR [1], replicas [1 2]"}},
		"elect preferred --topic t --partition 0": {0, []string{"(PREFERRED): new leaders for 0 partitions", "Valid replica already elected for partitions t-0\n"}},
		"elect preferred --topic t --partition 7": {1, []string{"t-7: UNKNOWN_TOPIC_OR_PARTITION"}},
		"elect unclean --topic t":                 {0, []string{"(UNCLEAN): new leaders for 1 partition", "t-2: none -> 2, which is not in sync: records that broker 2 does not have are lost", "for partitions t-0, t-1\n"}},
		"elect unclean --topic t -o json":         {0, []string{`"dryRun": true`, `"from": -1`, `"to": 2`, `"loses": true`}},
	} {
		if run(nil, line+" --dry-run"+to).want(t, want.code, want.texts...); f.ids != nil {
			t.Errorf("%s: elected", line)
		}
	}

	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "f")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	run(nil, "elect preferred --path-to-json-file "+file(`{"partitions":[{"topic":"t","partition":1},{"topic":"t","partition":0}]}`)+to).
		want(t, 0, "for partitions t-1\n", "for partitions t-0\n")
	for text, want := range map[string]string{
		`{"partitions":[]}`: "expected at least one partition", `{`: "line 1, column 2: expected the rest",
		`{"partitions":[{"topic":"t"}]}`:                                           `line 1, column 16: expected a "topic", and a "partition"`,
		"{\"partitions\":[\n{\"partition\":\"1\"}]}":                               "line 2, column 14: expected a number without quotes",
		`{"partitions":[{"topic":"t","partition":0},{"topic":"t","partition":0}]}`: "line 1, column 44: duplicate partition t-0",
	} {
		run(nil, "elect preferred --path-to-json-file "+file(text)+to).want(t, 1, want)
	}
	run(nil, "elect preferred --path-to-json-file "+file(`{"partitions":[{"topic":"t","partition":1}]}`+"\n{}")+to).
		want(t, 0, "line 2, column 1: the file has more than one JSON document", "for partitions t-1\n")
	run(nil, "elect preferred --path-to-json-file /none"+to).want(t, 1, "/none")
	for line, want := range map[string]string{
		"elect --topic t": "missing type of election", "elect best --topic t": "type of election \"best\"", "elect preferred": "expected exactly one of",
		"elect preferred --topic t --all-topic-partitions": "expected exactly one of", "elect preferred --all-topic-partitions --partition 1": "--partition requires --topic",
		"elect preferred --election-type unclean --topic t": "given twice", "elect preferred --topic t --partition -1": "expected 0 or more",
	} {
		run(nil, line+to).want(t, 2, want)
	}
	run(nil, "elect preferred --topic t --partition 0 --admin.config "+file("security.protocol=PLAINTEXT\n")+to).want(t, 0)
	run(nil, "elect preferred --topic t --partition 0 --command-config "+file("security.protocol=SASL_SSL\n")+to).want(t, 1, "sasl.mechanism is not set")
	run(func(a *app) {
		a.elector = func([]string, address.Client) (elector, error) { return nil, admin.Unreachable("nobody there") }
	},
		"elect preferred --topic t"+to).want(t, 5, "nobody there")
}

// TestManyElections: they are asked for some at a time, with a word in between, and what has come of some is said even if the rest fails.
func TestManyElections(t *testing.T) {
	var names []string
	for i := range electionsPerRequest + 1 {
		names = append(names, fmt.Sprintf(`{"topic":"t","partition":%d}`, i))
	}
	file := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(file, []byte(`{"partitions":[`+strings.Join(names, ",")+`]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	f := &fakeElector{}
	run := func() result {
		return command(t, func(a *app) { a.elector = func([]string, address.Client) (elector, error) { return f, nil } },
			"elect", "preferred", "--path-to-json-file", file, "--bootstrap-server", "b1:1")
	}
	run().want(t, 4, "  5000 of 5001 partitions\n", "partitions t-1\n", "t-5000: UNKNOWN_TOPIC_OR_PARTITION", "no leader was elected for 4999 of 5001 partitions")
	f.after, f.err = 1, errors.New("it went away")
	run().want(t, 4, "partitions t-1\n", "stopped after 5000 of 5001 partitions: it went away")
	f.after = 0
	run().want(t, 1, "baton: it went away")
}

// TestVariablesOfOtherElections: what the environment says for another kind of election is no reason to refuse this one, and does
// not change what it is about.
func TestVariablesOfOtherElections(t *testing.T) {
	all := []string{"BATON_REASON=night", "BATON_CANDIDATE=longest", "BATON_REPLICA=7", "BATON_ACCEPT_DATA_LOSS=true", "BATON_DRY_RUN=false",
		"BATON_ELECTION_TYPE=unclean", "BATON_TOPIC=other", "BATON_PARTITION=9", "BATON_BOOTSTRAP_SERVER=b1:1"}
	var f *fakeElector
	with := func(environ ...string) func(*app) {
		return func(a *app) {
			a.environ = append(a.environ, environ...)
			a.elector = func([]string, address.Client) (elector, error) { f = &fakeElector{}; return f, nil }
		}
	}
	command(t, with(all...), "elect", "preferred", "--topic", "t", "--partition", "1").want(t, 0, "(PREFERRED) for partitions t-1", "The reason is not recorded")
	command(t, with(all...), "elect", "preferred", "--all-topic-partitions").want(t, 4, "(PREFERRED) for partitions t-1")
	command(t, with(all...), "elect", "preferred").want(t, 1, "other-9: UNKNOWN_TOPIC_OR_PARTITION")
	command(t, with(all...), "elect", "unclean", "--topic", "t", "--partition", "2", "--yes", "--accept-data-loss").
		want(t, 0, "(UNCLEAN) for partitions t-2")

	n := &fakeNode{measured: admin.Measurement{Topic: "a-topic", Partition: 7, Leader: 3, Replicas: []admin.Measured{
		{Broker: 3, Epoch: 13, Log: &admin.MeasuredLog{End: 5}}}, Doubts: []string{"2 could not be measured"}}}
	args := []string{"elect", "unclean", "a-topic-7", "--yes", "--socket", serve(t, n)}
	command(t, with(all[:3]...), args...).want(t, 3, "nothing was changed: --accept-data-loss is required")
	command(t, with(all...), args...).want(t, 0, "Broker 3 is now the leader of a-topic-7")
	if c := n.choice; c == nil || c.Leader != 3 || n.req.Why != "night" {
		t.Errorf("asked for %+v, %+v", c, n.req)
	}
	f = nil
	command(t, with("BATON_DRY_RUN=true", "BATON_BOOTSTRAP_SERVER=b1:1"), "elect", "preferred", "--topic", "t").want(t, 4, "new leaders for 1 partition", "t-1: 2 -> 1")
	if f.ids != nil {
		t.Error("elected, although nothing was to be done")
	}
	command(t, with("BATON_ELECTION_TYPE=preferred"), "elect", "--election-type", "unclean", "--all-topic-partitions", "--topic", "t").want(t, 2, "expected exactly one of")
}

// Without addresses the running Baton is asked.
func TestElectFindsTheBrokers(t *testing.T) {
	f := &fakeElector{}
	with := func(a *app) {
		a.elector = func(addrs []string, _ address.Client) (elector, error) { f.addrs = addrs; return f, nil }
	}
	command(t, with, "elect", "preferred", "--topic", "t", "--partition", "0", "--socket", serve(t, &fakeNode{st: sample()})).want(t, 0)
	if strings.Join(f.addrs, " ") != "b1:9092 b2:9092 b2:9093" {
		t.Errorf("%q", f.addrs)
	}
	command(t, with, "elect", "preferred", "--topic", "t").want(t, 5, "no running Baton found")
	st := sample()
	st.Brokers = nil
	command(t, with, "elect", "preferred", "--topic", "t", "--socket", serve(t, &fakeNode{st: st})).want(t, 5, "knows no broker")
}

func FuzzParseElections(f *testing.F) {
	for _, s := range []string{
		`{"partitions":[{"topic":"t","partition":0},{"topic":"t","partition":1}]}`, `{"partitions":[]}`, `{"partitions":[{"topic":"t"}]}`,
		`{"partitions":[{"topic":"t","partition":-1}]}`, `{"partitions":[{"topic":"t","partition":0},{"topic":"t","partition":0}]}`, `[]`, ``, `null`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		ids, err := parseElections("fuzz.json", data, func(_, _ string) {})
		if err != nil {
			if !strings.HasPrefix(err.Error(), "fuzz.json: ") {
				t.Errorf("the file is not named: %v", err)
			}
			return
		}
		for i, id := range ids {
			if id.Topic == "" || id.Number < 0 || i > 0 && partition.Compare(ids[i-1], id) >= 0 {
				t.Errorf("%v of %v", id, ids)
			}
		}
		if len(ids) == 0 {
			t.Error("no partitions and no error")
		}
	})
}
