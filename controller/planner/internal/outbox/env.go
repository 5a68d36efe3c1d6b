package outbox

import (
	"math"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/backoff"
	"baton/internal/clock"
	"baton/partition"
)

// env is what each part of the outbox reads: the image, the claim, the time and the settings. It also collects the facts that they report.
type env struct {
	image           *cluster.Image
	self            cluster.Broker
	controllerEpoch epoch.Controller
	claimedAt       clock.Millis
	now             clock.Millis
	settings        Settings
	liveGen         uint64 // counts the changes of the list of live brokers
	facts           []Fact // those that the current call will return
}

// Settings limit requests and the pauses between them.
type Settings struct {
	MaxPerRequest   int          // partitions in one LeaderAndIsr or UpdateMetadata; 0 = no limit
	MaxRequestBytes int          // limits the first UpdateMetadata and LeaderAndIsr after a registration; 0 = no limit
	RetryAfter      clock.Millis // the first pause after a failure
	WithholdFor     clock.Millis // the time limit of a withheld replica; see withheld_replicas.go
	LeadersWriteISR bool         // the inter-broker protocol is below 2.7-IV2
	RejectsOldLogs  bool         // it is at least 3.0-IV0, so brokers reject a partition whose log has another topic's id
}

// Begin sets the time and the settings for the calls that follow.
func (en *env) Begin(now clock.Millis, s Settings) { en.now, en.settings = now, s }

// LiveGeneration counts the changes of the list of live brokers.
func (en *env) LiveGeneration() uint64 { return en.liveGen }

func (en *env) countLiveChange() { en.liveGen++ }

// Self returns Baton's entry in the list of live brokers. If the brokers have racks, Baton gets the rack of one of them: with a rack of its
// own, or none, the brokers would place the replicas of the topics that they create badly.
func (en *env) Self() cluster.Broker {
	self := en.self
	self.Rack, self.HasRack = "", false
	for _, b := range en.image.Brokers() {
		if b.HasRack {
			self.Rack, self.HasRack = b.Rack, true
			break
		}
	}
	return self
}

func (en *env) isRegisteredAs(broker int32, e epoch.Broker) bool {
	b := en.image.Broker(broker)
	return b != nil && b.Epoch == e
}

// isDeleted reports whether a partition is not in the image, or its topic is being deleted.
func (en *env) isDeleted(id partition.ID) bool {
	t := en.image.Topic(id.Topic)
	return t == nil || t.Deleting || t.Partition(id.Number) == nil
}

// maxPartitions returns how many partitions one request may name.
func (en *env) maxPartitions() int {
	if en.settings.MaxPerRequest > 0 {
		return en.settings.MaxPerRequest
	}
	return math.MaxInt
}

// retryPause returns the pause after a number of failures in a row. It doubles with each.
func (en *env) retryPause(fails int) clock.Millis {
	return backoff.Doubling[clock.Millis]{First: en.settings.RetryAfter, Max: 32 * en.settings.RetryAfter}.Pause(fails - 1)
}

func (en *env) report(f Fact) { en.facts = append(en.facts, f) }

func (en *env) takeFacts() []Fact {
	facts := en.facts
	en.facts = nil
	return facts
}
