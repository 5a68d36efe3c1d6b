package zkstore

import (
	"fmt"
	"testing"
)

// Each quota that is written takes precedence over those before it.
func TestConsumerQuotaFollowsKafkasPrecedence(t *testing.T) {
	a, b := pair(t)
	write(t, b, "/config/clients/other", `{"version":1,"config":{"consumer_byte_rate":"1"}}`)
	write(t, b, "/config/users/CN%3Dkafka", "")
	write(t, b, "/config/users/CN%3Dkafka/clients", "")
	write(t, b, "/config/users/<default>", `{"version":1,"config":{"producer_byte_rate":"1"}}`)
	write(t, b, "/config/users/<default>/clients", "")
	for n, want := range []ConsumerQuota{{}, {Path: "/config/clients/<default>"}, {Path: "/config/clients/baton"},
		{Path: "/config/users/<default>", Shared: true}, {Path: "/config/users/<default>/clients/<default>"},
		{Path: "/config/users/<default>/clients/baton"}, {Path: "/config/users/CN%3Dkafka", Shared: true},
		{Path: "/config/users/CN%3Dkafka/clients/<default>"}, {Path: "/config/users/CN%3Dkafka/clients/baton"}} {
		if want.BytesPerSecond = float64(n); n > 0 {
			write(t, b, want.Path, fmt.Sprintf(`{"version":1,"config":{"consumer_byte_rate":"%d"}}`, n))
		}
		if got, err := a.Configs.ReadConsumerQuota(t.Context(), "CN=kafka", "baton"); err != nil || got != want {
			t.Errorf("%+v %v, want %+v", got, err, want)
		}
	}
}
