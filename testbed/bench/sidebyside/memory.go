package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"baton/internal/sleep"
)

const (
	memoryScenario = "memory"
	// viewers is how many browsers have the page open.
	viewers = 3
)

// memoryOfBaton reports the processor time and the peak resident memory of the active Baton in each part of a bad day. No process
// restarts in between, so each part begins with the garbage of those before it. The part "all" has the highest peak of both Batons.
func (r *rig) memoryOfBaton(ctx context.Context) error {
	if !r.who.baton || r.who.single {
		return nil
	}
	if err := r.clean(ctx); err != nil {
		return err
	}
	r.dirty = true
	gone := r.toLose()
	failover := memoryPart{"failover", r.quietFailover}
	all := result{Scenario: memoryScenario + ", all"}
	for _, part := range []memoryPart{
		{"after the start", r.stayIdle}, // the first rounds of the sampler and the load monitor cost more
		{"idle", r.stayIdle},
		failover, failover, failover,
		{"page", func(ctx context.Context) error { return r.selectBrokers(ctx, r.stubs) }},
		{"broker lost", func(ctx context.Context) error { return r.quietLoss(ctx, gone) }},
		{"page without that broker", func(ctx context.Context) error { return r.selectBrokers(ctx, r.stubs[:len(r.stubs)-1]) }},
	} {
		found, standby, err := r.measurePart(ctx, part)
		if err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
		r.report(found)
		all.Seconds, all.PeakRSS = all.Seconds+found.Seconds, max(all.PeakRSS, found.PeakRSS, standby)
	}
	r.report(all)
	return r.rejoin(ctx, gone)
}

type memoryPart struct {
	name string
	play func(context.Context) error
}

// measurePart returns the figures of the Baton that is active at the end of a part, and the peak resident memory of the other one.
func (r *rig) measurePart(ctx context.Context, part memoryPart) (active result, standbyPeak int64, err error) {
	before := map[int]*usage{}
	for _, p := range []process{r.process, r.standby} {
		u, err := used(ctx, p, r.zooKeeper.ZooKeeper)
		if err != nil {
			return active, 0, err
		}
		before[p.pid] = &u
	}
	begun := time.Now()
	if err := part.play(ctx); err != nil {
		return active, 0, err
	}
	active, err = before[r.process.pid].since(ctx)
	standby, standbyErr := before[r.standby.pid].since(ctx)
	active.Scenario, active.Seconds, active.StandbyCPU = memoryScenario+", "+part.name, time.Since(begun).Seconds(), standby.ControllerCPU
	return active, standby.PeakRSS, errors.Join(err, standbyErr)
}

func (r *rig) stayIdle(ctx context.Context) error {
	sleep.For(ctx, r.idleTime)
	return ctx.Err()
}

// quietFailover lets the Batons change places, and returns when both have nothing left to do.
func (r *rig) quietFailover(ctx context.Context) error {
	before, err := r.controllerEpoch()
	if err != nil {
		return err
	}
	everything := r.everything(before)
	r.begin(nil, everything)
	r.process, r.standby = r.standby, r.process
	if err := errors.Join(r.standby.baton.Pause(), r.vacate(ctx)); err != nil {
		return err
	}
	_, err = r.wait(ctx, everything)
	if err = errors.Join(err, r.standby.baton.Resume()); err != nil {
		return err
	}
	return errors.Join(r.readyStandby(ctx), r.waitIdle(ctx))
}

// quietLoss ends the session of a broker, and returns when the Batons have nothing left to do.
func (r *rig) quietLoss(ctx context.Context, s *stub) error {
	_, goals := r.without(s.id)
	r.begin([]*stub{s}, goals...)
	s.leave()
	if _, err := r.wait(ctx, goals...); err != nil {
		return err
	}
	return r.waitIdle(ctx)
}

// selectBrokers sends the requests of pages on which the brokers are selected one after the other.
func (r *rig) selectBrokers(ctx context.Context, brokers []*stub) error {
	for _, s := range brokers {
		share := fmt.Sprint("share=", len(brokers))
		paths := []string{"problems?limit=0", "events?limit=50&" + share, "load?limit=5", "topics?limit=10",
			"timeline?step=5", "preview/repair", "preview/balance", "events?limit=1000&since=2000-01-01T00:00:00Z&share=day",
			fmt.Sprintf("can-stop/%d?%s", s.id, share), fmt.Sprintf("whatif?limit=0&fail=%d&%s", s.id, share)}
		errs := make([]error, viewers*len(paths))
		var requests sync.WaitGroup
		for i := range errs {
			requests.Go(func() { errs[i] = fetchAll(ctx, r.process.baton.AdminURL()+"/api/v1/"+paths[i%len(paths)]) })
		}
		requests.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

// fetchAll reads a response. Like a page, it asks again after a time-out. An older Baton may not have the path.
func fetchAll(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Close = true // a connection would outlive a Baton that is paused
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	switch {
	case err != nil, resp.StatusCode == http.StatusOK, resp.StatusCode == http.StatusNotFound && !json.Valid(body):
		return err
	case resp.StatusCode == http.StatusServiceUnavailable && sleep.For(ctx, time.Second):
		return fetchAll(ctx, url)
	}
	return fmt.Errorf("%s: %s: %s", url, resp.Status, body)
}
