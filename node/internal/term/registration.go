package term

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"baton/cluster"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/sleep"
	"baton/zkstore"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// allocateProducerIDsKey is an API that brokers support since 3.0.
const allocateProducerIDsKey int16 = 67

// registration is Baton's own entry in /brokers/ids during one term. Brokers up to 2.8 look for the controller there when they shut down.
// Without it, their controlled shutdown fails. Later ones know the controller from UpdateMetadata. Other tools count the entry as a broker.
// So it exists only if there are old brokers, only after the claim, and is removed before /controller is released.
type registration struct {
	s     registrar
	fence func() epoch.Fence
	info  znode.BatonInfo
	view  func(context.Context) (self cluster.Broker, live map[int32]bool, err error)
	log   *zap.Logger
	wake  chan struct{}

	mu sync.Mutex
	// old says by broker whether it is older than 3.0. run removes offline and newer brokers before it decides.
	old map[int32]bool
}

// registrar is the part of a session that a registration uses.
type registrar interface {
	RegisterBroker(ctx context.Context, f epoch.Fence, b cluster.Broker, info znode.BatonInfo) error
	UnregisterBroker(ctx context.Context, id int32) error
	Done() <-chan struct{}
}

func (t *Term) newRegistration() *registration {
	r := &registration{s: t.claim.Session, fence: t.Fence, info: t.with.Batons.Info(), log: t.with.Env.Log,
		wake: make(chan struct{}, 1), old: map[int32]bool{}}
	r.view = func(ctx context.Context) (self cluster.Broker, live map[int32]bool, err error) {
		err = t.View(ctx, func(v planner.View) {
			self, live = v.Self, map[int32]bool{}
			for _, b := range v.Image.Brokers() {
				live[b.ID] = true
			}
		})
		return self, live, err
	}
	return r
}

// sawVersions stores the API versions that a broker returned on a new connection.
func (r *registration) sawVersions(broker int32, keys map[int16][2]int16) {
	_, has := keys[allocateProducerIDsKey]
	r.mu.Lock()
	r.old[broker] = !has
	r.mu.Unlock()
	sleep.Wake(r.wake)
}

// wanted reports whether an old broker is online, and forgets all other brokers.
func (r *registration) wanted(live map[int32]bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.old, func(id int32, old bool) bool { return !old || !live[id] })
	return len(r.old) > 0
}

// run creates or removes the entry whenever the brokers require it, until ctx ends. Then it removes the entry.
func (r *registration) run(ctx context.Context) {
	var id int32
	there, sure := false, true // whether the entry may exist in ZooKeeper, and whether that is certain
	retry := time.NewTimer(0)
	defer retry.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			continue
		case <-r.wake:
		case <-retry.C:
		}
		self, live, err := r.view(ctx)
		if err != nil {
			continue // the term is over
		}
		switch want := r.wanted(live); {
		case want && !(there && sure):
			there, id = true, self.ID
			if err = r.s.RegisterBroker(ctx, r.fence(), self, r.info); err == nil {
				r.log.Info("registered in /brokers/ids, where brokers up to 2.8 look for the controller")
			}
		case !want && there:
			if err = r.s.UnregisterBroker(ctx, id); err == nil {
				there = false
				r.log.Info("removed from /brokers/ids: no registered broker is older than 3.0")
			}
		}
		if sure = err == nil; !sure && ctx.Err() == nil && !errors.Is(err, epoch.ErrFenced) {
			r.log.Warn("cannot update the registration in /brokers/ids, retrying", zap.Error(err))
			retry.Reset(time.Second)
		}
	}
	if there {
		r.remove(id)
	}
}

// remove deletes the entry. After two seconds it returns, and the deletion is retried until the session ends: a broker that is the
// controller would count Baton as a broker.
func (r *registration) remove(id int32) {
	attempt := func(limit time.Duration) error {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		return r.s.UnregisterBroker(ctx, id)
	}
	err := attempt(2 * time.Second)
	if err == nil || errors.Is(err, zkstore.ErrSession) {
		return
	}
	r.log.Warn("cannot remove the registration from /brokers/ids, retrying", zap.Error(err))
	go func() {
		for {
			select {
			case <-r.s.Done():
				return
			case <-time.After(time.Second):
			}
			if attempt(5*time.Second) == nil {
				return
			}
		}
	}()
}
