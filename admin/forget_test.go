package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"baton/analysis/whatif"
)

func (f *fakeNode) ForgetPlan(_ context.Context, broker int32) (*whatif.ForgetPlan, error) {
	return &whatif.ForgetPlan{Broker: broker, Replicas: 2, Deletions: []string{"old-clicks"}, Reassignments: []string{},
		AtStake: []whatif.Stake{{Topic: "ledger", LeaderEpoch: 5, Risk: "only-in-sync", Online: []int32{3}, NewestBroker: 33,
			Then: whatif.BestReplica}}}, nil
}

func (f *fakeNode) ForgetBroker(_ context.Context, _ int32, _ []whatif.Stake, req Request) error {
	f.reqs = append(f.reqs, req)
	return nil
}

// A body without a broker must not forget broker 0.
func TestForgetRejectsBadRequests(t *testing.T) {
	n := &fakeNode{}
	h := localHandler(n, Options{})
	send := func(method, path, text string) string {
		r := httptest.NewRequest(method, path, strings.NewReader(text))
		r.RemoteAddr, r.Host = "127.0.0.1:999", "127.0.0.1:9190"
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w.Body.String()
	}
	for _, text := range []string{`{}`, `{"forget":{}}`, `{"forget":{"broker":-1}}`} {
		if got := send(http.MethodPost, PathForget, text); !strings.Contains(got, "expected the id of a broker") || len(n.reqs) > 0 {
			t.Errorf("%s: %s", text, got)
		}
	}
	if got := send(http.MethodGet, PathForget+"/1,2", ""); !strings.Contains(got, "expected the id of one broker") {
		t.Error(got)
	}
	if got := send(http.MethodPost, PathForget, `{"who":"ann","forget":{"broker":0}}`); strings.Contains(got, "error") || len(n.reqs) != 1 {
		t.Error(got)
	}
}
