package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"

	"baton/analysis/explain"
	"baton/analysis/verdict"
)

// underBaton returns how to ask a healthy cluster whose znodes name an active Baton with a standby. member has more keys for its znode.
func underBaton(t *testing.T, member string) func(string) result {
	return asking(t, "--zookeeper", scriptUnderBaton(t, healthyScript(), member).zooKeeper)
}

func scriptUnderBaton(t *testing.T, s script, member string) *scriptedCluster {
	c := startScript(t, s)
	here, _ := os.Hostname()
	const baton = `"name":"baton","version":"0.6.0","mode":"active"`
	create := func(path string, flags int32, data string) {
		if _, err := c.znodes.Create(path, []byte(data), flags, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(path, err)
		}
	}
	if err := c.znodes.Delete("/controller", -1); err != nil {
		t.Fatal(err)
	}
	create("/controller", zk.FlagEphemeral, `{"version":1,"brokerid":2000001,"timestamp":"1","baton":{`+baton+`}}`)
	create("/baton", 0, "")
	create("/baton/members", 0, "")
	create("/baton/members/2000001", zk.FlagEphemeral, fmt.Sprintf(`{%s,"host":%q,%s}`, baton, here, member))
	create("/baton/members/2000002", zk.FlagEphemeral, `{`+baton+`,"host":"other"}`)
	return c
}

// answering returns the key for an admin.listener that has one response.
func answering(t *testing.T, status int, body any) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body) // the command reports a broken response
	}))
	t.Cleanup(s.Close)
	return fmt.Sprintf(`"admin":%q`, s.Listener.Addr())
}

func TestAddressHasTheVerdictOfTheActiveBaton(t *testing.T) {
	t.Parallel()
	step := explain.Action{Do: "Read its log"}
	r := verdict.Report{ClusterID: "abc", Control: &verdict.Control{SelfID: 2000001}, Impact: verdict.Unnoticed,
		Headline: "Needs attention", Summary: "Broker 2 keeps crashing.", Step: &step, Brokers: []verdict.Load{{ID: 2, Crashing: true}},
		Causes: []verdict.Cause{{Kind: "broker-crashes", Impact: verdict.Unnoticed, Steps: []explain.Action{step}}}}
	ask := underBaton(t, answering(t, http.StatusOK, r))
	ask("status --exit-code").want(t, 6, "Needs attention. Broker 2 keeps crashing.", "and the active Baton")
	ask("can-stop 3").want(t, 1, "broker 2, which keeps crashing")
	ask("can-stop 3 --accept-offline-broker 2").want(t, 0, "(accepted)")
	ask("can-stop 1 --accept-offline-broker 2").want(t, 1, "would go offline", "pair-0")

	foreign, withoutSteps := r, r
	foreign.ClusterID, withoutSteps.Causes = "other", []verdict.Cause{{Kind: "alarm"}}
	for why, member := range map[string]string{
		"has no admin.listener": `"socket":""`,
		"uses TLS":              answering(t, http.StatusOK, r) + `,"adminProtocol":"https"`,
		"needs a login":         answering(t, http.StatusUnauthorized, nil),
		"another Baton answers": answering(t, http.StatusOK, foreign),
		"has sent no verdict":   answering(t, http.StatusOK, withoutSteps),
	} {
		ask := underBaton(t, member)
		ask("status --exit-code").want(t, 0, "All is well (", "the active Baton could not be asked", why,
			"Note: Brokers 1, 2 and 3 have registered less than a minute ago.")
		ask("can-stop 3").want(t, 0, "can be stopped", "less than a minute ago")
	}
}

func TestAddressWarnsOfAListenerThatBatonLacks(t *testing.T) {
	t.Parallel()
	ask := underBaton(t, `"reach":{"limited":[{"name":"CLIENT","clients":"clients","reason":"Baton has no such listener"}]}`)
	ask("status --exit-code").want(t, 6, "Some clients cannot create topics. Clients of listener CLIENT cannot reach the controller.")
}

func TestStatusOfAStoppedBatonAsksTheLeaders(t *testing.T) {
	t.Parallel()
	c := startScript(t, forOrders(func() *kerr.Error { return kerr.NotLeaderForPartition }))
	file := filepath.Join(t.TempDir(), "baton.properties")
	settings := "node.id=2000001\nlisteners=PLAINTEXT://127.0.0.1:0\nadmin.listener=\nzookeeper.connect=" + c.zooKeeper
	if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	asking(t, "--config", file)("status --exit-code").want(t, 7, "reading the status from ZooKeeper", "Broker 1 refuses to lead orders-0")
}
