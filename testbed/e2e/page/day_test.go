package page

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"baton/admin"
	"baton/admin/timeline"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/internal/units"
)

// Timeline invents a day with a gap of 90 minutes. The last nine minutes have the counts of the scene.
func (s *stage) Timeline(_ time.Time, minutes, step int) timeline.Series {
	if story := s.currentStory(); story != nil {
		return story.day.Last(night, minutes, step)
	}
	day, counts := new(timeline.Day), s.facts().Cluster.Counts()
	for ago := range int64(timeline.Minutes) {
		at := night.Add(-time.Duration(ago) * time.Minute)
		if ago >= 900 && ago < 990 {
			continue
		}
		var disks []timeline.DiskLevel
		for i := range int64(3) {
			disks = append(disks, timeline.DiskLevel{Broker: int32(i + 1), UsedBytes: (1000 - 20*i - ago/12) * units.GB, TotalBytes: 2 * units.TB})
		}
		day.Add(night, timeline.Counts(at, 0, 0), timeline.Load(at, int64(7e6-3.2e6*math.Cos(float64(ago)/229)), disks))
		if ago <= 9 {
			day.Add(night, timeline.Counts(at, counts.Offline, counts.UnderReplicated))
		}
	}
	return day.Last(night, minutes, step)
}

// picture writes screenshots of a part of the page, if they are wanted.
func (b *browser) picture(name, id string, width int) {
	b.Helper()
	b.holds(name+": nothing is cut off", "document.documentElement.scrollWidth <= innerWidth")
	b.holds(name+": no name is taken for HTML", "document.images.length === 0")
	if *pictures == "" {
		return
	}
	b.run(fmt.Sprintf("byId(%q).scrollIntoView()", id), nil)
	for _, scheme := range []string{"dark", "light"} {
		b.media("prefers-color-scheme", scheme)
		b.screenshot(filepath.Join(*pictures, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)))
	}
}

// wideTopic has 10,000 partitions on 100 brokers, with markup in its name, in a setting and in a rack. Only the last one is unhealthy.
func wideTopic() *verdict.Facts {
	f := cluster(100, "orders")
	t := snapshot.Topic{Name: markup, Settings: map[string]string{"x": markup}}
	for n := range int32(10_000) {
		replicas := []int32{n%100 + 1, (n+1)%100 + 1, (n+2)%100 + 1}
		t.Partitions = append(t.Partitions, snapshot.Partition{Number: n, Replicas: replicas, Leader: replicas[0], ISR: replicas})
	}
	t.Partitions[9999].ISR = []int32{100, 2}
	f.Cluster.Topics, f.Brokers[1] = []snapshot.Topic{t}, verdict.BrokerFacts{Rack: markup}
	return f
}

// TestIncidentInDetail goes from a mark in the timeline to the grid of a topic, and to what a repair would do.
func TestIncidentInDetail(t *testing.T) {
	t.Parallel()
	b, wide := openBrowser(t), wideTopic()
	s := newStage(t, nil)
	const firstRow = "document.querySelector('#topic tbody tr')"
	for _, width := range []int{1440, 390} {
		b.resize(width)
		s.set(func() *verdict.Facts {
			f := cluster(6, "orders", 2)
			f.Cluster.Topics[1].Settings = map[string]string{"min.insync.replicas": "2", "retention.ms": "604800000"}
			return f
		}, "")
		b.open(s.url)
		b.wait("The last hour", "A step is 1 minute") // the problem is nine minutes old
		b.click("[data-minutes='1440']")
		b.wait("The last day", "Offline partitions highest 1 at 02:05", "Fullest disks highest 50 %", "Select a mark")
		b.holds("a time without data is a gap",
			"[...document.querySelectorAll('.chart .line')].map(e => e.getAttribute('d').split('M').length - 1).join() === '2,2,2,2'")
		b.click("[data-mark]:last-child")
		b.holds("a mark leads to its event", "document.querySelector('.marked')?.innerText.includes('broker 2 is offline')")
		b.picture("day", "timeline", width)

		b.run(`document.querySelector('[data-broker="3"]').click()`, nil)
		b.wait("Do not stop it now", "of its partitions would be under min.insync.replicas")
		b.click("#brokers [data-preview=repair]")
		b.wait("What repair would do", "It copies 60 replicas", "Left out: ")
		b.picture("repair", "preview", width)

		b.run("location.hash = 'orders'", nil)
		b.wait("Topic orders", "retention.ms=604800000", "60 under-replicated", "1 to 50 of 120")
		b.holds("signs tell the replicas apart", firstRow+".textContent === 'orders-0 under-replicatedL✕●30 GB'")
		b.picture("grid", "topic", width)
		b.click("#topic tbody a")
		b.wait("orders-0: leader 1", "Topic orders")

		s.set(func() *verdict.Facts { return wide }, "")
		b.open("about:blank")
		b.open(s.url + "#" + markup)
		b.wait("Topic "+markup, "x="+markup, "1 to 50 of 10,000")
		b.holds("the unhealthy partition is first", firstRow+".textContent.includes('-9999 under-replicatedL 100 ! 1 ● 2')")
		b.holds("the page has only a part of the grid", "byId('topic').querySelectorAll('*').length < 7000")
		b.picture("wide", "topic", width)
		b.click("#topic [data-offset]")
		b.wait("51 to 100 of 10,000")
		b.open("about:blank")
	}
}

// TestLogin reads the page of a standby with a password. That Baton has started after an incident, and keeps it through a failover.
func TestLogin(t *testing.T) {
	t.Parallel()
	b, dir := openBrowser(t), t.TempDir()
	hash, err := bcrypt.GenerateFromPassword([]byte("sesame"), bcrypt.MinCost)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "users"), fmt.Appendf(nil, "basic_auth_users:\n  ann: %s\n", hash), 0o600))
	s := newSite(t, 3, session, func(s *site) {
		s.login, s.settings = "ann:sesame@", "admin.users.file="+dir+"/users\n"
	})
	hasIncident := func(baton int) {
		t.Helper()
		eventually(t, "incident in the timeline", func() error {
			body, err := read(s.batons[baton] + "api/v1/timeline")
			return errors.Join(err, contains(body, []string{`"underReplicated": 1`}))
		})
	}
	s.create("ledger", "1", []int32{2, 3})
	s.stopBroker(3)
	hasIncident(0)
	must(t, s.brokers[2].Start(t.Context()))
	s.isr("ledger", "2 [2 3]")
	s.baton(2000003, markup, admin.RoleStandby, "standby")
	hasIncident(2)

	b.open(strings.Replace(s.batons[2], s.login, "", 1))
	b.holds("a stranger gets no page", "!document.getElementById('verdict')")
	for _, width := range []int{1440, 390} {
		b.resize(width)
		b.open("about:blank")
		b.open(s.batons[2] + "#ledger")
		b.wait("Topic ledger", "min.insync.replicas=1", "claimed /controller", "Since ", "Select a mark")
		b.holds("the day has the incident", "series.value?.points.some(p => p.underReplicated === 1)")
		b.run("document.querySelector('[data-mark]').click()", nil) // a new event can replace the mark at any time
		b.picture("login", "timeline", width)
		s.stop[1]()
		s.stop[0]()
	}
}
