package config

import (
	"math"
	"time"
)

// Repair has the settings of automatic repair.
type Repair struct {
	AutoRepair          bool          // repair.auto.enable
	AutoRepairDelay     time.Duration // repair.auto.delay.ms
	AutoRepairFullDisks bool          // repair.auto.full.disks.enable
	AutoRepairMaxRate   int           // repair.auto.max.bytes.per.second
}

func repairSpecs() []spec {
	return []spec{
		boolean("repair.auto.enable", "false", "Whether the active Baton replaces lost replicas without a command: those in failed log "+
			"directories, and on brokers that are offline, keep crashing or hang.", func(c *Config) *bool { return &c.AutoRepair }, reload),
		millis("repair.auto.delay.ms", "1800000", "How long a replica has to be out of sync before automatic repair replaces it, in ms. "+
			"Choose more than the longest restart of a broker.", func(c *Config) *time.Duration { return &c.AutoRepairDelay }, reload),
		boolean("repair.auto.full.disks.enable", "false", "Whether automatic repair also moves replicas away from a disk that is 90 % "+
			"full, without the delay. It needs repair.auto.enable.", func(c *Config) *bool { return &c.AutoRepairFullDisks }, reload),
		integer("repair.auto.max.bytes.per.second", "200000000", 1_000_000, math.MaxInt32, "The highest rate at which automatic repair "+
			"copies to a broker. It exceeds 30 MB/s only for a busy partition, whose copy needs twice its traffic.",
			func(c *Config) *int { return &c.AutoRepairMaxRate }, reload),
	}
}
