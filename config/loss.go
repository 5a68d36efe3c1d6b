package config

import (
	"strconv"
	"time"
)

// CrashDetection has the settings for detecting that the process of a broker or of the active Baton has ended, before its ZooKeeper session
// expires.
type CrashDetection struct {
	LossWitnesses   int           // broker.loss.witnesses
	LossNoProxy     bool          // broker.loss.no.proxy
	LossMaxSuspects int           // broker.loss.max.suspects.percent
	LossDistrust    time.Duration // broker.loss.distrust.ms
	LossSilence     time.Duration // broker.loss.silence.ms, 0: off
	LossWitness     string        // controller.loss.witness: connection or session
	ShrinkDoubtful  bool          // broker.doubt.shrink.enable
	ReplaceStalled  bool          // broker.stall.replace.enable
}

// DefaultLossWitnesses is the default of broker.loss.witnesses.
const DefaultLossWitnesses = 2

func lossSpecs() []spec {
	return []spec{
		integer("broker.loss.witnesses", strconv.Itoa(DefaultLossWitnesses), 0, 100, "How many witnesses Baton needs to suspect that a "+
			"broker has crashed. Other in-sync replicas then take over its partitions before its ZooKeeper session expires. "+
			"One witness is always the broker's own socket, which has closed a connection of the active Baton. The others are Batons "+
			"whose connections the broker refuses. 1: as 2, but a Baton that gets no answer from the broker's host does not object. "+
			"0: Baton always waits for the session, and the history says which brokers it would have suspected.",
			func(c *Config) *int { return &c.LossWitnesses }, reload),
		boolean("broker.loss.no.proxy", "false", "Declares that no proxy, sidecar or load balancer is between the Batons and the brokers. "+
			"Baton then notices a crash at once also if it cannot see that itself. If this is wrong, the crash of a proxy loses records "+
			"that were written with acks=1.",
			func(c *Config) *bool { return &c.LossNoProxy }, reload),
		integer("broker.loss.max.suspects.percent", "50", 0, 100, "How many of the registered brokers can be suspected at a time, in percent. "+
			"For further brokers, Baton waits until their ZooKeeper sessions expire.",
			func(c *Config) *int { return &c.LossMaxSuspects }, reload),
		millis("broker.loss.distrust.ms", "60000", "How long Baton does not suspect a broker again after a mistaken suspicion, in ms. "+
			"The time doubles with each mistake, up to an hour.",
			func(c *Config) *time.Duration { return &c.LossDistrust }, reload),
		build("broker.loss.silence.ms", "2000", "How long a broker may leave new connections unanswered after it "+
			"has closed one that was in use, in ms. Baton then treats it as crashed, as when a pod or virtual machine was removed. "+
			"Another Baton must agree, even with broker.loss.witnesses=1. 0: only refused connections prove a crash.",
			func(c *Config) *time.Duration { return &c.LossSilence }, parseMillisOrOff, formatMillis, reload),
		boolean("broker.doubt.shrink.enable", "true", "Whether a broker that is silent or stalled leaves the ISRs in which it follows, if "+
			"writes wait for it. That loses no record. false: they wait until its ZooKeeper session expires, or its leaders remove it.",
			func(c *Config) *bool { return &c.ShrinkDoubtful }, reload),
		boolean("broker.stall.replace.enable", "false", "Whether Baton replaces a stalled broker that accepts no records: other in-sync "+
			"replicas take over, and it leaves the ISRs. If the broker wakes up, it can lose records that were written with acks=1.",
			func(c *Config) *bool { return &c.ReplaceStalled }, reload),
		word("controller.loss.witness", "connection", "When a standby replaces an active Baton that has failed. connection: as soon "+
			"as its process has ended, or it answers neither heartbeats nor through ZooKeeper. session: when its ZooKeeper session has expired.",
			func(c *Config) *string { return &c.LossWitness }, func(v string) (string, error) { return parseWord(v, "connection", "session") }, reload),
	}
}
