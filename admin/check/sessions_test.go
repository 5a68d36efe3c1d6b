package check

import (
	"slices"
	"testing"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
)

func TestCopiedTreeFails(t *testing.T) {
	e := &evaluation{Facts: &Facts{Config: &config.Config{},
		Brokers: []Broker{{Broker: cluster.Broker{ID: 1, Persistent: true}, Err: "refused"}},
		Topics:  Topics{Bad: []api.Bad{{Path: "/brokers/topics/t"}, {Path: "/brokers/topics/u/partitions/0/state"}}}}}
	e.registrations()
	e.brokers()
	e.unreadable()
	var failed []string
	for _, f := range e.found {
		if f.Level == Fail {
			failed = append(failed, f.Item)
		}
	}
	if !slices.Equal(failed, []string{"/brokers/ids/1"}) {
		t.Errorf("%+v", e.found)
	}
}
