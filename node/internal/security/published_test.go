package security

import (
	"net"
	"strings"
	"testing"

	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
)

// Releases without relaying did not open such listeners. After an upgrade, their clients must not find a Baton that they cannot use.
func TestRelayedListenerThatCannotWorkIsNotPublished(t *testing.T) {
	const oauth, builder = "sasl.enabled.mechanisms=OAUTHBEARER", "listener.name.apps.principal.builder.class=x.Names"
	for name, x := range map[string]struct {
		host, settings string
		bound          net.Addr
		want           string
	}{
		"all is well":       {"baton.example", oauth, &net.TCPAddr{}, ""},
		"port in use":       {"baton.example", oauth, nil, "could not open"},
		"another host":      {"other.example", oauth, &net.TCPAddr{}, `not valid for "baton.example"`},
		"hosts are ignored": {"other.example", oauth + "\nssl.endpoint.identification.algorithm=", &net.TCPAddr{}, ""},
		"no key store":      {"baton.example", oauth + "\nlistener.name.apps.ssl.keystore.location=/none", &net.TCPAddr{}, "cannot read"},
		"a builder": {"other.example", "sasl.enabled.mechanisms=SCRAM-SHA-256\nauthorizer.class.name=x.Y\n" + builder, &net.TCPAddr{},
			"would reject"},
		"published before": {"other.example", oauth + ",SCRAM-SHA-256", &net.TCPAddr{}, ""},
	} {
		text, _ := processtest.TLSSettings(t, x.host)
		env := processtest.New(t, text+"\nlisteners=SSL://baton.example:1,APPS://baton.example:2\n"+
			"listener.security.protocol.map=SSL:SSL,APPS:SASL_SSL\n"+x.settings).Env
		s := Open(env, record.NewAlarms(env))
		if s.Err() != nil {
			t.Fatal(s.Err())
		}
		s.Bound(func(string) net.Addr { return x.bound })
		if why := s.WhyUnpublished("APPS"); (why == "") != (x.want == "") || !strings.Contains(why, x.want) || s.WhyUnpublished("SSL") != "" {
			t.Errorf("%s: %q", name, why)
		}
	}
}
