package admin

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"baton/cluster/job"
)

func TestTooManyElementsAreRefusedWhileReading(t *testing.T) {
	active := &relaying{fakeNode: exampleNode()}
	h := NewServer(active, Options{}).handler(overSocket)
	for _, c := range []struct {
		path, begin, item, end string
		n                      int
	}{
		{PathJob, `{"plan":{"steps":[`, `{},`, `{}]}}`, 3 * job.MaxSteps},
		{PathJob, `{"plan":{"steps":[{"logDirs":[`, `"",`, `""]}]}}`, 50_000},
		{PathJob, `{"plan":{"steps":[`, `{"after":[` + strings.Repeat("1,", 999) + `1]},`, `{}]}}`, 1_500},
		{PathJob, `{"choices":[`, `null,`, `{}]}`, 50_000},
		{PathJob, `{"who":`, `[`, strings.Repeat("]", 100) + `,"why":"` + strings.Repeat("x", 100_000) + `"}`, 100},
		{PathMeasureMany, `{"questions":[`, `{},`, `{}]}`, 50_000},
		{PathElectPreferred, `{"QUESTIONS":[`, `{},`, `{}]}`, 50_000},
		{PathElectMany, `{"choices":[{"shown":[`, `{},`, `{}]}]}`, 50_000},
		{PathElect, `{"choice":{"live":{`, `"1":1,`, `"1":1}}}`, 10_000},
		{PathDrain, `{"drain":{"brokers":[`, `1,`, `1]}}`, 30_000},
		{PathConfirmLoss, `{"confirm":{"losses":[`, `{},`, `{}]}}`, 2 * maxPartitions},
		{PathForget, `{"forget":{"acceptDataLoss":[`, `{},`, `{}]}}`, 2 * maxPartitions},
	} {
		text := c.begin + strings.Repeat(c.item, c.n) + c.end
		unread, w := strings.NewReader(text), httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, c.path, unread))
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "found more") || unread.Len() == 0 {
			t.Errorf("%s: status %d with %d bytes unread: %s", c.begin, w.Code, unread.Len(), w.Body)
		}
		refusedThroughZooKeeper(t, active, passed{Method: http.MethodPost, URI: c.path, Body: []byte(text)})
	}
	for _, uri := range []string{
		PathSnapshot + "?" + strings.Repeat("topic=a&", maxParameters), PathSnapshot + "?topic=" + strings.Repeat("a", maxURI),
		PathCanStop + "/" + strings.Repeat("1,", maxElements) + "1", PathWhatIf + "?fail=" + strings.Repeat("1%2C", maxElements) + "1",
	} {
		if code, text := get(t, h, uri); code != http.StatusBadRequest {
			t.Errorf("%.40s: status %d: %.200s", uri, code, text)
		}
		refusedThroughZooKeeper(t, active, passed{Method: http.MethodGet, URI: uri})
	}
}

func refusedThroughZooKeeper(t *testing.T, active *relaying, p passed) {
	t.Helper()
	resp, err := pass(t.Context(), &relaying{to: active}, p, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer closeBody(resp)
	if err := responseError(resp, theActive); KindOf(err) != KindUsage || !strings.Contains(err.Error(), "found more") {
		t.Errorf("%.40s %.40s through ZooKeeper: %v", p.URI, p.Body, err)
	}
}

func TestTheLargestJobIsRead(t *testing.T) {
	const step = `{"topic":"t","created":1,"partition":0,"before":[1,2,3],"after":[1,2,4],"size":1,"logDirs":["any","any","/a"]}`
	b, err := readBody(strings.NewReader(`{"plan":{"steps":[` + strings.Repeat(step+",", job.MaxSteps-1) + step + `]}}`))
	if err != nil || len(b.Plan.Steps) != job.MaxSteps {
		t.Fatal(err)
	}
}

func TestAClientThatSendsEverythingFirstGetsTheReason(t *testing.T) {
	c, _ := start(t, exampleNode(), zap.NewAtomicLevel())
	conn, err := net.Dial("unix", c.socket)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	text := `{"plan":{"steps":[` + strings.Repeat("{},", 1_000_000)
	_, err = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", PathJob, len(text), text)
	if err != nil {
		t.Fatal(err)
	}
	if answer, err := io.ReadAll(conn); !strings.Contains(string(answer), "at most 100,000 elements") {
		t.Errorf("%s, %v", answer, err)
	}
}

func TestNoMessageRepeatsALongRequest(t *testing.T) {
	core, logged := observer.New(zap.DebugLevel)
	n, long := exampleNode(), strings.Repeat("x", 20_000)
	h := localHandler(n, Options{Log: zap.New(core)})
	for _, r := range []*http.Request{
		httptest.NewRequest(http.MethodGet, "http://localhost"+PathExplain+"/"+long, nil),
		httptest.NewRequest(http.MethodGet, "http://localhost"+PathProblems+"?limit="+long, nil),
		httptest.NewRequest(http.MethodPost, "http://localhost"+PathLogLevel,
			strings.NewReader(`{"who": "`+long+`", "why": "`+long+`", "level": "`+long+`"}`)),
	} {
		w := httptest.NewRecorder()
		r.RemoteAddr, r.Header = "127.0.0.1:999", http.Header{"Content-Type": {"application/json"}}
		if h.ServeHTTP(w, r); w.Body.Len() > 2000 || !strings.Contains(w.Body.String(), "more bytes") {
			t.Errorf("%.40s: %d bytes: %.200s", r.URL.Path, w.Body.Len(), w.Body)
		}
	}
	for _, e := range logged.All() {
		if fields := fmt.Sprint(e.ContextMap()); len(fields) > 4000 {
			t.Errorf("the log has %d bytes for %q", len(fields), e.Message)
		}
	}
}
