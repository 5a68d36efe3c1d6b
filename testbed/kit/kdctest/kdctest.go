// Package kdctest gives tests a KDC of their own.
package kdctest

import (
	"testing"

	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/tier"
)

// KDC is a running KDC whose failures end the test.
type KDC struct {
	*localkdc.KDC
	t testing.TB
}

// Require skips the test in the first tier, and if no KDC is installed. With CI=true, the latter is a failure.
func Require(t testing.TB) {
	t.Helper()
	tier.Need(t, tier.CI)
	if err := localkdc.Installed(); err != nil {
		tier.Missing(t, "%v", err)
	}
}

// Start creates a realm, which ends with the test.
func Start(t testing.TB, o localkdc.Options) *KDC {
	t.Helper()
	Require(t)
	k, err := localkdc.New(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Stop)
	return &KDC{k, t}
}

func (k *KDC) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

// Keytab creates a principal and returns its keytab.
func (k *KDC) Keytab(principal string) string {
	k.t.Helper()
	keytab, err := k.Add(principal)
	k.must(err)
	return keytab
}

// Do runs a command of kadmin.
func (k *KDC) Do(command string) {
	k.t.Helper()
	k.must(k.Admin(command))
}

// Restart stops the KDC if it runs, and starts it with more environment variables.
func (k *KDC) Restart(env ...string) {
	k.t.Helper()
	k.Stop()
	k.must(k.KDC.Start(env...))
}
