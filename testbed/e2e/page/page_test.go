// Package page tests the verdict and the web page: in a browser, and on clusters of simulated brokers.
package page

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/analysis/verdict"
	"baton/cluster/job"
	"baton/docs"
	"baton/internal/units"
)

var (
	pictures  = flag.String("pictures", "", "write screenshots of each state into this directory")
	onlyShown = flag.Bool("only-shown", false, "with -pictures, write only the screenshots that the README or the manual shows")
)

// isShown reports whether the README or the manual shows a screenshot.
func isShown(t testing.TB, file string) bool {
	t.Helper()
	pages, err := docs.Pages("../../..")
	must(t, err)
	for _, text := range pages {
		if strings.Contains(text, "page/"+filepath.Base(file)+")") {
			return true
		}
	}
	return false
}

// TestStates shows each state on a phone, a laptop and a wall monitor.
func TestStates(t *testing.T) {
	t.Parallel()
	b, s := openBrowser(t), newStage(t, nil)
	look := func(name string) {
		for _, width := range []int{390, 1440, 2560} {
			b.resize(width)
			b.holds(name+": nothing is cut off", "document.documentElement.scrollWidth <= innerWidth")
			b.holds(name+": the first screen has the verdict and the start of the first card", "[...document.querySelectorAll('.verdict, #causes h3')].slice(0, 2).every(e => e.getBoundingClientRect().bottom < "+
				"(innerWidth > 2000 ? 700 : 480))") // a wall monitor has larger letters
			b.holds(name+": the page is as wide as the window, and aligned with its head", "byId('verdict').offsetWidth > 0.8 * innerWidth && byId('verdict').offsetLeft === byId('head').firstChild.offsetLeft")
			b.holds(name+": a finger hits the buttons", "innerWidth > 390 || [...document.querySelectorAll('button')].every(e => !e.checkVisibility() || e.offsetHeight >= 36)")
			b.holds(name+": the brokers are near", "byId('brokers').offsetTop < 2000")
			if *pictures == "" || width == 2560 {
				continue
			}
			for _, scheme := range []string{"dark", "light"} {
				b.media("prefers-color-scheme", scheme)
				must(t, os.MkdirAll(*pictures, 0o750))
				b.screenshot(filepath.Join(*pictures, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)))
			}
		}
	}
	for _, scene := range scenes {
		s.set(scene.facts, "")
		b.open(s.url)
		b.wait(scene.verdict, "16 Nov 02:14") // an event of last week has its date
		b.wait("Busiest partitions", "A step is")
		if scene.facts().Cluster.Controller.Watching {
			b.wait("1,214 decisions")
		}
		b.holds("requests of clients are no events", "!byId('events').innerText.includes('create topics')")
		b.holds("the title names the cluster", "document.title.endsWith('shop · Baton')")
		look(scene.name)
	}
	b.media("forced-colors", "active")
	b.holds("buttons have a border in forced colours", "getComputedStyle(document.querySelector('form button')).borderTopWidth === '1px'")
	b.media("forced-colors", "none")

	s.set(shop(nil), "api")
	b.wait("This page has no connection to its Baton")
	b.holds("no verdict without fresh data", "document.title.startsWith('?') && !document.querySelector('.ok') && document.querySelector('#head time.bad')")
	b.holds("a link to the other Baton", `document.querySelector('.verdict a[href="http://host-b.example:9190/"]')`)
	look("disconnected")
	s.set(shop(nil), "")
	b.wait("All is well")

	resp, err := http.Get(s.url)
	must(t, err)
	defer resp.Body.Close()
	if size, _ := io.Copy(io.Discard, resp.Body); size > 70_000 {
		t.Errorf("the page has %d bytes", size)
	}
}

// TestChanges keeps one page open while the cluster changes. Its request for events never gets a response.
func TestChanges(t *testing.T) {
	t.Parallel()
	b, s := openBrowser(t), newStage(t, nil)
	s.set(shop(nil), "events")
	b.open(s.url + "#orders-37")
	b.wait("All is well", "orders-37: leader 2 is the preferred leader")
	b.run(`document.querySelector('[data-broker="3"]').click()`, nil)
	b.wait("kafka-3.example, rack c", "It can be stopped", "If broker 3 failed now: 20 partitions would get another leader")
	b.holds("the brokers are one stop for the Tab key", `document.querySelectorAll('.broker[tabindex="0"]').length === 1`)

	s.set(shop(nil, 2), "events")
	b.wait("Broker 2 is offline for 9 min", "Do not stop it now", "60 partitions would reject writes", "orders-37: leader 3, because the preferred leader 2 is offline")
	b.holds("the offline broker is the first row", `document.querySelector('#brokers tbody tr').innerText.trim().split(/\s+/).join(' ') ===
		'2 kafka-2.example b 0 61 – – offline for 9 min'`)
	b.holds("hosts name a cluster without a name",
		`clusterName({ ...report.value, clusterName: '' }) === 'Kafka on kafka-1.example and 2 more'`)
	b.holds("the command that loses records is folded", "!document.body.innerText.includes('elect unclean')")
	b.holds("its warning is not", "document.querySelector('#causes .loses summary').innerText.includes('This can lose records')")
	b.run(`const d = document.querySelector('#causes .loses'); d.open = true; d.querySelector('button').focus(); getSelection().selectAllChildren(d.querySelector('code'))`, nil)
	s.set(shop(func(f *verdict.Facts) {
		f.Now, f.Healthy.Partitions, f.Work = night.Add(time.Minute), 39, []string{"12 offline partitions wait, see baton explain orders-1"}
		f.Work = append(f.Work, "ann says: controller drain 2") // what a user has written is not rewritten
		f.Control.Batons[0].CannotLead = "it reaches no broker" // another card comes first
	}, 2), "events")
	b.wait("100\n\nin 2 topics", "Broker 2 is offline for 10 min", "12 offline partitions wait, see baton explain orders-1",
		"says: controller drain 2", "This can lose records")
	b.holds("selection and focus stay", `String(getSelection()) === 'baton forget-broker 2' && document.activeElement.dataset.copy`)

	b.run(`document.querySelector('[data-broker="1"] button').dispatchEvent(
		new KeyboardEvent('keydown', {key: 'ArrowUp', bubbles: true}))`, nil)
	b.wait("Broker 2: kafka-2.example, rack b, offline since 02:05:09 UTC")
	for name, want := range map[string]string{"orders": "1 to 50 of 60", "nothing-1": "Unknown topic nothing"} {
		b.run(fmt.Sprintf("byId('name').value = %q; byId('ask').requestSubmit()", name), nil)
		b.wait(want)
	}

	// A tab in the background. The clock is set forward instead of waiting for its next request.
	s.set(shop(nil), "events")
	b.wait("All is well")
	b.run(`window.hide = true; Object.defineProperty(document, 'hidden', {get: () => hide}); window.skip = () => { const now = Date.now; Date.now = () => now() + 30000 }`, nil)
	var green bool
	b.run("skip(); hide = false; document.dispatchEvent(new Event('visibilitychange')); hide = true; return !!document.querySelector('.ok')", &green)
	if green {
		t.Error("a tab that is shown again is green by old data")
	}
	s.set(shop(nil, 1, 2, 3), "events")
	b.holds("the title of a hidden tab changes", "(skip(), document.title === '✕ shop · Baton')")
	b.run("hide = false", nil)
	b.holds("no broker online is bad", "document.querySelector('#figures .bad')?.textContent === '0 of 3'")
}

// TestLoad reads the table of brokers, also where a part of it is unknown.
func TestLoad(t *testing.T) {
	t.Parallel()
	b, s := openBrowser(t), newStage(t, fillingDisk)
	const leaders, disk, traffic, state = 3, 5, 6, 8
	cell := func(broker, column int, want string) {
		t.Helper()
		b.holds("the table shows "+want,
			fmt.Sprintf(`document.querySelector('[data-broker="%d"]')?.cells[%d].textContent === %q`, broker, column, want))
	}
	b.open(s.url)
	b.wait("Brokers 10, 11 and 12 are empty", "A disk of broker 4 is full in about 43 hours", "baton balance", "on broker 4")
	cell(4, disk, "82 %")
	cell(4, state, "disk fills up")
	b.holds("only the disk that grows is marked", `document.querySelectorAll('.filling').length === 1`)
	b.click("[data-order=replicas]")
	b.holds("the table can be sorted", `document.querySelector('#brokers tbody tr').dataset.broker === '2'`)
	b.run(`document.querySelector('[data-broker="4"]').click()`, nil)
	b.wait("/data-1: 1.6 TB of 2.0 TB, 82 %, full in 43 hours")

	s.set(shop(func(f *verdict.Facts) {
		f.Cluster.Brokers[0].LogDirs = []snapshot.LogDir{{Path: "/data", LogBytes: 1830 * units.GB}} // before Kafka 3.3
		f.Cluster.Brokers[1].LogDirs, f.Cluster.Brokers[1].LoadError = nil, usage.Denied
	}), "")
	b.open(s.url)
	b.wait("The load of broker 2 is unknown: it does not allow Baton Describe")
	cell(1, disk, "1.8 TB")
	cell(2, disk, "?")
	cell(1, traffic, "3.8 MB/s")

	s.set(shop(func(f *verdict.Facts) {
		for _, p := range f.Cluster.AllPartitions() {
			p.LastBytesIn = 0
		}
	}), "")
	b.open(s.url)
	b.wait("measured at", "Sizes count one replica")
	b.holds("no table has traffic after the writes have stopped",
		`[...document.querySelectorAll('#figures, table')].every(e => e.innerText.includes('0 B/s') && !/[kM]B\/s/.test(e.innerText))`)

	s.set(shop(func(f *verdict.Facts) { f.Cluster.Load = nil }), "")
	b.open(s.url)
	b.wait("All is well")
	cell(1, leaders, "20")
}

// TestJob keeps one page open while a job runs, waits and ends.
func TestJob(t *testing.T) {
	t.Parallel()
	b, s := openBrowser(t), newStage(t, moving(func(*job.Progress) {}))
	b.open(s.url + "#orders-45")
	b.wait("All is well", "Job: balance", "anna@host-a 3 hours ago: three new brokers", "35 %: 45 of 135 steps done", "about 8 hours left",
		"orders-45 from broker 1 to 10: 24 GB of 30 GB", "ledger, 0 of 1 new replica in sync: 12 GB of 30 GB",
		`The job "balance" is moving it from [1 4 7] to [10 4 7]`, "→ is after the job")
	b.holds("a screen reader gets the progress", `document.querySelector('#job [role=progressbar][aria-label=Job]').ariaValueNow === '35'`)
	b.holds("the bar is as long as the job is far",
		`(m => Math.abs(m.firstChild.offsetWidth / m.clientWidth - 0.35) < 0.01)(document.querySelector('#job .meter'))`)
	b.holds("a new broker will have more replicas", `document.querySelector('[data-broker="10"]').cells[4].innerText.endsWith('→ 45')`)
	b.holds("no other job is proposed", "!document.body.innerText.includes('baton balance')")

	s.set(moving(func(j *job.Progress) {
		needsRoom(j)
		j.Command, j.Who, j.Why, j.Waits[0].Text, j.Remarks[0].Text, j.Copies[0].Topic = markup, markup, markup, markup, markup, markup
	}), "")
	b.wait("Make room on broker 11", "Has waited for 25 min: "+markup, "Job: "+markup, ", stuck")
	b.holds("what users write is not taken for HTML", "document.images.length === 0")

	s.set(moving(func(j *job.Progress) { j.State = job.Paused }), "")
	b.wait("The job is paused", "baton job resume", "Paused. 35 %")
	s.set(moving(func(j *job.Progress) { j.State = job.Ended }), "")
	b.holds("an ended job is hidden", "byId('job').hidden && !byId('brokers').innerText.includes('→')")
}
