package dev

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/testbed/simbroker"
)

// TestPrompt: the prompt runs each command before it reads the next one.
func TestPrompt(t *testing.T) { inFakeTime(t, testPrompt) }

func testPrompt(t *testing.T, network simbroker.Network) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var out bytes.Buffer
	lines := "add\nadd broker\nexplain nothing-0\n" +
		"load\nhandover\nkill 9\nfly\nelect\nelect preferred nothing\nelect unclean payments\nelect preferred payments\nelect unclean ledger-0\nshrink payments\nshrink ledger-0\nshow ledger\nkill baton\nstart baton\nstart baton\nbaton status\nrestart 2\nrestart 3\nquit\n"
	err := Prompt(ctx, Options{Partitions: 2, Network: network}, NewScreen(&out, false), strings.NewReader(lines))
	text := out.String()
	t.Log(text)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Kafka clients can connect", "Baton 2000002 is the active controller",
		"unknown broker 9: expected 1 to 4", "expected add broker", "broker 4 runs, and is empty", "unknown command fly; try help", "expected TOPIC-N",
		"ledger-0: OFFLINE, ISR [", "is online but not in sync", "kill -9 Baton 2000002", "starting Baton 2000002",
		"unknown topic or partition nothing-0",
		"both Batons are running", "run this command in another terminal", "elect preferred TOPIC[-N]|all, or", "nothing: expected TOPIC-N",
		"payments: expected one partition, TOPIC-N", "5 partitions: 5 with a leader, 0 offline", "exactly once and in order"} {
		if !strings.Contains(text, want) {
			t.Errorf("expected %q", want)
		}
	}
	// Each partition gets a result line, whatever the controller answers.
	for _, id := range []string{"payments-0", "payments-1", "ledger-0"} {
		if !regexp.MustCompile(`(?m)  ` + id + `: (elected|[A-Z_]{5,}: .+)$`).MatchString(text) {
			t.Errorf("no election result for %s", id)
		}
	}
}

// Each requested partition gets a line, even if the response is an error or omits some partitions.
func TestElectAnswer(t *testing.T) {
	ids := []partition.ID{{Topic: "a"}, {Topic: "a", Number: 1}, {Topic: "b"}}
	req := electRequest(electUnclean, ids)
	if len(req.Topics) != 2 || !slices.Equal(req.Topics[0].Partitions, []int32{0, 1}) || req.ElectionType != 1 {
		t.Errorf("request %+v", req)
	}
	message := "try again later"
	resp := kmsg.NewPtrElectLeadersResponse()
	resp.Topics = []kmsg.ElectLeadersResponseTopic{{Topic: "a", Partitions: []kmsg.ElectLeadersResponseTopicPartition{
		{Partition: 0}, {Partition: 1, ErrorCode: kerr.ElectionNotNeeded.Code, ErrorMessage: &message}}}}
	if got, want := formatElection(resp, ids), "  a-0: elected\n  a-1: ELECTION_NOT_NEEDED: try again later\n  b-0: no result"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	resp.Topics, resp.ErrorCode = nil, kerr.NotController.Code
	if got := formatElection(resp, ids); strings.Count(got, "NOT_CONTROLLER: ") != 3 {
		t.Error(got)
	}
}

// An offline partition is a failure of the demo only if a replica could lead it.
func TestFinishWithAnOfflinePartition(t *testing.T) {
	inFakeTime(t, testFinishWithAnOfflinePartition)
}

func testFinishWithAnOfflinePartition(t *testing.T, network simbroker.Network) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var out bytes.Buffer
	err := Prompt(ctx, Options{Partitions: 1, Topics: 1, Network: network}, NewScreen(&out, false), strings.NewReader("shrink\n"))
	t.Log(out.String())
	if err != nil {
		t.Fatal(err)
	}
	if want := "2 partitions: 1 with a leader, 1 offline, 0 of these could have a leader"; !strings.Contains(out.String(), want) {
		t.Errorf("expected %q", want)
	}
}

// The session is longer than the test waits, so only the refused connections can have told the standby.
func TestKilledBatonIsReplacedBeforeItsSessionExpires(t *testing.T) {
	t.Parallel()
	w, err := Start(t.Context(), Options{Session: 40 * time.Second, Patience: 20 * time.Second}, NewScreen(t.Output(), false))
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for _, line := range []string{"handover", "kill baton"} { // a Baton that has handed over the role must not wait either
		if err := w.Obey(t.Context(), line); err != nil {
			t.Fatal(err)
		}
	}
	if b := w.active(); b != w.batons[0] {
		t.Errorf("active: %+v", b)
	}
}
