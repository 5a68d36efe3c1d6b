package check

import (
	"slices"
	"strings"
	"testing"

	"baton/zkstore/znode"
)

func TestDetectionOfFailedBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		settings []string
		others   int
		want     string
	}{
		"a single Baton":            {nil, 0, "within a second"},
		"two Batons":                {nil, 1, "within a second"},
		"a single one of two":       {[]string{"broker.loss.witnesses=3"}, 0, "when their ZooKeeper sessions expire, and writes wait until then; within a second if 2 Batons run"},
		"two of three":              {[]string{"broker.loss.witnesses=4"}, 1, "1 is running"},
		"a single one, one witness": {[]string{"broker.loss.witnesses=1"}, 0, "within a second"},
		"switched off":              {[]string{"broker.loss.witnesses=0"}, 2, "broker.loss.witnesses is 0"},
	} {
		f := healthy(t)
		f.Config = parse(t, c.settings...)
		f.Role.Members = []znode.Member{{ID: int32(f.Config.NodeID)}}
		for i := range c.others {
			f.Role.Members = append(f.Role.Members, znode.Member{ID: int32(2000002 + i)})
		}
		found := Evaluate(f).Findings
		i := slices.IndexFunc(found, func(f Finding) bool { return f.Item == "detection of failed brokers" })
		if i < 0 || found[i].Level != OK || !strings.Contains(found[i].Detail, c.want) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestBrokersWithoutAProofOfTheirEndAreNamed(t *testing.T) {
	for setting, named := range map[string]bool{"broker.loss.no.proxy=false": true, "broker.loss.no.proxy=true": false} {
		f := healthy(t)
		f.Config, f.Brokers[0].MayBeProxy = parse(t, setting), true
		names := func(f Finding) bool {
			return strings.Contains(f.Detail, "for broker 1 only when the ZooKeeper session expires")
		}
		if slices.ContainsFunc(Evaluate(f).Findings, names) != named {
			t.Errorf("%s: the broker is named: %v", setting, !named)
		}
	}
}
