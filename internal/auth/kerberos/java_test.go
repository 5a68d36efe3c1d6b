package kerberos_test

import (
	_ "embed"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/internal/auth/kerberos"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/tier"
)

//go:embed testdata/Tickets.java
var ticketsSource []byte

// Java asks the KDC for the principals that TestHostNames expects of Baton.
func TestHostNamesOfJava(t *testing.T) {
	tier.Need(t, tier.Release)
	kdc := kdctest.Start(t, localkdc.Options{})
	keytab, java := kdc.Keytab("alice"), javaprog.Start(t, kafka.DefaultVersion, "Tickets", map[string][]byte{"Tickets.java": ticketsSource})
	hosts, canonical := filepath.Join(t.TempDir(), "hosts"), filepath.Join(t.TempDir(), "krb5.conf")
	conf, err := os.ReadFile(kdc.Conf)
	for path, text := range map[string]string{hosts: strings.Join(kerberos.Hosts, "\n"), canonical: strings.Replace(string(conf), "dns_canonicalize_hostname = false", "", 1)} {
		if err == nil {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	clients := []struct{ conf, rule string }{{canonical, "kafka"}, {kdc.Conf, "kafka"}, {kdc.Conf, "true"}, {kdc.Conf, "false"}}
	for _, c := range kerberos.HostCases {
		for i, want := range strings.Fields(c.Names) {
			before := len(kdc.Log())
			_, err := java.Ask("%s %s %s %s %s", hosts, clients[i].conf, keytab, clients[i].rule, c.Host)
			if log := kdc.Log()[before:]; err != nil || !strings.Contains(log, " for kafka/"+want+"@EXAMPLE.TEST") {
				t.Errorf("%s, case %d: %v; want %s in %s", c.Host, i, err, want, log)
			}
		}
	}
}
