package page

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/usage"
	"baton/testbed/dev"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/kit/tier"
)

// shown is what the page says at one moment.
type shown struct {
	Summary                          string
	Online, Offline, UnderReplicated string
	Brokers                          []string // id, leaders and replicas
	Topics                           []string // name and state
	TopicsAreOld                     bool
}

const readPage = `const figure = name => document.querySelector('.figure[data-key="' + name + '"] b')?.innerText;
const rows = (id, row) => [...document.querySelectorAll('#' + id + ' tbody tr')].map(r => row([...r.cells].map(c => c.textContent))).sort();
return { Summary: document.querySelector('h1').innerText, Online: figure('Brokers online'), Offline: figure('Offline partitions'),
  UnderReplicated: figure('Under-replicated'), Brokers: rows('brokers', c => [c[0], c[3], c[4]].join(' ')),
  Topics: rows('topics', c => c[0] + ' ' + c[5].split(' ')[0]), TopicsAreOld: byId('topic-table').classList.contains('old') }`

// watchPage notes how long the table of topics has contradicted the figures without being greyed.
const watchPage = `window.longest = 0; let since = Date.now();
setInterval(() => {
  const page = new Function(arguments[0])(), isWell = page.Offline === '0' && page.UnderReplicated === '0';
  if (!page.Offline || page.TopicsAreOld || isStale() || isWell === page.Topics.every(t => t.endsWith(' ok'))) since = Date.now();
  window.longest = Math.max(window.longest, Date.now() - since);
}, 100);`

// TestThePageShowsOneMoment compares the page with the commands, over a slow network.
func TestThePageShowsOneMoment(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	b, ctx := openBrowser(t), t.Context()
	screen, err := os.Create(filepath.Join(t.TempDir(), "screen"))
	must(t, err)
	defer screen.Close()
	binary, err := batonproc.Build(ctx)
	must(t, err)
	var socket string
	findSocket := func(_ context.Context, demo dev.Files, _ []string, _ io.Reader, _ io.Writer) bool {
		socket = demo.Socket
		return true
	}
	w, err := dev.Start(ctx, dev.Options{Page: true, Session: session, Controller: findSocket}, dev.NewScreen(screen, false))
	must(t, err)
	defer w.Close()
	must(t, errors.Join(w.CreateTopics(ctx), w.Produce(), w.Obey(ctx, "status")))
	ask := func(command string, answer any) error {
		r, err := batonproc.Run(ctx, binary, command, "-o", "json", "--socket", socket)
		return errors.Join(err, json.Unmarshal([]byte(r.Stdout), answer))
	}
	agrees := func(name, verdict string) {
		t.Helper()
		eventually(t, "page that agrees with the commands after "+name, func() error {
			var status admin.Status
			var topics usage.TopicList
			if err := errors.Join(ask("status", &status), ask("topics", &topics)); err != nil || status.Verdict == nil {
				return fmt.Errorf("no verdict: %w", err)
			}
			v, have := status.Verdict, shown{}
			want := shown{Summary: v.Summary, Online: fmt.Sprint(v.Counts.Brokers, " of 3"), Offline: fmt.Sprint(v.Counts.Offline),
				UnderReplicated: fmt.Sprint(v.Counts.UnderReplicated)}
			for _, row := range v.Brokers {
				want.Brokers = append(want.Brokers, fmt.Sprint(row.ID, row.Leaders, row.Replicas))
			}
			for _, row := range topics.Topics {
				want.Topics = append(want.Topics, fmt.Sprint(row.Name, " ", row.State))
			}
			slices.Sort(want.Topics)
			if b.run(readPage, &have); !reflect.DeepEqual(have, want) || !strings.Contains(v.Summary, verdict) {
				return fmt.Errorf("the page has %+v, and the commands %+v", have, want)
			}
			return nil
		})
		for _, width := range []int{390, 1280} {
			if b.resizeTo(width, 800); *pictures != "" {
				b.screenshot(filepath.Join(*pictures, fmt.Sprintf("after-%s-%d.png", name, width)))
			}
		}
	}
	text, err := os.ReadFile(screen.Name())
	must(t, err)
	b.resizeTo(1280, 800)
	b.devTools("Network.enable", map[string]any{}, nil)
	b.devTools("Network.emulateNetworkConditions",
		map[string]any{"offline": false, "latency": 300, "downloadThroughput": -1, "uploadThroughput": -1}, nil)
	url := string(regexp.MustCompile(`http://\S+`).Find(text))
	b.open(url)
	b.call(http.MethodPost, "/execute/sync", map[string]any{"script": watchPage, "args": []any{readPage}}, nil)
	agrees("start", "No problems")
	b.holds("the brokers are on the first screen", "document.querySelector('[data-broker=\"3\"]').getBoundingClientRect().bottom < 800")

	must(t, w.Kill(2))
	agrees("crash", "Broker 2 is offline")
	must(t, w.Restart(ctx, 2))
	agrees("return", "No problems")
	b.wait("It registered again at")
	must(t, w.Obey(ctx, "power failure"))
	b.wait("all 3 brokers failed", "Baton waited for the logs of", "That ended at")
	agrees("power-failure", "")
	var longest int64
	if b.run("return longest", &longest); time.Duration(longest)*time.Millisecond > 2*refresh {
		t.Errorf("the topics have contradicted the figures for %d ms", longest)
	}

	b.resize(390)
	b.open("about:blank")
	b.open(url + "#orders-1")
	b.wait("Sizes count one replica", "What happened")
	const isShown = "byId('explanation').innerText.includes('If broker') && document.activeElement === byId('explanation') && " +
		"byId('explanation').getBoundingClientRect().top < innerHeight - 100"
	b.holds("a link opens at its explanation, which has the focus", isShown)
	b.run("location.hash = '.'", nil)
	b.wait(`There is no topic "."`)
}

// refresh is how often the page asks for the verdict. A busy machine may delay one answer for as long again.
const refresh = 3 * time.Second
