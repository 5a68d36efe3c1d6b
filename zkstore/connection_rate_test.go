package zkstore

import (
	"strings"
	"testing"
)

func TestConnectionRateOfAnAddressTakesPrecedence(t *testing.T) {
	a, b := pair(t)
	const addr, own, anyone = "fd00:0:0:0:0:0:0:5", "/config/ips/fd00%3A0%3A0%3A0%3A0%3A0%3A0%3A5", "/config/ips/<default>"
	write(t, b, "/config/ips", "")
	for _, x := range []struct {
		path, rate string
		want       ConnectionRate
	}{{"/config/ips/10.0.0.6", "1", ConnectionRate{}}, {anyone, "2", ConnectionRate{anyone, 2}}, {own, "3", ConnectionRate{own, 3}}} {
		write(t, b, x.path, `{"version":1,"config":{"connection_creation_rate":"`+x.rate+`"}}`)
		if got, err := a.Configs.ReadConnectionRate(t.Context(), addr); err != nil || got != x.want {
			t.Errorf("%+v %v, want %+v", got, err, x.want)
		}
	}
	write(t, b, own, `{"version":1,"config":{"connection_creation_rate":"many"}}`)
	if _, err := a.Configs.ReadConnectionRate(t.Context(), addr); err == nil || !strings.Contains(err.Error(), own) {
		t.Error(err)
	}
}
