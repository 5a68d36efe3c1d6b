package page

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"baton/admin/timeline"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster/news"
	"baton/cluster/restart"
	"baton/controller/journal/entry"
	"baton/internal/units"
)

// story is a cluster with the journal and the timeline that have led to its state.
type story struct {
	brokers int32
	offline []int32
	crashed map[int32]time.Time
	run     restart.Record
	journal []entry.Entry
	day     timeline.Day
}

// restartStep is how long the restart of a broker takes.
const restartStep = 2 * time.Minute

// newStory begins with a Baton that has run for some time.
func newStory(brokers int32, age time.Duration) *story {
	s := &story{brokers: brokers, crashed: map[int32]time.Time{}}
	s.add(night.Add(-age), entry.Entry{Kind: entry.Role, Text: "Baton 2000001 (baton-a) claimed /controller: no active controller"})
	var now int64
	for _, p := range s.facts().Cluster.AllPartitions() {
		now += p.LastBytesIn
	}
	for at := night; night.Sub(at) <= age; at = at.Add(-time.Minute) {
		ago := int64(night.Sub(at) / time.Minute)
		disks := []timeline.DiskLevel{{Broker: 1, UsedBytes: (1000 - ago/12) * units.GB, TotalBytes: 2 * units.TB}}
		s.day.Add(night, timeline.Counts(at, 0, 0), timeline.Load(at, now+now*min(ago, 1440-ago)/600+now*(ago*ago%7)/50, disks))
	}
	return s
}

// facts has more under-replicated topics than the table has rows, as soon as broker 2 is offline.
func (s *story) facts() *verdict.Facts {
	f := cluster(s.brokers, "orders", s.offline...)
	d := f.Cluster
	for i := range int64(14) {
		p := d.Topics[1].Partitions[1]
		p.Number, p.Sizes = 0, slices.Repeat([]int64{(i + 1) * 7 * units.GB}, len(p.Replicas))
		d.Topics = append(d.Topics, snapshot.Topic{Name: fmt.Sprintf("views.%02d", i), Partitions: []snapshot.Partition{p}})
	}
	for i := range d.Away {
		d.Away[i].Since = night.Add(-20 * time.Second)
		if at, ok := s.crashed[d.Away[i].ID]; ok {
			d.Away[i].Since = at
		}
	}
	if ledger := &d.Topics[0].Partitions[0]; ledger.Leader < 0 {
		ledger.Sizes = nil
	}
	f.Restart = s.run
	return f
}

func (s *story) add(at time.Time, e entry.Entry) {
	e.At, e.Seq = at, uint64(len(s.journal)+1)
	s.journal = append(s.journal, e)
}

func (s *story) note(at time.Time, format string, args ...any) {
	s.add(at, entry.Entry{Kind: entry.Noted, Notes: []entry.Note{{Kind: "broker", Text: fmt.Sprintf(format, args...)}}})
}

// changeRun records a change of the rolling restart as a Baton does.
func (s *story) changeRun(at time.Time, change func(*restart.Record)) {
	old := s.run.Clone()
	change(&s.run)
	for _, n := range s.run.NewsSince(old) {
		s.add(at, entry.Entry{Kind: entry.Noted, Notes: []entry.Note{{Kind: news.Restart, Text: n.Text, About: &news.About{What: n.What}}}})
	}
}

// restart restarts some brokers until a time. The next one, if there is any, is offline then.
func (s *story) restart(done int32, until time.Time) {
	at := until.Add(-time.Duration(done) * restartStep)
	s.changeRun(at, func(r *restart.Record) {
		*r = restart.Record{Owner: "a", Sequence: 1, Who: "anna@host-a", Since: at}
		for id := range s.brokers {
			r.Brokers = append(r.Brokers, restart.Target{ID: id + 1, Phase: restart.Waiting})
		}
	})
	for id := int32(1); id <= min(done+1, s.brokers); id, at = id+1, at.Add(restartStep) {
		s.note(at, "broker %d is drained: up to 100 leaders a second move to other in-sync replicas", id)
		s.changeRun(at.Add(time.Second), func(r *restart.Record) { r.Move([]int32{id}, restart.Started) })
		s.note(at.Add(2*time.Second), "broker %d is shutting down", id)
		s.note(at.Add(5*time.Second), "broker %d is offline", id)
		s.day.Add(night, timeline.Counts(at, 0, 60))
		if id > done {
			s.offline, s.run.Activity.Text = []int32{id}, fmt.Sprintf("waiting for broker %d to register", id)
			return
		}
		s.note(at.Add(30*time.Second), "broker %d registered", id)
		for i := range 6 {
			s.add(at.Add(time.Duration(40+i)*time.Second), entry.Entry{Kind: entry.Command, Who: "anna@host-a", Why: "rolling restart",
				Text: fmt.Sprintf("elect preferred for %d partitions of broker %d", i+2, id)})
		}
		s.changeRun(at.Add(restartStep-time.Second), func(r *restart.Record) { r.Move([]int32{id}, restart.Done) })
	}
}

// crash ends a broker, and records what becomes of its partitions.
func (s *story) crash(id int32, at time.Time) {
	before := s.facts().Cluster
	s.offline, s.crashed[id] = append(s.offline, id), at
	after := s.facts().Cluster
	e := entry.Entry{Kind: entry.Decided, Trigger: "BrokersChanged", Detail: fmt.Sprintf("broker %d is offline", id)}
	for i, t := range after.Topics {
		for j, p := range t.Partitions {
			if old := before.Topics[i].Partitions[j]; slices.Contains(old.ISR, id) {
				e.Decisions = append(e.Decisions, entry.Decision{Partition: fmt.Sprintf("%s-%d", t.Name, p.Number),
					From: entry.State{Leader: old.Leader, ISR: old.ISR}, To: entry.State{Leader: p.Leader, ISR: p.ISR}})
			}
		}
	}
	s.add(at, e)
	for counts := after.Counts(); !at.Truncate(time.Minute).After(night); at = at.Add(time.Minute) {
		s.day.Add(night, timeline.Counts(at.Truncate(time.Minute), counts.Offline, counts.UnderReplicated))
	}
}

// show opens the page of a story on a stage of its own.
func (b *browser) show(t *testing.T, s *story, texts ...string) {
	t.Helper()
	stage := newStage(t, s.facts)
	stage.mu.Lock()
	stage.story = s
	stage.mu.Unlock()
	b.open(stage.url)
	b.wait(append(texts, "A step is", "measured at", "Sizes count one replica")...)
}

// wholePage writes screenshots of the whole page on a laptop and on a phone, if they are wanted.
func (b *browser) wholePage(name string) {
	b.Helper()
	for _, width := range []int{390, 1440} {
		b.resize(width)
		b.holds(name+": nothing is cut off", "(update(), document.documentElement.scrollWidth <= innerWidth)")
		if *pictures == "" {
			continue
		}
		var height int
		b.run("return document.body.offsetHeight", &height)
		b.resizeTo(width, height)
		for _, scheme := range []string{"dark", "light"} {
			b.media("prefers-color-scheme", scheme)
			b.screenshot(filepath.Join(*pictures, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)))
		}
	}
}

// TestRestartAndCrashes follows a small and a large cluster from the start of its Baton to two crashes after a rolling restart.
func TestRestartAndCrashes(t *testing.T) {
	t.Parallel()
	b := openBrowser(t)
	for _, n := range []int32{6, 100} {
		b.resize(1440)
		b.show(t, newStory(n, 2*time.Minute), "All is well", "Since 02:12 UTC", fmt.Sprintf("%d of %d", n, n))
		b.holds("the charts begin where the data begins",
			"[...document.querySelectorAll('.chart .line')].every(e => e.getAttribute('d').startsWith('M0.0 '))")
		b.wholePage(fmt.Sprint("new-", n))

		b.show(t, newStory(n, 24*time.Hour), "The last day")
		b.wholePage(fmt.Sprint("day-", n))

		s := newStory(n, 24*time.Hour)
		s.restart(n/2+1, night.Add(-25*time.Second))
		b.show(t, s, "Wait for the rolling restart", fmt.Sprintf("Rolling restart: %d of %d brokers done", n/2+1, n),
			fmt.Sprintf("Waiting for broker %d to register", n/2+2), "restarting, offline")
		b.holds("a restart that is in time is no failure", "!document.querySelector('.bad')")
		b.wholePage(fmt.Sprint("restart-", n))

		s = newStory(n, 24*time.Hour)
		s.restart(n/2+1, night.Add(-25*time.Second))
		s.changeRun(night, func(r *restart.Record) { r.Stopped, r.Activity.Text = true, markup })
		b.show(t, s, "Rolling restart: stopped, ", "baton restart --resume --command COMMAND", "! the rolling restart has stopped", markup)
		b.holds("what the run writes is not taken for HTML", "document.images.length === 0")
		b.wholePage(fmt.Sprint("stopped-", n))

		s = newStory(n, 24*time.Hour)
		s.restart(n, night.Add(-10*time.Minute))
		s.crash(3, night.Add(-9*time.Minute-38*time.Second))
		s.crash(2, night.Add(-9*time.Minute))
		b.show(t, s, "The last hour", "1 partition of ledger had no leader")
		b.holds("the offline topic is the first one", "document.querySelector('#topics tbody a').textContent === 'ledger'")
		b.holds("the offline brokers are the first ones",
			"[...document.querySelectorAll('.broker')].slice(0, 2).map(e => e.textContent).sort().join() === '2,3'")
		b.holds("a state has one colour", `(colour => colour('#topics tbody tr:nth-child(1) span') === colour('#brokers tbody .bad') &&
			colour('#topics tbody tr:last-child span') === colour('[data-key=Under-replicated] > b'))(
			s => getComputedStyle(document.querySelector(s)).color)`)
		b.wholePage(fmt.Sprint("crashes-", n))
		b.click("[data-minutes='1440']")
		b.wait("The last day")
		b.holds("the mark begins with the crashes", `(document.querySelector('.marks .bad[aria-pressed=false]')?.click(),
			/^02:05:09\s+✕ brokers 2 and 3 failed between 02:04:31Z.*ledger had no leader/.test(
			document.querySelector('.marked')?.innerText))`)
		b.run("document.querySelector('.plot').scrollIntoView({block: 'center'})", nil)
		b.click(".plot")
		b.holds("the pointer shows values", `/Offline partitions\s+0\s[^]*Traffic\s+[\d.]+ MB\/s/.test(
			document.querySelector('.values')?.innerText)`)
		b.keys(".plot", "\uE014") // the arrow to the right
		b.picture(fmt.Sprint("mark-", n), "timeline", 1440)
	}
}

// TestCrashBeforeALongRestart has more events after the crash than the page asks for.
func TestCrashBeforeALongRestart(t *testing.T) {
	t.Parallel()
	b, s := openBrowser(t), newStory(100, 24*time.Hour)
	s.crash(2, night.Add(-5*time.Hour))
	s.offline = nil
	s.note(night.Add(-4*time.Hour), "broker 2 registered")
	s.restart(100, night)
	b.show(t, s, "✕ broker 2 failed", "The least important events are left out")
	b.holds("only the crash has a red mark", "document.querySelectorAll('.marks .bad').length === 1")
}
