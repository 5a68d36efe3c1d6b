package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/controller/journal/entry"
)

// recorded is what two Batons have on record of the death of broker 1, and of what came of it.
func recorded() entry.Answer {
	at := func(ms int) time.Time {
		return time.Date(2024, 5, 6, 3, 0, 0, 0, time.UTC).Add(time.Duration(ms) * time.Millisecond)
	}
	const first, second = "2000001-1714950000000", "2000002-1714960000000"
	was := entry.State{Leader: 1, Epoch: 4, ISR: []int32{1, 2, 3}, Version: 7}
	dead := entry.State{Leader: 2, Epoch: 5, ISR: []int32{2, 3}, Version: 7}
	grown := entry.State{Leader: 2, Epoch: 5, ISR: []int32{2, 3, 1}, Version: 8}
	return entry.Answer{
		Entries: []entry.Entry{
			{Origin: first, Seq: 1, At: at(0), Kind: entry.Role, Epoch: 7, Text: "Baton 2000001 (one) claimed /controller: nobody holds"},
			{Origin: first, Seq: 2, At: at(900), Kind: entry.Noted, Epoch: 7, Notes: []entry.Note{{Kind: "broker", Text: "broker 1 is offline"}}},
			{Origin: first, Seq: 3, At: at(901), Kind: entry.Decided, Epoch: 7, Trigger: "BrokersChanged", Detail: "broker 1 is offline",
				Considered: [][]entry.Replica{{{ID: 1, InISR: true, Stood: "offline", Verdict: "is offline"}, {ID: 2, InISR: true, Stood: "alive", Verdict: "leads"},
					{ID: 3, InISR: true, Stood: "alive", Verdict: "could lead, but comes later"}}},
				Decisions: []entry.Decision{{Partition: "orders-3", Write: 9, Strategy: "offline", From: was, To: dead}}},
			{Origin: first, Seq: 4, At: at(908), Kind: entry.Learned, Epoch: 7, Outcomes: []entry.Outcome{{Partition: "orders-3", Write: 9, Result: entry.Applied, Version: 8, MS: 7}}},
			{Origin: first, Seq: 5, At: at(909), Kind: entry.Sent, Epoch: 7, Broker: 2, Request: "LeaderAndIsr", ID: 12, Partitions: map[string]string{"orders": "3"}},
			{Origin: first, Seq: 6, At: at(909), Kind: entry.Sent, Epoch: 7, Broker: 3, Request: "LeaderAndIsr", ID: 13, Partitions: map[string]string{"orders": "0-3"}},
			{Origin: first, Seq: 7, At: at(912), Kind: entry.Answered, Epoch: 7, Broker: 2, Request: "LeaderAndIsr", ID: 12, MS: 3},
			{Origin: first, Seq: 8, At: at(1400), Kind: entry.Command, Text: "handover to 2000002", Who: "ann@h1", Why: "maintenance of h1"},
			{Origin: second, Seq: 1, At: at(1500), Kind: entry.Role, Epoch: 8, Text: "Baton 2000002 (two) claimed /controller: handed over"},
			{Origin: second, Seq: 2, At: at(9000), Kind: entry.Decided, Epoch: 8, Trigger: "AlterPartition", Cause: "AlterPartition of broker 2",
				Considered: [][]entry.Replica{{{ID: 1, Stood: "alive", Verdict: "is not in the ISR"}, {ID: 2, InISR: true, Stood: "alive", Verdict: "leads"},
					{ID: 3, InISR: true, Stood: "alive", Verdict: "could lead, but the leader stays"}}},
				Decisions: []entry.Decision{{Partition: "orders-3", Write: 2, Strategy: "isr-change", To: grown,
					From: entry.State{Leader: 2, Epoch: 5, ISR: []int32{2, 3}, Version: 8}}}},
			{Origin: second, Seq: 3, At: at(9004), Kind: entry.Learned, Epoch: 8, Outcomes: []entry.Outcome{{Partition: "orders-3", Write: 2, Result: entry.Applied, Version: 9, MS: 4}}},
		},
		Journals: []entry.Holding{}, Unreached: []string{}, Missing: []string{},
		Gone: []string{"Baton 2000001 is not running; its journal is known up to entry 8, 2024-05-06T03:00:01.4Z"},
	}
}

func TestHistory(t *testing.T) {
	n := &fakeNode{answer: recorded()}
	socket := serve(t, n)
	for _, o := range outputs {
		r := command(t, nil, "history", "--socket", socket, "-o", o, "--topic", "orders", "--since", "2024-05-06T02:00:00Z", "--limit", "7")
		r.want(t, 0)
		golden(t, "history-"+o, r.out)
	}
	r := command(t, nil, "history", "--socket", socket, "--details", "--since", "2024-05-06T02:00:00Z", "--until", "2024-05-06T04:00:00Z", "--topic", "orders", "--limit", "7")
	r.want(t, 0)
	golden(t, "history-details", r.out)
	if f := n.filter; f.Topic != "orders" || f.Limit != 7 || f.Partition != nil || f.Tellings || f.Since.Hour() != 2 || f.Until.Hour() != 4 {
		t.Errorf("asked for %+v", f)
	}
	n.answer = entry.Answer{Unreached: []string{"Baton 2000002 (two): no route to host"}, Missing: []string{"entries 4 to 9 of the journal 2000001-1"}}
	r = command(t, nil, "history", "--socket", socket)
	r.want(t, 4, "No entries.", "Unreachable: Baton 2000002 (two): no route to host", "Missing: entries 4 to 9")
	for _, bad := range [][]string{{"--since", "yesterday"}, {"--until", "noon"}, {"--limit", "0"}} {
		command(t, nil, append([]string{"history", "--socket", socket}, bad...)...).want(t, 2, bad[0])
	}
	out := &seen{grew: make(chan struct{})} // watched, what is missing is part of what is shown
	ctx, interrupt := context.WithCancel(t.Context())
	code := make(chan int, 1)
	go func() {
		code <- (&app{in: strings.NewReader(""), out: out, errs: out}).main(ctx, []string{"history", "--socket", socket, "--watch"})
	}()
	out.until(t, "Unreachable: ")
	interrupt()
	if c := <-code; c != 0 {
		t.Errorf("watched until interrupted: exit code %d", c)
	}
	n.err = admin.Unreachable("no disk")
	command(t, nil, "history", "--socket", socket).want(t, 5, "no disk")
	command(t, nil, "history", "--socket", "/none").want(t, 5, "no running Baton answers")
}

func TestWhySaysThatAnotherControllerHasDecidedSince(t *testing.T) {
	for leaderEpoch, outdated := range map[int32]bool{5: false, 6: true} {
		n := &fakeNode{answer: recorded(), snapshot: func([]string) *snapshot.Document {
			partitions := []snapshot.Partition{{Number: 3, Leader: 3, LeaderEpoch: leaderEpoch, ISR: []int32{3}}}
			topics := []snapshot.Topic{{Name: "orders", Partitions: partitions}}
			return &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version, Topics: topics}
		}}
		r := command(t, nil, "why", "orders-3", "--socket", serve(t, n))
		if r.want(t, 0); strings.Contains(r.out, "now has leader 3, ISR 3 and leader epoch") != outdated {
			t.Errorf("with leader epoch %d: %s", leaderEpoch, r.out)
		}
	}
}

func TestWhy(t *testing.T) {
	n := &fakeNode{answer: recorded()}
	socket := serve(t, n)
	for _, o := range outputs {
		r := command(t, nil, "why", "orders-3", "--socket", socket, "-o", o)
		r.want(t, 0)
		golden(t, "why-"+o, r.out)
	}
	if f := n.filter; f.Topic != "orders" || *f.Partition != 3 || !f.Tellings || !f.Until.IsZero() {
		t.Errorf("asked for %+v", f)
	}
	r := command(t, nil, "why", "orders-3", "--socket", socket, "--at", "2024-05-06T03:00:05Z")
	r.want(t, 0, "leader 2, ISR 2,3, leader epoch 5")
	if strings.Contains(r.out, "\nISR:") || n.filter.Until.IsZero() {
		t.Errorf("what came later is in it: %s", r.out)
	}
	command(t, nil, "why", "orders-3", "--socket", socket, "--at", "2024-05-06T03:00:00Z").want(t, 1, "no decision found", "in the available journals")
	n.answer.Unreached = []string{"Baton 2000002 (two): no route to host"}
	command(t, nil, "why", "orders-3", "--socket", socket).want(t, 4, "leader 2", "Unreachable: Baton 2000002 (two)")
	n.answer = entry.Answer{}
	command(t, nil, "why", "orders-4", "--socket", socket).want(t, 1, "no decision about orders-4 in the available journals")
	command(t, nil, "why", "orders", "--socket", socket).want(t, 2, "TOPIC-NUMBER")
	command(t, nil, "why", "orders-3", "--socket", socket, "--at", "noon").want(t, 2, "--at")
	command(t, nil, "why", "--socket", socket).want(t, 2)
}

func TestLinesFitTheTerminal(t *testing.T) {
	h := history{Events: []entry.Event{{Text: "broker 2 is offline: 1,397 partitions have a new leader, 2 have none"}, {Text: "x\x1b[2Jy" + strings.Repeat("z", 50)}}}
	var out strings.Builder
	eventTable(&out, h, 60)
	for line := range strings.Lines(out.String()) {
		if len([]rune(line)) > 61 {
			t.Errorf("%q has %d characters", line, len(line))
		}
	}
	if text := strings.Join(strings.Fields(out.String()), " "); !strings.HasSuffix(text, "broker 2 is offline: 1,397 partitions have a new leader, 2 have none") || strings.Contains(text, "\x1b") {
		t.Errorf("%s", out.String())
	}
	out.Reset()
	eventTable(&out, h, 0)
	if strings.Count(out.String(), "\n") != 2 {
		t.Errorf("not a terminal, but broken into lines:\n%s", out.String())
	}
}

func TestCauseOfANewPartition(t *testing.T) {
	for isNew, want := range map[bool]string{true: "the topic was created", false: "an earlier change of the partition"} {
		var why strings.Builder
		stepTable(&why, &entry.Step{Trigger: "Committed", New: isNew})
		details := entryLines(entry.Entry{Kind: entry.Decided, Trigger: "Committed", Decisions: []entry.Decision{{New: isNew}}})
		if !strings.Contains(why.String(), want) || !strings.Contains(details[0], want) {
			t.Errorf("want %q in %s and in %s", want, &why, details)
		}
	}
}

// Any event can end the wait of a decision, and the name of its type says nothing to an operator.
func TestEachEventHasACauseInWords(t *testing.T) {
	withDetail := []string{"Claimed", "TopicsChanged", "TopicConfigRead", "DefaultsChanged", "BrokerReplied", "Call"}
	files, _ := filepath.Glob("../../controller/api/*.go")
	events := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`func \((\w+)\) event\(\)`).FindAllStringSubmatch(string(source), -1) {
			events++
			if name := found[1]; triggerTexts[name] == "" && !slices.Contains(withDetail, name) && name != "RoleLost" {
				t.Errorf("triggerTexts lacks %s", name)
			}
		}
	}
	if events < len(triggerTexts) {
		t.Errorf("only %d events were found", events)
	}
}
