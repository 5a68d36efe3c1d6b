package check

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"baton/config"
)

// The findings about Kerberos are tested here without a KDC, and in TestKerberos with one.
func TestKerberosFindings(t *testing.T) {
	const rules = "sasl.kerberos.principal.to.local.rules"
	const settings = `node.id=2000001
zookeeper.connect=127.0.0.1:1
listeners=SASL_PLAINTEXT://127.0.0.1:1
security.inter.broker.protocol=SASL_PLAINTEXT
sasl.kerberos.service.name=kafka
listener.name.sasl_plaintext.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required \
  useKeyTab=true storeKey=true keyTab="baton.keytab" principal="kafka/baton1@EXAMPLE.TEST";
`
	dir := t.TempDir()
	file, conf := filepath.Join(dir, "baton.properties"), filepath.Join(dir, "krb5.conf")
	err := errors.Join(os.WriteFile(conf, []byte("[libdefaults]\ndefault_realm = EXAMPLE.TEST\n"), 0o600),
		os.WriteFile(file, []byte(settings+"java.security.krb5.conf="+conf), 0o600))
	withKerberos, _, loadErr := config.Load(file, nil, nil)
	if err := errors.Join(err, loadErr); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]spoiled{
		"all is well": {func(*Facts) {}, nil},
		"no ticket":   {func(f *Facts) { f.Kerberos[0].Err = "unknown principal" }, []string{"fail Kerberos SASL_PLAINTEXT: unknown principal"}},
		"no ticket for a listener that only clients use": {func(f *Facts) { f.Config, f.Kerberos[0].Err = parse(t), "unknown principal" },
			[]string{"warn Kerberos SASL_PLAINTEXT: unknown principal"}},
		"only the keytab was read": {func(f *Facts) { f.Kerberos[0].Untested = true },
			[]string{"warn Kerberos SASL_PLAINTEXT: isInitiator=false"}},
		"no rule matches a broker": {func(f *Facts) { f.Brokers[0].NoUser = "no rule" },
			[]string{"fail Kerberos realm: brokers 1 cannot log in to Baton: no rule"}},
		"the brokers have other rules": {func(f *Facts) {
			f.Brokers[0].Configs[rules], f.Brokers[1].Configs[rules] = "RULE:[1:$1]", "RULE:[1:$1]"
		},
			[]string{"fail " + rules + ": brokers 1, 2 have"}},
	} {
		e := &evaluation{Facts: healthy(t)}
		e.Config, e.Kerberos = withKerberos, []KerberosService{{Listener: "SASL_PLAINTEXT"}}
		c.spoil(e.Facts)
		e.kerberosServices()
		e.kerberosUsers()
		compareFindings(t, name, e.found, c.want)
	}
}
