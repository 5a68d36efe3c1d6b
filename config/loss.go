package config

import (
	"strconv"
	"time"
)

// CrashDetection has the settings for detecting that the process of a broker or of the active Baton has ended, before its ZooKeeper session
// expires.
type CrashDetection struct {
	LossWitnesses   int           // broker.loss.witnesses
	LossRefusals    int           // broker.loss.refusals
	LossMaxSuspects int           // broker.loss.max.suspects.percent
	LossDistrust    time.Duration // broker.loss.distrust.ms
	LossSilence     time.Duration // broker.loss.silence.ms, 0: off
	LossWitness     string        // controller.loss.witness: connection or session
	ReplaceStalled  bool          // broker.stall.replace.enable
}

// DefaultLossWitnesses is the default of broker.loss.witnesses.
const DefaultLossWitnesses = 2

func lossSpecs() []spec {
	return []spec{
		integer("broker.loss.witnesses", strconv.Itoa(DefaultLossWitnesses), 0, 100, "How many witnesses Baton needs to suspect that a "+
			"broker has crashed. Other in-sync replicas then take over its partitions before its ZooKeeper session expires. "+
			"A witness is a Baton whose connections the broker refuses, or the broker's host if it has closed a connection in use. "+
			"1: the active Baton is enough, so a running broker that refuses its connections can lose records written with acks=1. "+
			"0: Baton always waits for the session, and the history says which brokers it would have suspected.",
			func(c *Config) *int { return &c.LossWitnesses }, reload),
		integer("broker.loss.refusals", "2", 1, 100, "How many connections in a row a broker must refuse before Baton suspects a crash.",
			func(c *Config) *int { return &c.LossRefusals }, reload),
		integer("broker.loss.max.suspects.percent", "50", 0, 100, "How many of the registered brokers can be suspected at a time, in percent. "+
			"For further brokers, Baton waits until their ZooKeeper sessions expire.",
			func(c *Config) *int { return &c.LossMaxSuspects }, reload),
		millis("broker.loss.distrust.ms", "60000", "How long Baton does not suspect a broker again after a mistaken suspicion, in ms. "+
			"The time doubles with each mistake, up to an hour.",
			func(c *Config) *time.Duration { return &c.LossDistrust }, reload),
		build("broker.loss.silence.ms", "2000", "How long a broker or the active Baton may leave new connections unanswered after it "+
			"has closed one that was in use, in ms. Baton then treats it as crashed, as when a pod or virtual machine was removed. "+
			"For a broker, another Baton must agree, even with broker.loss.witnesses=1. 0: only refused connections prove a crash.",
			func(c *Config) *time.Duration { return &c.LossSilence }, parseMillisOrOff, formatMillis, reload),
		boolean("broker.stall.replace.enable", "false", "Whether Baton replaces a stalled broker that accepts no records: other in-sync "+
			"replicas take over, and it leaves the ISRs. If the broker wakes up, it can lose records that were written with acks=1.",
			func(c *Config) *bool { return &c.ReplaceStalled }, reload),
		word("controller.loss.witness", "connection", "When a standby replaces an active Baton that has ended. connection: as soon as its host refuses connections to the port for brokers, or after broker.loss.silence.ms. session: when its "+
			"ZooKeeper session has expired.",
			func(c *Config) *string { return &c.LossWitness }, func(v string) (string, error) { return parseWord(v, "connection", "session") }, reload),
	}
}
