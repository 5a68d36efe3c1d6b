package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Role is the state of this Baton with regard to the controller role.
type Role string

// The roles. Held: /baton/hold forbids claiming the role.
const (
	Standby Role = "standby"
	Active  Role = "active"
	Held    Role = "held"
)

// Phase is a part of a claim, measured from the start of the claim.
type Phase string

// The phases, in order: /controller is written, the cluster's state is read. Timed measures what follows.
const (
	PhaseClaim Phase = "claim"
	PhaseLoad  Phase = "load"
)

type roleMetrics struct {
	role, members           *prometheus.GaugeVec
	leaseValid, epoch, hold prometheus.Gauge
	canLead, byBroker       prometheus.Gauge
	claims, reclaims, lost  prometheus.Counter
	claimPhase, phases      *prometheus.GaugeVec
}

func newRoleMetrics(s *Set) roleMetrics {
	return roleMetrics{
		role:       s.gauges("baton_role", "1 for the current role of this Baton, 0 for the other roles.", "role"),
		members:    s.gauges("baton_members", "Running Batons by controller.mode, including this one.", "kind"),
		leaseValid: s.gauge("baton_lease_valid", "1 if ZooKeeper confirmed this Baton's session recently enough that it may act as controller."),
		epoch:      s.gauge("baton_controller_epoch", "Controller epoch of this Baton's last claim, 0 if it has not been the active controller."),
		hold:       s.gauge("baton_hold", "1 if the znode /baton/hold exists, which forbids Batons to claim the controller role."),
		canLead:    s.gauge("baton_can_lead", "1 if this Baton reaches the brokers, and they can connect to it, as far as it is known. Otherwise it leaves the controller role to others."),
		byBroker:   s.gauge("baton_replaced_by_broker", "1 if a broker is the active controller, although an operator has run `baton takeover` and has not handed back since."),
		claims:     s.counter("baton_claims_total", "Times that this Baton claimed the controller role successfully."),
		reclaims:   s.counter("baton_reclaims_total", "Claims that were repeated because a broker had a higher controller epoch."),
		lost:       s.counter("baton_role_losses_total", "Times that this Baton lost or resigned the controller role."),
		claimPhase: s.gauges("baton_claim_phase_seconds", "Time from the start of the last claim to the end of each phase, in seconds.", "phase"),
		phases: s.gauges("baton_phase_seconds", "Time from the last event of each kind, such as a broker failure, to the end of each phase "+
			"(read, decide, write, first_told and last_told: first and last broker informed), in seconds.", "trigger", "phase"),
	}
}

// SetRole sets the role of this Baton. Kafka's controller gauges are 0 unless it is Active.
func (s *Set) SetRole(r Role) {
	for _, x := range []Role{Standby, Active, Held} {
		s.own.role.WithLabelValues(string(x)).Set(bit(x == r))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active && r != Active {
		s.own.lost.Inc()
	}
	s.active = r == Active
	if s.active && len(s.bad[SourceWatched]) > 0 {
		s.exportBad()
	}
	s.kafka.active.Set(bit(s.active))
	s.export()
}

// Claimed counts a successful claim and records its controller epoch.
func (s *Set) Claimed(epoch int32) {
	s.own.claims.Inc()
	s.own.epoch.Set(float64(epoch))
}

// ClaimPhase records the time from the start of a claim to the end of a phase.
func (s *Set) ClaimPhase(p Phase, d time.Duration) {
	s.own.claimPhase.WithLabelValues(string(p)).Set(d.Seconds())
}

// Timed records the time from an event to the end of a phase of its processing.
func (s *Set) Timed(trigger, phase string, d time.Duration) {
	s.own.phases.WithLabelValues(trigger, phase).Set(d.Seconds())
}

// LeaseValid records whether ZooKeeper confirmed the session recently enough to act as controller.
func (s *Set) LeaseValid(ok bool) { s.own.leaseValid.Set(bit(ok)) }

// Hold records whether /baton/hold exists.
func (s *Set) Hold(on bool) { s.own.hold.Set(bit(on)) }

// ReplacedByBroker records whether a broker has the role that an operator has given to Baton.
func (s *Set) ReplacedByBroker(on bool) { s.own.byBroker.Set(bit(on)) }

// CanLead records whether this Baton and the brokers can work with each other.
func (s *Set) CanLead(ok bool) { s.own.canLead.Set(bit(ok)) }

// Members records the number of running Batons by mode.
func (s *Set) Members(standby, active int) {
	s.own.members.WithLabelValues(string(Standby)).Set(float64(standby))
	s.own.members.WithLabelValues(string(Active)).Set(float64(active))
}

// Reclaim counts a claim that was repeated while this Baton was still the active controller.
func (s *Set) Reclaim() { s.own.reclaims.Inc() }
