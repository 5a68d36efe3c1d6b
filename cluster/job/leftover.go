package job

// Leftover describes a log with records that the receiver of a step has before the step, and that no order deletes. Jobs and proposals
// both decide by it.
type Leftover struct {
	HasTopicID    bool // the topic has an id in ZooKeeper
	BrokersCheck  bool // the inter-broker protocol is 3.0 or later, so a broker rejects a log with another id
	Rejected      bool // the receiver has done so
	MayBeRestored bool // ZooKeeper was restored, or the open job may be from a backup
	InOtherDir    bool // the step names another log directory than that of the log
}

// WhyItWaits returns why the step waits for an operator, as a clause after "because". Without a reason, the new replica continues the log.
// Baton cannot read the topic id of a log, so it relies on the broker to reject the records of an earlier topic with the same name.
func (l Leftover) WhyItWaits() string {
	switch {
	case l.Rejected:
		return "the log has another topic id"
	case l.MayBeRestored:
		return "ZooKeeper may have been restored from a backup"
	case !l.BrokersCheck:
		return "brokers do not reject an earlier topic's log below inter-broker protocol 3.0"
	case !l.HasTopicID:
		return "the topic has no id that tells the log from an earlier topic's"
	case l.InOtherDir:
		return "the step names another log directory"
	}
	return ""
}
