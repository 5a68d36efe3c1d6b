package processtest

import (
	"fmt"
	"testing"

	"baton/testbed/kit/securetest"
)

// TLSSettings returns the settings of a TLS listener on baton.example, and its key store, whose certificate is for the hosts.
func TLSSettings(t testing.TB, hosts ...string) (text, keyStore string) {
	t.Helper()
	ca, err := securetest.NewCA("ca")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Host(hosts...)
	if err != nil {
		t.Fatal(err)
	}
	files, err := pair.Write(t.TempDir(), "baton", securetest.JKS, "secret")
	if err != nil {
		t.Fatal(err)
	}
	text = "listeners=SSL://baton.example:9093\nsecurity.inter.broker.protocol=SSL\n"
	for key, value := range files.Settings() {
		text += fmt.Sprintf("%s=%s\n", key, value)
	}
	return text, files.KeyStore
}
