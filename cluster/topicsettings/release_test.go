package topicsettings

import "testing"

// The messages that controllers of several releases return, from their sources.
func TestValidateForAnOlderRelease(t *testing.T) {
	for _, c := range []struct {
		protocol    string
		name, value string
		want        string // "": accepted
	}{
		{"2.8-IV1", "message.format.version", "2.8", ""},
		{"2.8-IV1", "message.format.version", "3.0", "Invalid value 3.0 for configuration message.format.version: Version `3.0` is not a valid version"},
		{"3.0-IV1", "message.format.version", "3.0-IV1", ""},
		{"3.3-IV3", "message.format.version", "3.4", "Invalid value 3.4 for configuration message.format.version: Version 3.4 is not a valid version"},
		{"0.11.0-IV2", "message.format.version", "2.4", ""}, // the brokers' release is at least 2.4
		{"0.11.0-IV2", "max.compaction.lag.ms", "5", ""},
		{"2.8-IV1", "local.retention.ms", "5", "Unknown topic config name: local.retention.ms"},
		{"2.8-IV1", "remote.storage.enable", "false", "Unknown topic config name: remote.storage.enable"},
		{"3.0-IV0", "remote.storage.enable", "false", ""},
		{"3.5-IV2", "message.timestamp.after.max.ms", "5", "Unknown topic config name: message.timestamp.after.max.ms"},
		{"3.6-IV0", "message.timestamp.after.max.ms", "5", ""},
		{"3.7-IV4", "compression.zstd.level", "5", "Unknown topic config name: compression.zstd.level"},
		{"3.8-IV0", "compression.zstd.level", "5", ""},
		{"3.8-IV0", "remote.log.copy.disable", "false", "Unknown topic config name: remote.log.copy.disable"},
		{"3.9-IV0", "remote.log.copy.disable", "false", ""},
		// Brokers 3.0 to 3.5 reject the LeaderAndIsr request for such a topic, also if it has no remote storage.
		{"3.5-IV2", "local.retention.ms", "604800001", "Invalid value 604800001 for configuration local.retention.ms: Value must not be more than property: retention.ms value."},
		{"3.5-IV2", "local.retention.ms", "-1", "Invalid value -1 for configuration local.retention.ms: Value must not be -1 as retention.ms value is set as 604800000."},
		{"3.5-IV2", "local.retention.bytes", "5", "Invalid value 5 for configuration local.retention.bytes: Value must not be more than property: retention.bytes value."},
		{"3.5-IV2", "local.retention.bytes", "-1", ""},
		{"3.6-IV0", "local.retention.ms", "604800001", ""},
	} {
		release, err := ReleaseOf(c.protocol)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := Validate(configs(c.name, c.value), Inherited{Release: release}); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s, %s=%s: %q, want %q", c.protocol, c.name, c.value, got, c.want)
		}
	}
}

func TestReleaseOfInvalidVersion(t *testing.T) {
	for _, s := range []string{"", "3", "x.1", "3.x"} {
		if r, err := ReleaseOf(s); err == nil {
			t.Errorf("%q is %v", s, r)
		}
	}
}

func TestBrokersDefaultsCountFromKafka36On(t *testing.T) {
	for release, rejected := range map[Release]bool{{2, 4}: false, {3, 5}: false, {3, 6}: true} {
		inherited := Inherited{Release: release, Configs: map[string]string{"max.compaction.lag.ms": "5"}}
		if err := Validate(configs("min.compaction.lag.ms", "10"), inherited); err != nil != rejected {
			t.Errorf("%v: %v", release, err)
		}
	}
}
