package snapshot

import (
	"errors"
	"fmt"
	"slices"

	"baton/internal/phrase"
)

// Each answer assumes a controller, and that the document is complete. This file is the only place that says whether both hold.

// ControllerKind says what has the controller role. JSON output has these values, so they do not change.
type ControllerKind string

// The kinds of controllers.
const (
	BatonController  ControllerKind = "baton"
	BrokerController ControllerKind = "broker"
	KRaftController  ControllerKind = "kraft"
	NoController     ControllerKind = "none"
)

// HolderName names the controller of a watched cluster for operators.
func (c Controller) HolderName() string {
	name := map[ControllerKind]string{BatonController: "Baton", BrokerController: "broker", KRaftController: "KRaft controller"}[c.Kind]
	switch {
	case name == "":
		return "unknown"
	case c.Holder == nil:
		return "a " + name
	}
	return fmt.Sprint(name, " ", *c.Holder)
}

// UnderBaton reports whether a Baton is the active controller, so that its commands work and its waits apply.
func (d *Document) UnderBaton() bool {
	return !d.Controller.Watching || d.Controller.Kind == BatonController
}

// IsController reports whether a broker is known to be the controller.
func (d *Document) IsController(id int32) bool {
	c := d.Controller
	return c.Kind == BrokerController && c.Holder != nil && *c.Holder == id
}

// WhyNoElections says for which partitions Kafka's controller cannot elect, "" if there are none.
func (d *Document) WhyNoElections() string {
	if d.Controller.HigherEpochs == 0 {
		return ""
	}
	return fmt.Sprintf("the controller elects no leader for %s with a higher controller epoch than its own, %d",
		phrase.Many(d.Controller.HigherEpochs, "partition"), d.Controller.Epoch)
}

// CheckPredictable returns an error unless Baton can say which leaders the controller would elect.
func (d *Document) CheckPredictable() error {
	switch {
	case d.Controller.Kind == KRaftController || d.mayLackBrokers():
		return errors.New("a KRaft controller has the role, and Baton does not predict its elections")
	case d.BrokersOnly != "":
		return errors.New("elections cannot be predicted without ZooKeeper")
	case d.WhyNoElections() != "":
		return errors.New(d.WhyNoElections() + ": run `baton finish-rollback`")
	}
	return nil
}

// mayLackBrokers reports whether an older release has read ZooKeeper during a migration.
func (d *Document) mayLackBrokers() bool {
	return d.Migration != "" && d.Controller.Kind == "" && d.BrokersOnly == ""
}

// Text returns what is unknown with the reason, as a part of a sentence.
func (m Missing) Text() string { return "it is unknown " + m.What + ": " + m.Why }

// MissingState returns what is unknown about the brokers, the topics and the controller.
func (d *Document) MissingState() []Missing {
	if d.mayLackBrokers() {
		return []Missing{{What: "which brokers are online", First: "ask the brokers with --bootstrap-server",
			Why: "a migration to KRaft has begun, and ZooKeeper does not show brokers in KRaft mode"}}
	}
	return slices.Clip(d.Missing)
}

// MissingMinISR returns why min.insync.replicas of a topic with a selected partition is only assumed. Document.Unread says it for all.
func (d *Document) MissingMinISR(selected func(*Partition) bool) []Missing {
	for t, p := range d.AllPartitions() {
		m := Missing{What: "how many replicas writes with acks=all need"}
		switch {
		case d.Unread != "" || t.Deleting || t.MinISR.From == FromTopic:
			continue
		case d.Static.Assumed != "" && selected(p):
			m.Why = "the brokers' min.insync.replicas is unknown: " + d.Static.Assumed
			if m.First = "let Baton read the brokers' settings"; d.Controller.FromAddress || d.BrokersOnly != "" {
				m.First = "let the command read min.insync.replicas, or name it with --set min.insync.replicas=N"
			}
		case t.MinISR.From == Unknown && selected(p):
			m.Why = phrase.Printable("min.insync.replicas of " + t.Name + " cannot be read: " + t.MinISR.Unreadable)
			m.First = "make the settings of the topics readable"
		default:
			continue
		}
		return []Missing{m}
	}
	return nil
}
