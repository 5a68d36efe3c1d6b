package check

import (
	"slices"
	"testing"

	"baton/kafka/probe"
	"baton/zkstore"
)

func withQuota(path string, rate float64, shared bool) func(*Facts) {
	return func(f *Facts) {
		f.ConsumerQuota.ConsumerQuota = zkstore.ConsumerQuota{Path: path, BytesPerSecond: rate, Shared: shared}
	}
}

func TestConsumerQuota(t *testing.T) {
	evaluateEach(t, map[string]spoiled{
		"default of client ids": {withQuota("/config/clients/<default>", 1<<20, false),
			[]string{"warn consumer quota: client id baton of user ANONYMOUS to 1048576 bytes a second (/config/clients/<default>)"}},
		"default of users": {withQuota("/config/users/<default>", ampleQuota, true),
			[]string{"warn consumer quota: together with all other consumers of that user"}},
		"override": {withQuota("/config/users/ANONYMOUS/clients/baton", ampleQuota, false), nil},
		"static setting": {func(f *Facts) { f.Brokers[1].Configs[staticQuotaKey] = "1000" },
			[]string{"warn consumer quota: 1000 bytes a second (quota.consumer.default of broker 2)"}},
		"its default": {func(f *Facts) { f.Brokers[1].Configs[staticQuotaKey] = "9223372036854775807" }, nil},
		"unreadable":  {func(f *Facts) { f.ConsumerQuota.Err = "not authorized" }, []string{"warn consumer quota: not authorized"}},
	})
}

func TestQuotaOverrideFitsTheRelease(t *testing.T) {
	const rest = " --alter --entity-type users --entity-name ANONYMOUS --entity-type clients --entity-name baton " +
		"--add-config consumer_byte_rate=1073741824"
	f := healthy(t)
	withQuota("/config/clients/<default>", 1, false)(f)
	for _, want := range []string{"kafka-configs --zookeeper zk1:2181,zk2:2181/kafka", "kafka-configs --bootstrap-server 10.0.0.1:9092"} {
		if found := Evaluate(f).Findings; !slices.ContainsFunc(found, func(x Finding) bool { return x.Fix == want+rest }) {
			t.Errorf("no finding proposes %s: %+v", want, found)
		}
		f.Brokers[0].APIs[49] = probe.Range{}
	}
}
