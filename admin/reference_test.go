package admin

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"baton/admin/timeline"
	"baton/analysis/compare"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/analysis/verdict"
	"baton/analysis/whatif"
	"baton/cluster/job"
	"baton/cluster/restart"
	"baton/cluster/unknownlogs"
	"baton/controller/journal/entry"
	"baton/docs"
	"baton/internal/version"
)

var rewrite = flag.Bool("rewrite", false, "write the generated page")

// example is a request with its place in the reference.
type example struct {
	route  string // as in Routes
	text   string
	query  string // the parameters in the URL: NAME: DESCRIPTION, one a line
	send   string // path and query, or the body of a command; empty: no example
	body   any    // the type of the response, or of a command's result; a pointer if it can be null
	media  string // the type of a response that is no JSON
	inPage bool   // api.md shows the example
	// isProbe: the request has status 503 and a text if the answer is no.
	isProbe bool
}

const (
	limitQuery = "limit: maximum number\n"
	lastQuery  = "last: true for the traffic of brokers and topics between the last two measurements, instead of moving averages\n"
	timesQuery = "topic: only this topic\npartition: only this partition of it\nsince: RFC 3339\nuntil: RFC 3339\n" + limitQuery + "local: true for the journals on this host only\n"
)

// examples has every route of the API. A new route needs an example here; `make docs` then writes the page and openapi.json.
var examples = []example{
	{route: "GET /api/v1/problems", text: "The verdict, its first step, and each cause of a problem. It is there without ZooKeeper, too. All clients get the same report for 1 to 5 s.",
		query: "limit: maximum number of problems: 100 by default, 1000 at most\nfresh: true for a new report\n", send: "/api/v1/problems?limit=0", body: verdict.Report{}, inPage: true},
	{route: "GET /api/v1/brokers", text: "All brokers, the offline ones first, and whether each can be stopped. As old as the list of problems.", send: "/api/v1/brokers", body: Brokers{}},
	{route: "GET /api/v1/load", text: "Sizes and traffic of brokers, disks and the busiest partitions, like `baton load`.",
		query: "limit: maximum number of partitions: 100 by default, 1000 at most\n" + lastQuery,
		send:  "/api/v1/load?limit=1", body: usage.Report{}},
	{route: "GET /api/v1/topics", text: "Topics with their size, traffic and state, like `baton topics`. As old as the list of problems.",
		query: "search: words that a name has to contain\nsort: name, size, traffic, partitions, replication-factor or state\n" +
			"unhealthy-first: true puts unhealthy topics before all others, the most urgent first\n" +
			"reverse: true reverses the order\nlimit: maximum number of topics: 100 by default, 1000 at most\n" + lastQuery,
		send: "/api/v1/topics?search=ord&sort=size", body: usage.TopicList{}},
	{route: "GET /api/v1/explain/{topic}/{partition}", text: "Why a partition has its leader or is offline, and what each possible action would do, like `baton explain`.", send: "/api/v1/explain/ledger/0", body: explain.Explanation{}},
	{route: "GET /api/v1/explain/{topic}", text: "The same for all partitions of a topic, without the actions.", query: limitQuery, send: "/api/v1/explain/ledger", body: []explain.Explanation{}},
	{route: "GET /api/v1/can-stop/{broker}", text: "Whether a broker, or several at the same time (`3,4`), can be shut down safely, like `baton can-stop`.",
		query: "accept-single-replica: true accepts that partitions whose only replica is on the broker go offline\naccept-offline: accepts that partitions of this topic go offline; repeatable\n" +
			"accept-possible-loss: accepts that this topic loses old records that may have been deleted on purpose; repeatable\n" +
			"accept-delay: accepts that a reassignment or deletion of this topic waits; repeatable\naccept-offline-broker: accepts that these other brokers are offline; repeatable\n" +
			shareParameter,
		send: "/api/v1/can-stop/1", body: whatif.Verdict{}, inPage: true},
	{route: "GET /api/v1/whatif", text: "The result of a failure of brokers, like `baton whatif`.",
		query: "fail: the ids of the brokers, with commas\nunclean: true assumes unclean.leader.election.enable=true for all topics\nlimit: maximum number of changes: 100 by default, 1000 at most\n" +
			shareParameter,
		send: "/api/v1/whatif?fail=1,3&limit=1", body: WhatIf{}},
	{route: "GET /api/v1/why/{topic}/{partition}", text: "The decision behind a partition's leader and ISR, from the journals, like `baton why`.", query: "at: RFC 3339; without it, the newest decision\n", send: "/api/v1/why/orders/0", body: Why{}},
	{route: "GET /api/v1/status", text: "The status of this Baton, like `baton status`.", query: "active: true for the status of the active Baton\n", send: "/api/v1/status", body: Status{}},
	{route: "GET /api/v1/identity", text: "The cluster of this Baton. Commands compare it with their settings before each request.",
		body: Identity{}},
	{route: "GET /api/v1/snapshot", text: "The cluster state, in the [snapshot format](snapshot.md).",
		query: "topic: only this topic; repeatable\nmeasure: `true` asks the brokers for their sizes first, for 25 s at most\n" +
			"stop: the ids of brokers, with commas; leaves out the partitions that cannot change when these stop\n",
		send: "/api/v1/snapshot?topic=ledger", body: snapshot.Document{}},
	{route: "GET /api/v1/partitions", text: "Partitions that need attention, like `baton partitions`.",
		query: "state: offline, under-min-isr, under-replicated or not-preferred; repeatable; without it, all four\n" + limitQuery,
		send:  "/api/v1/partitions?state=offline&state=under-min-isr&limit=2", body: snapshot.PartitionList{}, inPage: true},
	{route: "GET /api/v1/history", text: "Entries of the journals of all Batons, like `baton history --details`.", query: timesQuery + "tellings: true for the requests to brokers, too\n",
		send: "/api/v1/history?topic=orders&limit=1", body: entry.Answer{}},
	{route: "GET /api/v1/events", text: "What has happened, with one event for each cause, newest first, like `baton history`.",
		query: timesQuery + "important: true if `limit` leaves out the least important events instead of the oldest\n" + shareParameter,
		send:  "/api/v1/events?limit=2", body: entry.EventList{}},
	{route: "GET /api/v1/compare", text: "The decisions of Kafka's controller beside Baton's, like `baton compare`.", query: "since: a time as in RFC 3339\nall: true for each incident\n",
		send: "/api/v1/compare?all=true", body: compare.Report{}},
	{route: "GET /api/v1/journals", text: "The journals on this host.", send: "/api/v1/journals", body: []entry.Info{}},
	{route: "GET /api/v1/journals/{origin}", text: "A journal, as other Batons copy it. Each line has the length of its JSON and the CRC-32C, both in hex, and the JSON.", query: "from: number of the first entry\n",
		send: "/api/v1/journals/2000001-1764554696013?from=1", media: "text/plain"},
	{route: "GET /api/v1/openapi.json", text: "All requests, parameters and keys, for tools that read OpenAPI 3.", body: json.RawMessage{}},
	{route: "POST /api/v1/takeover", text: "Makes this Baton the active controller, like `baton takeover`.", send: `{"who": "anna", "why": "upgrade"}`, inPage: true},
	{route: "POST /api/v1/handback", text: "Returns the controller role to the brokers, like `baton handback`.", send: `{"who": "anna", "why": "test"}`,
		body: HandbackResult{}},
	{route: "POST /api/v1/handover", text: "Moves the controller role to the Baton `to`, or to any other, like `baton handover`.", send: `{"who": "anna", "to": 2000002}`},
	{route: "POST /api/v1/reload", text: "Reads the configuration again, like `baton config reload`.", send: `{"who": "anna"}`,
		body: ReloadResult{}},
	{route: "POST /api/v1/log-level", text: "Changes the log level to `level`, like `baton config log-level`.", send: `{"who": "anna", "level": "debug"}`,
		body: LevelResult{}},
	{route: "POST /api/v1/state", text: "Writes the status to Baton's log.", send: `{"who": "anna"}`},
	{route: "POST /api/v1/measure", text: "Measures the logs of an offline partition's replicas, for the next request.",
		send: `{"who": "anna", "question": {"topic": "ledger", "partition": 0, "candidate": "longest"}}`, body: Measurement{}},
	{route: "POST /api/v1/elect", text: "Elects a given replica, if the partition is still as it was measured, like `baton elect unclean --candidate`.",
		send: `{"who": "anna", "choice": {"topic": "ledger", "partition": 0, "unclean": true, "leader": 3, "partitionEpoch": 4, "live": {"3": 33}}}`,
		body: Elected{}},
	{route: "POST /api/v1/measure-many", text: "Measures up to 1,000 partitions.", send: `{"questions": [{"topic": "ledger", "partition": 0, "candidate": "longest"}]}`, body: []Measurement{}},
	{route: "POST /api/v1/elect-many", text: "Elects given replicas of up to 1,000 partitions.", body: []Outcome{},
		send: `{"who": "anna", "choices": [{"topic": "ledger", "partition": 0, "unclean": true, "leader": 3, "partitionEpoch": 4, "live": {"3": 33}}]}`},
	{route: "POST /api/v1/elect-preferred", text: "Elects the preferred leaders of up to 1,000 partitions, whichever controller is active.", body: []Outcome{},
		send: `{"who": "anna", "questions": [{"topic": "orders", "partition": 0}]}`},
	{route: "GET /api/v1/losses", text: "Losses of records that no operator has confirmed.", send: "/api/v1/losses", body: Losses{}},
	{route: "POST /api/v1/confirm-loss", text: "Confirms some of these, like `baton confirm-loss`.",
		send: `{"who": "anna", "confirm": {"losses": [{"topic": "ledger", "partition": 0, "when": "2026-11-23T02:31:02Z", "records": 50}]}}`},
	{route: "POST /api/v1/drain", text: "Drains brokers, like `baton drain`, or with `leadersPerSecond` 0 ends that. It does not wait until the leaders have moved: the status shows that.",
		send: `{"who": "anna", "drain": {"brokers": [3], "leadersPerSecond": 100}}`},
	{route: "GET /api/v1/forget-broker/{broker}", send: "/api/v1/forget-broker/2", body: whatif.ForgetPlan{},
		text: "What only an offline broker may have, and what happens if it is forgotten, like `baton forget-broker --dry-run`."},
	{route: "POST /api/v1/forget-broker",
		text: "Forgets a broker, like `baton forget-broker`. `acceptDataLoss` is `atStake` of the plan. " +
			"If more is at stake, nothing is changed.",
		send: `{"who": "anna", "forget": {"broker": 2, "acceptDataLoss": [{"topic": "ledger", "partition": 0, "leaderEpoch": 5, ` +
			`"risk": "only-in-sync", "online": [3], "newestBrokerEpoch": 33}]}}`},
	{route: "POST /api/v1/unknown-logs", body: unknownlogs.Plan{}, send: `{"who": "anna", "logs": {"action": "discard", "topic": "ledger"}}`,
		text: "Returns the plan of `baton adopt-logs` or `baton discard-logs`. With its `digest` as `approved`, it carries the plan out."},
	{route: "GET /api/v1/job", send: "/api/v1/job", body: &job.Progress{},
		text: "How far the last job is, and why it waits, like `baton job`. It is `null` if there has been none."},
	{route: "GET /api/v1/job/steps", text: "The steps of the last job, with their states.", send: "/api/v1/job/steps",
		body: []job.StepStatus{}},
	{route: "GET /api/v1/reassignments", text: "How far the reassignments of other tools are, by topic.", send: "/api/v1/reassignments",
		body: []snapshot.Reassignment{}},
	{route: "POST /api/v1/job", body: job.Head{},
		text: "Checks up to 100,000 steps and starts a job, like `baton reassign`. " +
			"It is refused if a partition's replicas are not `before`, or if a broker with replicas is offline and not in `offline`.",
		send: `{"who": "anna", "plan": {"command": "move orders-1", "rate": 30000000, "offline": [2], ` +
			`"steps": [{"topic": "orders", "partition": 1, "before": [3, 1], "after": [1, 3]}]}}`},
	{route: "POST /api/v1/job/pause", text: "Pauses the job, like `baton job pause`.", send: `{"who": "anna"}`, body: JobChanged{}},
	{route: "POST /api/v1/job/resume", text: "Continues the job, like `baton job resume`. `rate` is optional.",
		send: `{"who": "anna", "job": {"rate": 50000000}}`, body: JobChanged{}},
	{route: "POST /api/v1/job/cancel", text: "Cancels the job, like `baton job cancel`. With `id`, it cancels no other job.",
		send: `{"who": "anna", "job": {"id": "20261123-020517-k3f7"}}`, body: JobChanged{}},
	{route: "GET /api/v1/settings", text: "The settings that this Baton uses, with the brokers' values of the cluster-wide ones.",
		send: "/api/v1/settings", body: Settings{}},
	{route: "GET /api/v1/check", text: "What `baton check` finds with these settings, and what still needs a reload or a restart.",
		send: "/api/v1/check", body: Checked{}},
	{route: "GET /api/v1/restart", text: "How far the last `baton restart` has come.", send: "/api/v1/restart", body: restart.Record{}},
	{route: "POST /api/v1/restart", text: "Stores that record for `baton restart`, with at most 256 KiB. It restarts nothing.",
		send: `{"restart": {"owner": "K3F7", "sequence": 1, "replaces": 0, "who": "anna", ` +
			`"brokers": [{"id": 1, "step": 1, "phase": "done"}]}}`},
	{route: "GET /api/v1/topics/{topic}", text: "A topic's own settings and its partitions, like `baton topics NAME`.",
		query: "offset: how many partitions to leave out first\nlimit: maximum number of partitions: 100 by default, 1000 at most\n" +
			shareParameter, send: "/api/v1/topics/orders", body: usage.TopicView{}},
	{route: "GET /api/v1/timeline", text: "Traffic, the fullest disks, and under-replicated and offline partitions of the last day.",
		query: "minutes: how far back: 1440 by default and at most\nstep: the minutes of a point: 1 by default\n",
		send:  "/api/v1/timeline?minutes=60", body: timeline.Series{}},
	{route: "GET /api/v1/preview/{command}", send: "/api/v1/preview/repair", body: Preview{},
		text: "What `repair` or `balance` would propose without flags. All clients get the same answer for 2 s to 2 min."},
	{route: "GET /version", text: "The version.", send: "/version", body: version.Info{}},
	{route: "GET /livez", text: "Status 200 while the event loop makes progress, otherwise 503.",
		send: "/livez", media: "text/plain", isProbe: true},
	{route: "GET /readyz", text: "Status 200 if this Baton is active and has loaded the cluster, or could become active, otherwise 503 and the reason.",
		send: "/readyz", media: "text/plain", isProbe: true},
	{route: "GET /leader", text: "Status 200 on the active Baton, otherwise 503, for load balancers.",
		send: "/leader", media: "text/plain", isProbe: true},
	{route: "GET /standby", text: "Status 200 on a standby, otherwise 503.",
		send: "/standby", media: "text/plain", isProbe: true},
	{route: "GET /metrics", text: "The [metrics](metrics.md), for Prometheus.", send: "/metrics", media: "text/plain"},
	{route: "GET /", text: "The web page.", send: "/", media: "text/html"},
}

// TestReference sends each example, and compares docs/reference/api.md and openapi.json with the code.
func TestReference(t *testing.T) {
	h := localHandler(exampleNode(), Options{Gatherer: prometheus.NewRegistry()})
	var b, shown strings.Builder
	b.WriteString("# HTTP API\n\n<!-- Generated from the code: make docs -->\n\n" +
		"Every Baton serves these requests on `admin.listener` and on the Unix socket `admin.socket`; [who may send them](../security.md#who-may-do-what). `/api/v1/openapi.json` describes all parameters and keys. " +
		"New keys may be added at any time. Times are UTC.\n\n" +
		"A standby forwards questions about the cluster to the active Baton. If that accepts connections from its own host only, the response names the host. A query may take 30 s, and a forwarded one 2 min.\n\n" +
		"Errors have another status than 200 and a body like `{\"error\": \"unknown topic x\", \"kind\": \"usage\"}`. The kinds are `usage`, `refused`, `unreachable`, `busy`, `partly` and `failed`.\n\n" +
		"A request that exceeds a limit is refused with status 400 while it is read. A body may have 64 KiB, one that lists partitions 8 MiB, " +
		"and that of a job 48 MiB. A job may have 100,000 steps with 1,000,000 replicas, a list of losses 200,000 partitions, any other list " +
		"1,000 elements, and a query 10,000 parameters.\n\n" +
		"A command (`POST`) needs the header `Content-Type: application/json`. `who` and `why` are recorded. The response has one JSON object per line: first the progress, and in the last line `done`, " +
		"with `result`, or with `error` and `kind`. Its type is `application/x-ndjson`, and its status is 200 also if the command is refused. " +
		"A generated client has to read it line by line: `openapi.json` has the schema of one line.\n\n" +
		"| request | response or effect | parameters, or an example of the body |\n|---|---|---|\n")
	api := newOpenAPI()
	seen := map[string]bool{}
	for _, x := range examples {
		seen[x.route] = true
		method, path, _ := strings.Cut(x.route, " ")
		var parameters []string
		for line := range strings.Lines(x.query) {
			name, _, _ := strings.Cut(line, ":")
			parameters = append(parameters, "`"+name+"`")
		}
		if method == http.MethodPost {
			parameters = append(parameters, "`"+x.send+"`")
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", x.route, strings.ReplaceAll(x.text, "|", `\|`), strings.Join(parameters, ", "))
		response := ""
		if x.send != "" {
			response = exchange(t, h, method, path, x.send)
		}
		if x.inPage {
			fmt.Fprintf(&shown, "\n```\n%s\n```\n", response)
		}
		api.add(t, x)
	}
	for _, rt := range Routes() {
		name := strings.TrimSpace(rt.Method + " " + strings.TrimSuffix(rt.Path, "{$}"))
		if !seen[name] && !strings.HasPrefix(name, "/debug/") && rt.Access != ForBatons {
			t.Errorf("%s has no example: add one to admin/reference_test.go, then run make docs", name)
		}
	}
	b.WriteString("\nExamples:\n" + shown.String())
	for file, text := range map[string]string{filepath.Join("..", "docs", "reference", "api.md"): b.String(), "openapi.json": api.text(t)} {
		if err := docs.Generated(file, text, *rewrite); err != nil {
			t.Error(err)
		}
	}
}

// build finds what depends on the toolchain in the response to /version.
var build = regexp.MustCompile(`"(commit|go|platform)": "[^"]*"`)

// exchange sends a request, and returns it with its response.
func exchange(t *testing.T, h http.Handler, method, path, text string) string {
	t.Helper()
	r, shown := httptest.NewRequest(method, path, strings.NewReader(text)), "POST "+path+"\n"+text
	if method == http.MethodGet {
		r, shown = httptest.NewRequest(method, text, nil), "GET "+text
	}
	r.RemoteAddr, r.Host = "127.0.0.1:999", "127.0.0.1:9190"
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	body := strings.TrimSpace(w.Body.String())
	if w.Code != http.StatusOK && text != "/leader" && text != "/standby" || strings.Contains(body, `"error":`) {
		t.Errorf("%s: status %d, %s", shown, w.Code, body)
	}
	body = build.ReplaceAllString(body, `"$1": "…"`)
	return fmt.Sprintf("%s\n\nHTTP %d\n%s", shown, w.Code, body)
}

// exampleNode is the active Baton of a cluster in which broker 2 is offline.
func exampleNode() *fakeNode {
	at := time.Date(2026, 11, 23, 2, 5, 17, 0, time.UTC)
	setting := snapshot.Setting[int32]{Value: 2, From: snapshot.FromTopic}
	rack := func(name string) *string { return &name }
	d := &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version, Taken: at.Add(4 * time.Minute), Controller: snapshot.Controller{ID: 2000001, Name: "baton-a", Epoch: 7, Since: at.Add(-time.Hour)},
		Static: snapshot.Static{MinISR: 1, DeleteTopics: true}, Batons: []int32{2000001, 2000002},
		Brokers: []snapshot.Broker{{ID: 1, Epoch: 31, Since: at.Add(-time.Hour), Rack: rack("a")}, {ID: 3, Epoch: 33, Since: at.Add(-time.Hour), Rack: rack("c")}},
		Away:    []snapshot.Away{{ID: 2, Epoch: 32, Since: at}},
		Topics: []snapshot.Topic{
			{Name: "ledger", MinISR: snapshot.Setting[int32]{Value: 1, From: snapshot.FromStatic}, Unclean: snapshot.Setting[bool]{From: snapshot.FromStatic}, Partitions: []snapshot.Partition{
				{Replicas: []int32{2, 3}, Leader: -1, LeaderEpoch: 5, ISR: []int32{2}, PartitionEpoch: 4, ControllerEpoch: 7, Offline: []int32{2}, LastLeader: &snapshot.LastLeader{Broker: 2, Lost: at}}}},
			{Name: "orders", MinISR: setting, Unclean: snapshot.Setting[bool]{From: snapshot.FromStatic}, Partitions: []snapshot.Partition{
				{Replicas: []int32{2, 1}, Leader: 1, LeaderEpoch: 3, ISR: []int32{1}, PartitionEpoch: 2, ControllerEpoch: 7, Offline: []int32{2}},
				{Number: 1, Replicas: []int32{3, 1}, Leader: 3, LeaderEpoch: 1, ISR: []int32{3, 1}, PartitionEpoch: 1, ControllerEpoch: 6}}},
		}}
	d.Load = &snapshot.Load{Since: at.Add(-2 * time.Hour), Taken: at.Add(3 * time.Minute)}
	low, high := int64(783), int64(1448)
	written := at.Add(30 * time.Millisecond)
	return &fakeNode{
		stream: `0000008d 1d1bc321 {"seq":1,"at":"2026-12-23T23:42:26.046466327Z","kind":"role","epoch":1,"text":"Baton 2000001 (vm) claimed /controller: no active controller"}` + "\n",
		snapshot: func(topics []string) (*snapshot.Document, error) {
			some := *d
			if topics != nil {
				some.Topics = slices.DeleteFunc(slices.Clone(d.Topics), func(t snapshot.Topic) bool { return !slices.Contains(topics, t.Name) })
			}
			return &some, nil
		},
		st: Status{Instance: Instance{ID: 2000001, Name: "baton-a", Version: "v1.2.0", Mode: "active", Role: RoleActive, Ready: true, StartedAt: at.Add(-2 * time.Hour)},
			Holder: &Holder{ID: 2000001, Kind: HolderBaton, Instance: "baton-a", Since: at.Add(-time.Hour)}, Epoch: 7,
			ZooKeeper: ZooKeeper{Connected: true, SessionID: "0x10000a7c5f30003", TimeoutMS: 18000},
			Members:   []Member{{ID: 2000001, Name: "baton-a", Mode: "active", Version: "v1.2.0", Host: "host-a"}, {ID: 2000002, Name: "baton-b", Mode: "standby", Version: "v1.2.0", Host: "host-b"}},
			Brokers:   []Broker{{ID: 1, Epoch: 31, Rack: "a", Endpoints: []string{"PLAINTEXT://host-1:9092"}, Connected: true, Told: 3}, {ID: 3, Epoch: 33, Rack: "c", Endpoints: []string{"PLAINTEXT://host-3:9092"}, Connected: true, Told: 3}},
			Counts:    &Counts{Topics: 2, Partitions: 3, Offline: 1, UnderReplicated: 2, UnderMinISR: 1}, BadZnodes: []BadZnode{}, InProgress: []string{"old-clicks: being deleted, 12 replicas left, waits: brokers [2] are offline"}, Alarms: []Alarm{},
			Operations:     []Operation{{Kind: TopicDeletion, Topic: "old-clicks", Done: 24, Of: 36, WaitsFor: "brokers [2] are offline"}},
			OfflineBrokers: []OfflineBroker{{ID: 2, Since: at, Replicas: 2}}, OfflinePartitions: []string{"ledger-0"}},
		answer: entry.Answer{Journals: []entry.Holding{}, Unreached: []string{}, Missing: []string{}, Gone: []string{}, Entries: []entry.Entry{
			{Origin: "2000001-1795489200000", Seq: 41, Kind: entry.Decided, At: at, Epoch: 7, Trigger: "broker offline", Detail: "broker 2",
				Considered: [][]entry.Replica{{{ID: 2, InISR: true, Stood: "offline", Verdict: "offline"}, {ID: 1, InISR: true, Stood: "online", Verdict: "elected"}}}, Decisions: []entry.Decision{{Partition: "orders-0", Write: 12, Strategy: "offline election",
					From: entry.State{Leader: 2, ISR: []int32{2, 1}, Epoch: 2, Version: 1}, To: entry.State{Leader: 1, ISR: []int32{1}, Epoch: 3, Version: 1}}}},
			{Origin: "2000001-1795489200000", Seq: 42, Kind: entry.Learned, At: written, Epoch: 7, Outcomes: []entry.Outcome{{Partition: "orders-0", Write: 12, Result: "applied", Version: 2, MS: 30}}},
		}},
		measured: Measurement{Topic: "ledger", LeaderEpoch: 5, PartitionEpoch: 4, ISR: []int32{2}, Leader: 3, Doubts: []string{"replica 2 is offline and may have more records"}, TookMS: 3,
			Replicas: []Measured{{Broker: 2, InISR: true}, {Broker: 3, Epoch: 33, Log: &MeasuredLog{End: 52_417, EpochMin: 4, EpochMax: 4, LossMin: &low, LossMax: &high, From: "the last known log end offset of broker 2"}}}},
	}
}

func TestQueryErrors(t *testing.T) {
	n := exampleNode()
	h := localHandler(n, Options{})
	for path, want := range map[string]string{
		"/api/v1/problems?limit=x":               `400 limit="x": expected a number from 0 to 1000`,
		"/api/v1/problems?limit=1001":            `400 limit="1001": expected a number from 0 to 1000`,
		"/api/v1/topics?limit=-1":                `400 limit="-1": expected a number from 0 to 1000`,
		"/api/v1/explain/nope":                   "404 unknown topic nope",
		"/api/v1/explain/nope/0":                 "404 unknown topic nope",
		"/api/v1/explain/orders/9":               "400 topic orders has no partition 9",
		"/api/v1/explain/orders/x":               `400 "x": expected a partition number`,
		"/api/v1/can-stop/x":                     `400 "x": expected a broker id, or several, comma-separated`,
		"/api/v1/can-stop/9":                     "404 unknown broker 9: not registered, and without replicas",
		"/api/v1/can-stop/1?accept-offline=nope": "404 unknown topic nope",
		"/api/v1/whatif":                         `400 fail="": expected broker ids, comma-separated`,
		"/api/v1/whatif?fail=1,9":                "404 unknown broker 9: not registered, and without replicas",
		"/api/v1/why/orders/0?at=tonight":        `400 at="tonight": expected a time as in RFC 3339`,
	} {
		code, body := get(t, h, path)
		var e errorBody
		if err := json.Unmarshal([]byte(body), &e); err != nil || fmt.Sprint(code, " ", e.Error) != want || e.Kind != KindUsage {
			t.Errorf("%s: %d %s, want %s", path, code, body, want)
		}
	}
	if code, body := get(t, h, PathTopics+"?sort=x"); code != http.StatusBadRequest || !strings.Contains(body, "cannot sort by") {
		t.Errorf("an unknown column: %d %s", code, body)
	}
	n.snapshot = nil
	h = localHandler(n, Options{})
	for _, path := range []string{PathBrokers, PathTopics,
		PathExplain + "/orders/0", PathCanStop + "/1", PathWhatIf + "?fail=1"} {
		if code, body := get(t, h, path); code != http.StatusServiceUnavailable || !strings.Contains(body, "not active") {
			t.Errorf("%s without the cluster state: %d %s", path, code, body)
		}
	}
}

// localHandler answers requests without a connection as if they came over the socket.
func localHandler(n Node, o Options) http.Handler { return NewServer(n, o).handler(overSocket) }

const shareParameter = "share: for the page: requests with the same text may get the same answer for up to 5 s\n"
