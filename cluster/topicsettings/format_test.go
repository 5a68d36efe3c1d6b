package topicsettings_test

import (
	"testing"

	"baton/cluster/topicsettings"
	"baton/config"
)

// Kafka uses one list of versions for message.format.version and inter.broker.protocol.version. This test checks that
// the lists in topicsettings and config are the same.
func TestFormatVersionsAreProtocolVersions(t *testing.T) {
	for v := config.IBP(0); v <= config.LatestIBP; v++ {
		s := v.String()
		if err := topicsettings.Validate(map[string]*string{"message.format.version": &s}, topicsettings.Inherited{}); err != nil {
			t.Error(err)
		}
	}
	for _, s := range []string{"2.5-IV1", "3.9-IV1", "4.0", "0.10", "2.4-IV01", "1"} {
		if err := topicsettings.Validate(map[string]*string{"message.format.version": &s}, topicsettings.Inherited{}); err == nil {
			t.Errorf("%s accepted", s)
		}
		if _, err := config.ParseIBP(s); err == nil {
			t.Errorf("%s accepted as a protocol", s)
		}
	}
}
