package config

import "time"

// Repair has the settings of automatic repair.
type Repair struct {
	AutoRepair          bool          // repair.auto.enable
	AutoRepairDelay     time.Duration // repair.auto.delay.ms
	AutoRepairFullDisks bool          // repair.auto.full.disks.enable
}

func repairSpecs() []spec {
	return []spec{
		boolean("repair.auto.enable", "false", "Whether the active Baton replaces the replicas on offline brokers and in failed log "+
			"directories without a command.", func(c *Config) *bool { return &c.AutoRepair }, reload),
		millis("repair.auto.delay.ms", "1800000", "How long a replica has to be offline before automatic repair replaces it, in ms. "+
			"Choose more than the longest restart of a broker.", func(c *Config) *time.Duration { return &c.AutoRepairDelay }, reload),
		boolean("repair.auto.full.disks.enable", "false", "Whether automatic repair also moves replicas away from a disk that is 90 % "+
			"full, without the delay. It needs repair.auto.enable.", func(c *Config) *bool { return &c.AutoRepairFullDisks }, reload),
	}
}
