package stories

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// One rolling restart gets four commands: one that fails, one that does nothing, one that returns 20 s before the broker stops, and one
// that blocks. Its process is killed in between, and so is the active Baton.
func TestRestartCommand(t *testing.T) {
	tier.Need(t, tier.Release)
	for _, controller := range []string{"baton", "kafka"} {
		t.Run(controller, func(t *testing.T) {
			sets := map[string]string{"min.insync.replicas": "2"}
			s := begin(t, kafka.Options{Brokers: 3, Overrides: sets})
			ctx, cancel := context.WithTimeout(context.Background(), 15*time.Minute)
			t.Cleanup(cancel)
			s.ctx = ctx
			source, failover := "--bootstrap-server "+s.cluster.Broker(1).Addr(), func() {}
			if controller == "baton" {
				active := s.takesOver(sets)
				standby := s.baton(batonproc.Options{ID: batonproc.FirstID + 1, Mode: batonproc.Active, Sets: sets})
				s.stands(standby)
				source, failover = "--socket "+standby.AdminSocket(), func() { _ = active.Kill() }
			}
			s.must(s.cluster.CreateTopic(s.ctx, "orders", 6, 3))
			s.produce(s.cluster.Seeds(), 6, "orders")

			sh, hosts := s.shell(), s.brokerHosts()
			hosts.beforeStop = func(before int) {
				if before == 1 {
					failover()
				}
			}
			sh.command("restart", fmt.Sprintf(`echo "$1" >> commands
if [ "$(wc -l < commands)" -lt 3 ]; then later='?later'; fi
curl -fsS "%s/kafka$1$later" && touch asked`, hosts.URL))
			line := "baton restart --yes --pause 0s " + source
			exits := func(code int, flags, text string) {
				t.Helper()
				contains(t, sh.run(fmt.Sprintf("code=0; %s %s || code=$?; test $code = %d", line, flags, code)), text)
			}
			exits(1, "--command false", "has failed: exit status 1")
			exits(1, "--command true --resume --retry --stop-wait 3s", "the command has not stopped broker")
			contains(t, sh.run(fmt.Sprintf(`%[1]s --resume --retry --command 'restart {id}' &
until [ -e asked ]; do kill -0 $!; sleep 0.1; done
%[1]s --command true || true
kill -9 $!`, line)), "has not finished")
			exits(0, "--resume --command 'restart {id}'", "Done: restarted 3 brokers.")
			hosts.expectEachOnce()
			contains(t, sh.run("baton partitions -o json "+source), `"total": 0`)
			s.neverUnderMinISR(s.finish())
		})
	}
}

// The command installs a release that crashes 20 s after each start, and that is started again as by systemd.
func TestRestartWithACrashingRelease(t *testing.T) {
	tier.Need(t, tier.Release)
	sets := map[string]string{"min.insync.replicas": "2"}
	s := begin(t, kafka.Options{Brokers: 3, Overrides: sets})
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Minute)
	t.Cleanup(cancel)
	s.ctx = ctx
	socket := " --socket " + s.takesOver(sets).AdminSocket()
	s.must(s.cluster.CreateTopic(s.ctx, "orders", 6, 3))
	s.produce(s.cluster.Seeds(), 6, "orders")

	sh, hosts := s.shell(), s.brokerHosts()
	installed, rollBack := context.WithCancel(ctx)
	var crashes sync.WaitGroup
	defer crashes.Wait()
	defer rollBack()
	hosts.afterStart = func(b *kafka.Broker) {
		crashes.Go(func() {
			err := b.WaitRegistered(ctx)
			for err == nil && sleep.For(installed, 20*time.Second) {
				err = errors.Join(b.Kill(), b.Restart(ctx))
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	out := sh.run("code=0; baton restart --yes --command 'curl -fsS " + hosts.URL + "/kafka{id}'" + socket + " || code=$?; test $code = 1")
	hosts.Close()
	if len(hosts.restarted) != 1 {
		t.Fatalf("these brokers have the release: %v", hosts.restarted)
	}
	for _, text := range []string{out, sh.run("baton status" + socket)} {
		contains(t, text, fmt.Sprintf("roker %d has failed after its restart", hosts.restarted[0]))
	}
	rollBack()
	crashes.Wait()
	s.neverUnderMinISR(s.finish())
}

// brokerHosts restarts brokers for requests such as /kafka3. With ?later, it responds at once, and stops the broker 20 s later.
type brokerHosts struct {
	*httptest.Server
	s          *story
	beforeStop func(before int) // gets the number of earlier restarts
	afterStart func(*kafka.Broker)

	mu        sync.Mutex
	restarted []int
	stopping  int // the broker whose restart has not ended, 0: none
}

func (s *story) brokerHosts() *brokerHosts {
	h := &brokerHosts{s: s, beforeStop: func(int) {}, afterStart: func(*kafka.Broker) {}}
	var restarts sync.WaitGroup
	h.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var id int
		if _, err := fmt.Sscanf(r.URL.Path, "/kafka%d", &id); err != nil || id < 1 || id > len(s.cluster.Brokers) {
			http.Error(w, "unknown host "+r.URL.Path, http.StatusNotFound)
		} else if r.URL.Query().Has("later") {
			restarts.Go(func() { h.restart(id, 20*time.Second) })
		} else {
			h.restart(id, 0)
		}
	}))
	s.Cleanup(func() {
		h.Close()
		restarts.Wait()
	})
	return h
}

// restart is like systemctl: it does not wait until the broker has registered.
func (h *brokerHosts) restart(id int, delay time.Duration) {
	h.mu.Lock()
	other, before := h.stopping, len(h.restarted)
	h.stopping, h.restarted = id, append(h.restarted, id)
	h.mu.Unlock()
	for _, b := range h.s.cluster.Brokers {
		if _, err := b.Epoch(); err != nil || b.ID() == other {
			h.s.Errorf("broker %d gets its command while broker %d is not back: %v", id, b.ID(), err)
		}
	}
	h.beforeStop(before)
	sleep.For(h.s.ctx, delay)
	if broker := h.s.cluster.Broker(id); errors.Join(broker.Terminate(h.s.ctx), broker.Start()) != nil {
		h.s.Errorf("broker %d cannot be restarted", id)
	}
	h.afterStart(h.s.cluster.Broker(id))
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopping = 0
}

func (h *brokerHosts) expectEachOnce() {
	h.s.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := len(h.s.cluster.Brokers); len(h.restarted) != n || len(slices.Compact(slices.Sorted(slices.Values(h.restarted)))) != n {
		h.s.Errorf("these brokers were restarted: %v", h.restarted)
	}
}

// neverUnderMinISR checks that each partition always had a leader and two in-sync replicas.
func (s *story) neverUnderMinISR(h *history.History) {
	s.Helper()
	s.neverLeaderless(h)
	for tp, states := range h.Partitions() {
		for _, x := range states {
			if x.Err == nil && len(x.ISR) < 2 {
				s.Errorf("%v was below min.insync.replicas: %v", tp, x)
			}
		}
	}
}
