package admin_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"baton/admin"
	"baton/admin/admintest"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

// described sends requests to a Baton, and has a library validate each response against the openapi.json of that Baton.
type described struct {
	*cluster
	api        *openapi3.T
	operations map[string]*openapi3.Operation // by route, such as "GET /version"
	succeeded  map[string]bool
	failures   map[string]string // the last one of each route
}

func describe(c *cluster, b *baton) *described {
	api, err := openapi3.NewLoader().LoadFromData(serve(b, http.MethodGet, admin.PathOpenAPI, "").Body.Bytes())
	c.must(err)
	c.must(api.Validate(c.Context()))
	// The document allows more keys, because later releases add some. This release must send none that it does not describe.
	for _, s := range api.Components.Schemas {
		s.Value.WithoutAdditionalProperties()
	}
	d := &described{c, api, map[string]*openapi3.Operation{}, map[string]bool{}, map[string]string{}}
	for path, item := range api.Paths.Map() {
		for method, operation := range item.Operations() {
			d.operations[method+" "+path] = operation
		}
	}
	return d
}

func serve(b *baton, method, target, body string) *httptest.ResponseRecorder {
	ctx, cancel := context.WithTimeout(b.c.Context(), time.Minute) // the stream of a journal has no end
	defer cancel()
	w := httptest.NewRecorder()
	b.server.SocketHandler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body)))
	return w
}

// send sends a request of a route. text is the path and query, or the body of a command; without it, the route's example is sent.
func (d *described) send(b *baton, route, text string) (last map[string]any) {
	d.Helper()
	method, target, _ := strings.Cut(route, " ")
	operation, body := d.operations[route], ""
	if method == http.MethodPost {
		request := operation.RequestBody.Value.Content.Get("application/json")
		example, _ := json.Marshal(request.Example)
		body = cmp.Or(text, string(example))
		d.validate("the request "+route, request.Schema, []byte(body))
	} else {
		target = cmp.Or(text, exampleTarget(target, operation))
	}
	w := serve(b, method, target, body)
	media, _, _ := mime.ParseMediaType(w.Header().Get("Content-Type"))
	content := cmp.Or(operation.Responses.Status(w.Code), operation.Responses.Default()).Value.Content.Get(media)
	if content == nil {
		d.Fatalf("%s: openapi.json has no response with status %d and type %q", route, w.Code, media)
	}
	switch media {
	case "application/json":
		last = d.validate(route, content.Schema, w.Body.Bytes())
	case "application/x-ndjson":
		for line := range bytes.Lines(w.Body.Bytes()) {
			last = d.validate(route, content.Schema, line)
		}
	default:
		d.must(content.Schema.Value.VisitJSON(w.Body.String()))
	}
	if w.Code == http.StatusOK && (method == http.MethodGet || last["done"] == true && last["error"] == nil) {
		d.succeeded[route] = true
	} else {
		d.failures[route] = fmt.Sprintf("status %d, %s", w.Code, w.Body)
	}
	return last
}

func exampleTarget(path string, operation *openapi3.Operation) string {
	query := url.Values{}
	for _, p := range operation.Parameters {
		switch example, _ := p.Value.Example.(string); {
		case p.Value.In == openapi3.ParameterInPath:
			path = strings.Replace(path, "{"+p.Value.Name+"}", example, 1)
		case example != "" && p.Value.Name != "limit": // long lists show more
			query.Set(p.Value.Name, example)
		}
	}
	return path + "?" + query.Encode()
}

func (d *described) validate(what string, schema *openapi3.SchemaRef, text []byte) map[string]any {
	d.Helper()
	var value any
	d.must(json.Unmarshal(text, &value))
	if err := schema.Value.VisitJSON(value, openapi3.EnableFormatValidation()); err != nil {
		d.Errorf("%s does not fit openapi.json; correct its example in admin/reference_test.go, and run make docs: %.1000v", what, err)
	}
	object, _ := value.(map[string]any)
	return object
}

// sendExamples sends the example of each route that is wanted.
func (d *described) sendExamples(b *baton, wanted func(route string) bool) {
	d.Helper()
	for _, route := range slices.Sorted(maps.Keys(d.operations)) {
		if wanted(route) {
			d.send(b, route, "")
		}
	}
}

func isQuery(route string) bool { return strings.HasPrefix(route, "GET ") }

// handsBack is content when a broker has claimed the role. A simulated one does not tell the others.
type handsBack struct{ admin.Node }

func (h handsBack) Handback(ctx context.Context, req admin.Request, progress func(string)) (admin.Handback, error) {
	result, err := h.Node.Handback(ctx, req, progress)
	if admin.KindOf(err) == admin.KindPartly {
		err = nil
	}
	return result, err
}

// TestRealAnswersFitOpenAPI needs a successful answer of each route. It sends the example of a new route by itself.
func TestRealAnswersFitOpenAPI(t *testing.T) {
	inCluster(t, true, func(c *cluster, active, standby, _ *baton) {
		d := describe(c, active)
		settle := func() { time.Sleep(20 * time.Second) }
		ask := func() {
			settle()
			d.sendExamples(active, isQuery)
			d.sendExamples(standby, isQuery)
		}
		ask()
		d.send(active, "POST /api/v1/takeover", "")

		// Broker 4 fails with the only in-sync replica of ledger-0, while broker 5 is offline and misses that.
		start := func(id int32) *simbroker.Broker {
			return testcluster.StartBroker(c.T, testcluster.OnHost(c.net, fmt.Sprint("10.0.2.", id),
				testcluster.Options(id, zooKeeperHost+":2181", 6*time.Second)))
		}
		fourth, fifth := start(4), start(5)
		c.put("/brokers/topics/ledger", `{"version":2,"partitions":{"0":[4,5],"1":[4,5]}}`)
		ask()
		c.must(fifth.Crash(simbroker.CrashOptions{}))
		settle()
		c.must(fourth.Crash(simbroker.CrashOptions{}))
		settle()
		c.must(fifth.Start(c.Context()))
		ask()
		d.send(active, "GET /api/v1/forget-broker/{broker}", "/api/v1/forget-broker/4")
		d.send(active, "POST /api/v1/measure-many", "")
		choice := func(partition int) string {
			question := fmt.Sprintf(`{"question": {"topic": "ledger", "partition": %d, "candidate": "longest"}}`, partition)
			measured, _ := d.send(active, "POST /api/v1/measure", question)["result"].(map[string]any)
			return fmt.Sprintf(`{"topic": "ledger", "partition": %d, "unclean": true, "leader": 5, "partitionEpoch": %v, "live": {"5": %d}}`,
				partition, measured["partitionEpoch"], fifth.Epoch())
		}
		d.send(active, "POST /api/v1/elect", `{"choice": `+choice(0)+`}`)
		d.send(active, "POST /api/v1/elect-many", `{"choices": [`+choice(1)+`]}`)
		ask()
		losses, _ := json.Marshal(d.send(active, "GET /api/v1/losses", ""))
		d.send(active, "POST /api/v1/confirm-loss", `{"confirm": `+string(losses)+`}`)
		d.send(active, "POST /api/v1/forget-broker", `{"forget": {"broker": 4}}`)

		d.send(active, "POST /api/v1/job/pause", "") // it is refused, because there is no job
		d.send(active, "POST /api/v1/job", `{"plan": {"command": "move", "offline": [4], "steps": [`+
			`{"topic": "orders", "partition": 0, "before": [1, 2, 3], "after": [1, 2, 5]}]}}`)
		d.send(active, "POST /api/v1/job/pause", "")
		ask()
		d.send(active, "POST /api/v1/job/resume", "")
		d.send(active, "POST /api/v1/job/cancel", "{}")
		journals, err := active.Journals()
		c.must(err)
		d.send(active, "GET /api/v1/journals/{origin}", "/api/v1/journals/"+journals[0].Origin)
		for _, below := range []string{"/partitions/0/state", "/partitions/0", "/partitions/1/state", "/partitions/1", "/partitions", ""} {
			c.must(c.zk.Delete("/brokers/topics/ledger"+below, -1))
		}
		settle()
		d.send(active, "POST /api/v1/unknown-logs", "")
		c.put("/brokers/topics/ledger", `{"version":2,"partitions":{"0":[4,5],"1":[4,5]}}`)
		settle()

		d.sendExamples(active, func(route string) bool { return !d.succeeded[route] && !strings.HasPrefix(route, "POST /api/v1/hand") })
		ask()
		d.send(active, "POST /api/v1/handover", "")
		settle()
		d.send(&baton{c: c, server: admin.NewServer(handsBack{standby}, admin.Options{})}, "POST /api/v1/handback", "")
		for _, rt := range admin.Routes() {
			if route := rt.Method + " " + strings.TrimSuffix(rt.Path, "{$}"); rt.Method != "" && rt.Access != admin.ForBatons &&
				!d.succeeded[route] {
				c.Errorf("%s has had no successful answer. Run make docs, or send it in this test in a state in which it works: %s",
					route, d.failures[route])
			}
		}
	})
}

// The clusters of tests are too small for numbers of 64 bits.
func TestEachIntegerHasAFormat(t *testing.T) {
	w := httptest.NewRecorder()
	admin.NewServer(admintest.Node{}, admin.Options{}).Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, admin.PathOpenAPI, nil))
	text := w.Body.String()
	if all := strings.Count(text, `"type": "integer"`); all == 0 || all != strings.Count(text, `"format": "int`) {
		t.Errorf("openapi.json has %d integers, and not as many formats", all)
	}
	api, err := openapi3.NewLoader().LoadFromData(w.Body.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if size := api.Components.Schemas["Partition"].Value.Properties["sizes"].Value.Items.Value; size.Format != "int64" {
		t.Errorf("a size has the format %q", size.Format)
	}
}
