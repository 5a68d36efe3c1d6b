package node

import (
	"context"
	"math"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/parallel"
	"baton/planner"
	"baton/server"
)

// directoryAge is how long the list of brokers is cached. An outdated entry costs a client one failed proxy attempt.
const directoryAge = 2 * time.Second

// askAgain is how long after a failed ApiVersions request a broker is asked again.
const askAgain = 10 * time.Second

// directory caches the endpoints of the online brokers, even on a standby. A client whose metadata still has this Baton as controller is
// then served by a broker.
type directory struct {
	n *Node

	brokers    fresh[[]cluster.Broker]
	cluster    fresh[string]
	features   fresh[int64]
	clusterErr string // why the cluster's id could not be read, as logged last

	// Only fetch uses these:
	listed map[int32]bool  // the ids in the last list
	asked  map[int32]asked // the ApiVersions requests of a standby, by broker
}

// asked is the last ApiVersions request to a registration of a broker.
type asked struct {
	epoch    epoch.Broker
	when     time.Time
	answered bool
}

func newDirectory(n *Node) *directory {
	d := &directory{n: n, asked: map[int32]asked{}}
	d.brokers = fresh[[]cluster.Broker]{good: directoryAge, read: d.readBrokers}
	d.cluster = fresh[string]{good: math.MaxInt64, read: d.readClusterID} // it never changes
	d.features = fresh[int64]{good: directoryAge, read: d.readFeatures, value: noFeatures}
	return d
}

// Endpoints implements server.Brokers.
func (d *directory) Endpoints(listener string) []server.Endpoint {
	var out []server.Endpoint
	for _, b := range d.list() {
		if e, ok := b.Endpoint(listener); ok {
			out = append(out, server.Endpoint{ID: b.ID, Addr: e.Address()})
		}
	}
	return out
}

// list returns the online brokers: from the image of an active controller, from ZooKeeper on a standby.
func (d *directory) list() []cluster.Broker { return d.brokers.get() }

func (d *directory) readBrokers(ctx context.Context) ([]cluster.Broker, bool) {
	brokers, err := d.fetch(ctx)
	if err != nil {
		d.n.log.Debug("cannot read the registered brokers", zap.Error(err))
	}
	return brokers, err == nil
}

// outdate reports that the image of the active controller has other brokers now. The next call of list reads it again, because clients send
// their first requests within seconds of a broker's start.
func (d *directory) outdate() { d.brokers.outdate() }

// fetch reads the online brokers, and updates the endpoint's list of their API versions. There is one call at a time.
func (d *directory) fetch(ctx context.Context) (out []cluster.Broker, err error) {
	t := d.n.current()
	if t != nil {
		err = t.View(ctx, func(v planner.View) {
			for _, b := range v.Image.Brokers() {
				out = append(out, *b)
			}
		})
	} else if s := d.n.currentSession(); s != nil {
		out, _, err = s.ReadBrokers(ctx)
	} else {
		err = errNoSession
	}
	if err != nil {
		return nil, err
	}
	d.forget(out)
	if t == nil { // the active controller gets the versions from its channels
		d.learn(ctx, out)
	}
	return out, nil
}

// forget removes the API versions of brokers that are offline now. The endpoint offers the versions that all brokers support.
func (d *directory) forget(brokers []cluster.Broker) {
	now := map[int32]bool{}
	for _, b := range brokers {
		now[b.ID] = true
	}
	for id := range d.listed {
		if !now[id] {
			d.n.server.ForgetBroker(id)
			delete(d.asked, id)
		}
	}
	d.listed = now
}

// learn sends ApiVersions to new brokers. A standby's endpoint then offers only versions that the brokers support, as it forwards requests.
func (d *directory) learn(ctx context.Context, brokers []cluster.Broker) {
	due := slices.DeleteFunc(slices.Clone(brokers), func(b cluster.Broker) bool {
		was := d.asked[b.ID]
		return was.epoch == b.Epoch && (was.answered || time.Since(was.when) < askAgain)
	})
	results := make([]asked, len(due))
	parallel.For(len(due), len(due), func(i int) {
		b := due[i]
		facts := d.n.prober(time.Second).APIs(ctx, b, d.n.config().ControllerListener())
		if results[i] = (asked{epoch: b.Epoch, when: time.Now(), answered: facts != nil}); facts == nil {
			d.n.log.Debug("cannot read a broker's API versions", zap.Int32("broker", b.ID))
			return
		}
		d.n.server.SetBrokerVersions(b.ID, facts)
		d.n.hosts.sawVersions(b.ID, facts)
	})
	for i, b := range due {
		d.asked[b.ID] = results[i]
	}
}

// ClusterID returns the id in /cluster/id, or "" if it could not be read yet.
func (d *directory) ClusterID() string {
	if d.n.currentSession() == nil {
		return "" // a failed read would delay the next one when there is a session
	}
	return d.cluster.get()
}

func (d *directory) readClusterID(ctx context.Context) (string, bool) {
	s := d.n.currentSession()
	if s == nil {
		return "", false
	}
	id, err := s.ReadClusterID(ctx)
	if err != nil && err.Error() != d.clusterErr {
		d.clusterErr = err.Error()
		d.n.log.Error("cannot read /cluster/id; metadata responses omit the cluster id", zap.Error(err))
	}
	return id, id != ""
}

// noFeatures is the features epoch while /feature is missing or disabled.
const noFeatures = -1

// FeatureEpoch returns the version of /feature, as brokers return it in ApiVersions.
func (d *directory) FeatureEpoch() int64 {
	if d.n.settings().FeatureVersion == 0 || d.n.currentSession() == nil {
		return noFeatures // a failed read would delay the next one when there is a session
	}
	return d.features.get()
}

func (d *directory) readFeatures(ctx context.Context) (int64, bool) {
	s := d.n.currentSession()
	if s == nil {
		return noFeatures, false
	}
	version, enabled, err := s.ReadFeatures(ctx)
	if err != nil {
		d.n.log.Debug("cannot read /feature", zap.Error(err))
	}
	if !enabled {
		return noFeatures, err == nil
	}
	return int64(version), err == nil
}
