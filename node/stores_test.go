package node

import (
	"os"
	"strings"
	"testing"

	"baton/cluster"
	"baton/node/internal/process/processtest"
)

// secureNode returns the parts of a node with an SSL listener for the host baton.example, and the file of its key store.
func secureNode(t *testing.T, hosts ...string) (create func() *parts, keyStore string) {
	t.Helper()
	text, keyStore := processtest.TLSSettings(t, hosts...)
	return func() *parts {
		p := processtest.New(t, text)
		return wireParts(p.Config(), Options{Log: p.Log, Metrics: p.Metrics}, standIns{})
	}, keyStore
}

// Brokers and clients learn the protocol of Baton's listeners from UpdateMetadata and /brokers/ids.
func TestProtocolOfOwnEndpoints(t *testing.T) {
	create, _ := secureNode(t, "baton.example")
	n := create()
	self := n.batons.AsBroker()
	if e, ok := self.Endpoint("SSL"); !ok || e.Protocol != cluster.SSL {
		t.Errorf("%+v", e)
	}
	if n.security.CheckCertificates(); len(n.alarms.List()) > 0 {
		t.Errorf("%+v", n.alarms.List())
	}
}

func TestUnusableKeyStore(t *testing.T) {
	create, keyStore := secureNode(t, "baton.example")
	if err := os.WriteFile(keyStore, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := create().node(Options{}).Run(t.Context())
	wrong, ok := err.(interface{ WrongConfiguration() bool })
	if !ok || !wrong.WrongConfiguration() || !strings.Contains(err.Error(), "ssl.keystore.location: "+keyStore+": ") {
		t.Error(err)
	}
}
