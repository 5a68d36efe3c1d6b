package kernel

import (
	"baton/controller/api"
	"baton/epoch"
)

// maxAbsences is how many absences are kept of one broker.
const maxAbsences = 8

// absence is a time in which a broker was offline. A restart that is faster than the broker's session expires is an absence of no length.
type absence struct{ from, until api.Millis }

// brokerRecord is all that History keeps for one broker id.
type brokerRecord struct {
	absences []absence // when it was offline, oldest first; the last period may not have ended
	// outOfSync has the last ISR changes before the claim, in seconds, of the partitions in whose ISRs it was not, by slot. It is nil once the
	// broker has been seen alive. Later ISR changes say nothing about it.
	outOfSync map[int32]int32

	connected      bool         // it has accepted a connection under this claim
	firstConnected epoch.Broker // the first registration that has done so
	everRegistered bool         // since the claim
	// unknown: the id is in assignments, but was never a broker's. That is checked once, and only for ids that are not everRegistered.
	unknown, checked bool

	progress    BrokerProgress // of the log comparison, for its present registration
	beforeClaim BrokerProgress // that progress, as the previous active Baton saved it
	periods     []period       // when partitions have waited beside it before it failed, oldest first
}

// noRecord is the record of a broker of which nothing is known.
var noRecord = brokerRecord{progress: NoProgress, beforeClaim: NoProgress}

// of returns the record of a broker, only to be read.
func (bh *History) of(broker int32) *brokerRecord {
	if r := bh.brokers[broker]; r != nil {
		return r
	}
	return &noRecord
}

// edit returns the record of a broker, and creates it if necessary.
func (bh *History) edit(broker int32) *brokerRecord {
	if bh.brokers[broker] == nil {
		bh.brokers[broker] = new(noRecord)
	}
	return bh.brokers[broker]
}

func (r *brokerRecord) isAbsent() bool {
	return len(r.absences) > 0 && r.absences[len(r.absences)-1].until == Never
}

func (r *brokerRecord) addAbsence(a absence) {
	r.absences = append(r.absences, a)
	r.absences = r.absences[max(0, len(r.absences)-maxAbsences):]
}

// markRegistered notes a registration, which ends an absence.
func (r *brokerRecord) markRegistered(now api.Millis) {
	r.everRegistered = true
	if r.isAbsent() {
		r.absences[len(r.absences)-1].until = now
	}
}
