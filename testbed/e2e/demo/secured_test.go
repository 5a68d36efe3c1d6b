package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"baton/testbed/dev"
	"baton/testbed/e2e/kafka"
)

// Kafka's own tools work with the client properties of `baton dev --secure`, and get the errors that it announces.
func TestToolsOnSecuredDemo(t *testing.T) {
	kafka.RequireJava(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	bin := t.TempDir()
	if err := kafka.Scripts(ctx, bin, kafka.DefaultVersion); err != nil {
		t.Fatal(err)
	}
	// Java needs longer than the demo's 3 s on a busy machine.
	w, err := dev.Start(ctx, dev.Options{Secure: true, Topics: 1, Partitions: 2, Session: 20 * time.Second}, dev.NewScreen(io.Discard, false))
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.CreateTopics(ctx); err != nil {
		t.Fatal(err)
	}
	run := func(line string) (string, error) {
		cmd := exec.CommandContext(ctx, "sh", "-c", line)
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		t.Logf("%s\n%s%v", line, out, err)
		return string(out), err
	}
	commands := regexp.MustCompile(`(?m)^  (kafka-topics\.sh .*)$`).FindAllStringSubmatch(w.Guide(), -1)
	if len(commands) != 2 {
		t.Fatalf("expected a command for each user:\n%s", w.Guide())
	}
	if out, err := run(commands[0][1]); err != nil || !strings.Contains(out, "Created topic invoices") {
		t.Error("the administrator cannot create a topic")
	}
	if out, err := run(commands[1][1]); err == nil || !strings.Contains(out, "Authorization failed") {
		t.Error("the restricted user is not refused")
	}
	list, _, _ := strings.Cut(commands[0][1], " --create")
	if out, err := run(list + " --list"); err != nil || !strings.Contains(out, "invoices") || strings.Contains(out, "mine") {
		t.Error("unexpected list of topics")
	}
}
