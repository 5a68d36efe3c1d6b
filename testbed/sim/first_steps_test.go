package sim

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/analysis/verdict/causes"
	"baton/analysis/whatif"
	"baton/internal/phrase"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// Operators do what the verdict says. So for each kind of cause, a test produces it with real nodes, does its first step, and sees it end.
// The other files first_steps_*_test.go have the cases.

// firstStep is the test of one kind of cause.
type firstStep struct {
	kind      string
	elections bool // the brokers compete for the controller role
	run       func(advised)
}

func firstSteps() []firstStep {
	return slices.Concat(brokerSteps, stallSteps, slowSteps, roleSteps, outsideSteps, tokenSteps, loadSteps, accessSteps, gapSteps, jobSteps,
		networkSteps, lostSteps, backupSteps, noticedSteps, restoreSteps, crashSteps, leaderSteps, adviceSteps, rollingSteps, settingsSteps,
		clientSteps)
}

// inRealTime has the kinds that need a real KDC. TestFirstStepsWithAKDC has them.
var inRealTime = []string{"kdc-offline", "kerberos-login"}

// underKRaft has the kinds that simulated brokers cannot cause. TestKRaftQuorum in cmd/controller has them.
var underKRaft = []string{"kraft-controller"}

// ofCommands has the kinds that no Baton finds. TestClientsReachBaton in testbed/e2e/stories does their first steps.
var ofCommands = []string{"baton-port"}

func TestFirstSteps(t *testing.T) {
	tier.Need(t, tier.CI)
	for _, s := range firstSteps() {
		t.Run(s.kind, func(t *testing.T) {
			inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, s.elections, func(c *cluster) { s.run(advised{c, s.kind}) })
		})
	}
}

// The kinds are taken from the code of the verdict, so that a new one fails this test until it has a case.
func TestEachKindOfCauseHasAFirstStep(t *testing.T) {
	tested := slices.Concat(inRealTime, underKRaft, ofCommands)
	for _, s := range firstSteps() {
		tested = append(tested, s.kind)
	}
	files, _ := filepath.Glob("../../analysis/verdict/*.go")
	kind, found := regexp.MustCompile(`(?m)(?:Kind: +|^(?:\t|const )[a-z]\w+ += )"([a-z-]+)"`), map[string]bool{}
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		code, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range kind.FindAllStringSubmatch(string(code), -1) {
			if found[m[1]] = true; !slices.Contains(tested, m[1]) {
				t.Errorf("%s has the kind %s, and no test does its first step", name, m[1])
			}
		}
	}
	listed := slices.Sorted(slices.Values(phrase.Each(causes.All, func(c causes.Row) string { return c.Kind })))
	if inCode := slices.Sorted(maps.Keys(found)); !slices.Equal(listed, inCode) {
		t.Errorf("analysis/verdict/causes has the kinds\n%v, and the code of the verdict has\n%v", listed, inCode)
	}
	for _, k := range tested {
		if !found[k] {
			t.Errorf("the code of the verdict does not have the kind %s", k)
		}
	}
}

// advised is a cluster in which one kind of cause is produced.
type advised struct {
	*cluster
	kind string
}

var operator = admin.Request{Who: "test"}

func (c advised) find(p *process) (cause *verdict.Cause, all verdict.Report) {
	all = p.Problems(c.t.Context(), 0, "")
	if i := slices.IndexFunc(all.Causes, func(x verdict.Cause) bool { return x.Kind == c.kind }); i >= 0 {
		return &all.Causes[i], all
	}
	return nil, all
}

// awaitCause waits until the verdict has the cause, or until it does not.
func (c advised) awaitCause(p *process, present bool, limit time.Duration) (cause *verdict.Cause, all verdict.Report) {
	c.t.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(500 * time.Millisecond) {
		cause, all = c.find(p)
		// A Baton that is starting can know a cause before it has read the cluster.
		starting := present && cause != nil && all.Causes[0].Kind != c.kind &&
			slices.ContainsFunc(all.Causes, func(x verdict.Cause) bool { return strings.Contains(x.Title, "not read the cluster yet") })
		if cause != nil == present && !starting {
			return cause, all
		}
		if time.Now().After(end) {
			c.t.Fatalf("the verdict has %s: %t after %v; its causes are %+v", c.kind, !present, limit, all.Causes)
		}
	}
}

// says waits for the cause, and checks that it is the first one and has a first step with a text.
func (c advised) says(p *process, step string) verdict.Cause {
	c.t.Helper()
	cause, all := c.awaitCause(p, true, 2*time.Minute)
	first := cause.Steps[0]
	c.t.Logf("%s. %s %s %s\n%s", all.Headline, all.Summary, all.Advice, first.Command, strings.Join(cause.Details, "\n"))
	if text := first.Do + "; " + first.Then + "; " + first.Command; !strings.Contains(text, step) || all.Causes[0].Kind != c.kind {
		c.t.Fatalf("the first cause should be %s with the step %q: %+v", c.kind, step, all.Causes)
	}
	return *cause
}

// ends waits until the cause has ended.
func (c advised) ends(p *process) {
	c.t.Helper()
	c.awaitCause(p, false, time.Minute)
}

// endsAt checks that a cause lasts until the time that it has announced, and no longer.
func (c advised) endsAt(p *process, cause verdict.Cause) {
	c.t.Helper()
	time.Sleep(time.Until(cause.Until) - 2*time.Second)
	c.awaitCause(p, true, 0)
	c.awaitCause(p, false, 4*time.Second)
}

// refusesStop checks that `can-stop` refuses a broker, and for which reason.
func (c advised) refusesStop(p *process, broker int32, reason string) {
	c.t.Helper()
	d, err := p.Snapshot(c.t.Context(), nil)
	c.must(err)
	v, err := whatif.CanStop(d, broker)
	if c.must(err); v.OK || !strings.Contains(fmt.Sprint(v.Reasons), reason) {
		c.t.Errorf("can-stop %d should say %q: %+v", broker, reason, v)
	}
}

// settled starts two Batons, and waits until all is well.
func (c advised) settled(settings ...string) (active, standby *process) {
	c.t.Helper()
	active, standby = c.startWithStandby(settings...)
	c.well(active)
	return active, standby
}

func (c advised) well(p *process) {
	c.t.Helper()
	if !c.within(2*time.Minute, func() bool { return p.verdict() == "" }) { // a broker that has crashed twice is a cause for a minute
		c.t.Fatal(p.verdict())
	}
	time.Sleep(5 * time.Second) // each connection is tested
}

// watcher starts a Baton that leaves the role to a broker, and waits until it compares. That broker informs no leader, so not all is well.
func (c advised) watcher(settings ...string) *process {
	p := c.start(append(settings, "controller.mode=observe")...)
	if !c.within(time.Minute, func() bool { _, all := c.find(p); return all.Sees() }) {
		c.t.Fatal(p.verdict())
	}
	time.Sleep(5 * time.Second) // each connection is tested
	return p
}

func (c advised) takeover(p *process) {
	c.t.Helper()
	c.must(p.Takeover(c.t.Context(), operator, func(string) {}))
}

// write writes a record to t-0, and gives Baton time to sample the log.
func (c advised) write() {
	cl := powerFailure{cluster: c.cluster}.client()
	defer cl.Close()
	c.must(cl.ProduceSync(c.t.Context(), kgo.StringRecord("record")).FirstErr())
	time.Sleep(10 * time.Second)
}

// crash ends brokers, and waits until their sessions have expired.
func (c advised) crash(ids ...int32) {
	for _, id := range ids {
		c.must(c.brokers[id].Crash(simbroker.CrashOptions{}))
	}
	time.Sleep(7 * time.Second)
}

func (c advised) run(ids ...int32) {
	for _, id := range ids {
		c.must(c.brokers[id].Start(context.Background()))
	}
}

// rebuild replaces a broker by one with other options and an empty disk.
func (c advised) rebuild(id int32, change func(*simbroker.Options)) {
	c.crash(id)
	o := c.brokerOptions(id, 4*time.Second)
	change(&o)
	c.brokers[id] = testcluster.NewBroker(c.t, o)
	c.run(id)
}

// resolving is the network of a Baton, whose DNS can fail.
type resolving struct {
	simbroker.Network
	c *cluster
}

func (n resolving) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if n.c.noDNS.Load() {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "server misbehaving", Name: addr, IsTemporary: true}}
	}
	return n.Network.Dial(ctx, addr)
}
