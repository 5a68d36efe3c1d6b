package stories

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"text/tabwriter"

	"baton/docs"
	"baton/testbed/e2e/kafka"
)

var rewrite = flag.Bool("rewrite", false, "write the real outputs into docs/first-hour.md")

// guideStep matches a block of commands, and the block with their output if one follows.
var guideStep = regexp.MustCompile("(?s)```sh\n(.*?)```\n(\n```text\n(.*?)```\n)?")

// firstHour is a reader of docs/first-hour.md.
type firstHour struct {
	terminal
	ports  []int               // of Baton's listener and web page
	toPage func(string) string // replaces the test's addresses and paths by those of the page
}

// followFirstHour runs the commands of the guide, and compares the outputs that it shows. Afterwards the cluster has no trace of Baton.
func (s *story) followFirstHour() {
	h := s.beginFirstHour()
	const name = "first-hour.md"
	page := guideStep.ReplaceAllStringFunc(docs.Text(name), func(step string) string {
		parts := guideStep.FindStringSubmatch(step)
		out := h.follow(parts[1], parts[3])
		if parts[2] == "" {
			return step
		}
		return "```sh\n" + parts[1] + "```\n\n```text\n" + out + "```\n"
	})
	h.enter("wait $!")
	if *rewrite {
		s.must(os.WriteFile(filepath.Join("..", "..", "..", "docs", name), []byte(page), 0o644))
	}
	s.deleteTree("/baton")
}

func (s *story) beginFirstHour() firstHour {
	ports, err := kafka.ReservePorts(s.T, 2)
	s.must(err)
	temp, err := os.MkdirTemp("", "hour") // short enough for a socket
	s.must(err)
	s.Cleanup(func() { os.RemoveAll(temp) })
	sh := s.shell()
	names := []string{s.cluster.ConnectString(), "zk1:2181", "127.0.0.1:" + id(ports[0]), "10.0.0.5:9290", "127.0.0.1:9290", "10.0.0.5:9290",
		"127.0.0.1:" + id(ports[1]), "127.0.0.1:9190", sh.dir, "/home/ana", temp, "/home/ana/.local/state"}
	for _, b := range s.cluster.Brokers {
		names = append(names, b.Addr(), fmt.Sprintf("kafka%d:9092", b.ID()))
	}
	host, err := os.Hostname()
	s.must(err)
	hostName := regexp.MustCompile(`(?m)([(@]|, |  )` + regexp.QuoteMeta(host) + `\b`)
	toPage := func(out string) string {
		out = regexp.MustCompile(`/2000001-[0-9a-f]{8}/`).ReplaceAllString(out, "/2000001-41870263/") // it follows from ZooKeeper's port
		return hostName.ReplaceAllString(strings.NewReplacer(names...).Replace(out), "${1}ops1")
	}
	return firstHour{sh.open("XDG_STATE_HOME="+temp, "SUDO_USER=ana"), ports, toPage}
}

// follow runs a block of commands, and returns their output as the page should show it.
func (h firstHour) follow(commands, shown string) (out string) {
	h.prepare(commands)
	typed := strings.NewReplacer("kafka1:9092", h.cluster.Broker(1).Addr(), "10.0.0.5:9290", "127.0.0.1:"+id(h.ports[0]),
		"10.0.0.5", "127.0.0.1").Replace(commands)
	agrees := func(context.Context) (bool, error) {
		out = shortenedLike(shown, aligned(h.toPage(slowResignation.ReplaceAllString(h.enter(typed), ""))))
		if *rewrite || masked(out) == masked(shown) {
			return true, nil
		}
		return false, fmt.Errorf("first-hour.md shows for %s%s\nThe real output, which -rewrite writes, is:\n%s", commands, shown, out)
	}
	if strings.HasPrefix(commands, "baton status") || strings.HasPrefix(commands, "baton explain") { // a broker may not have answered yet
		h.eventually("the output of the page", agrees)
	} else if _, err := agrees(h.ctx); err != nil {
		h.Error(err)
	}
	return out
}

// prepare does what the page's text asks for before a block, and waits for what has happened by the time that a person has typed it.
func (h firstHour) prepare(commands string) {
	switch {
	case strings.Contains(commands, "--reach"):
	case strings.Contains(commands, "baton check"): // other tests run on this host
		h.enter(fmt.Sprintf("sed -i 's/:9290$/:%d/; s/:9190$/:%d/' baton.properties", h.ports[0], h.ports[1]))
	case commands == "baton status\n":
		h.await("baton status", ", ready\n")
	case strings.HasPrefix(commands, "baton explain"):
		h.await(strings.TrimSpace(commands), "Logs:")
	case commands == "baton compare\n":
		h.await("baton compare", "Watched for")
		h.must(h.cluster.CreateTopic(h.ctx, "payments", 6, 3))
		h.await("baton compare", "made 6 decisions")
	}
}

// await repeats a command until its output has all texts.
func (h firstHour) await(command string, texts ...string) {
	h.Helper()
	h.eventually(fmt.Sprintf("%q from %s", texts, command), func(context.Context) (bool, error) {
		out := h.enter(command + " || true")
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return false, fmt.Errorf("it prints:\n%s", out)
			}
		}
		return true, nil
	})
}

// slowResignation matches the warning of `handback` about a broker that a busy machine has kept from resigning in time.
var slowResignation = regexp.MustCompile(`(?s) +Baton has fenced broker .*? do not end\.\n`)

var columnGap = regexp.MustCompile(`(\S)  +`)

// aligned restores the columns of tables after names were replaced.
func aligned(output string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, columnGap.ReplaceAllString(output, "$1\t"))
	w.Flush()
	return regexp.MustCompile(` +\n`).ReplaceAllString(b.String(), "\n")
}

// shortenedLike keeps as many lines as the page shows before an ellipsis.
func shortenedLike(shown, output string) string {
	const ellipsis = "…\n"
	head, shortened := strings.CutSuffix(shown, ellipsis)
	if !shortened {
		return output
	}
	lines := strings.SplitAfter(output, "\n")
	return strings.Join(lines[:min(len(lines), strings.Count(head, "\n"))], "") + ellipsis
}

// varying matches what differs between two runs, or two releases of Baton.
var varying = regexp.MustCompile(`(?m)` + strings.Join([]string{
	`\d{4}-\d\d-\d\d[ T][\d:]+Z`, `(\d+ min )?[\d.]+ ?(ms|s|min)\b`, `ended at \d+`, // times and offsets
	`0x[0-9a-f]+`, `cluster id \S+`, `^Cluster: \S+`,
	`([Cc]ontroller epoch:?|at epoch|ours was) \d+`, `^\d \d+ -`, // ids and epochs
	`(controller:|controller is|now:|takeover:) broker \d`, `[Bb]roker \d (is the|has|claimed)`, // any broker may become the controller
	`observe(, version)? \d[^ ,]+`,
}, "|"))

func masked(output string) string {
	return varying.ReplaceAllString(columnGap.ReplaceAllString(output, "$1 "), "_")
}

func (s *story) deleteTree(path string) {
	children, _, err := s.cluster.Conn.Children(path)
	s.must(err)
	for _, child := range children {
		s.deleteTree(path + "/" + child)
	}
	s.must(s.cluster.Conn.Delete(path, -1))
}
