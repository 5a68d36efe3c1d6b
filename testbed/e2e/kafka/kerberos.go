package kafka

import (
	"fmt"
	"os"
	"path/filepath"

	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"

	"github.com/twmb/franz-go/pkg/sasl"
)

const (
	krb5Property = "java.security.krb5.conf"
	// KerberosService is the first part of the brokers' principal. ZooKeeper has it as their identity, too.
	KerberosService = ZooKeeperUser
)

// BrokerPrincipal is that of all brokers and Batons on clusters with Options.KDC.
func BrokerPrincipal() string { return KerberosService + "/" + localkdc.LoopbackHost() }

// addPrincipals creates the principals of the brokers and of the listeners' users.
func (c *Cluster) addPrincipals() (err error) {
	c.keytabs = map[string]string{}
	if c.keytabs[BrokerPrincipal()], err = c.opts.KDC.Add(BrokerPrincipal()); err != nil {
		return err
	}
	for _, l := range c.opts.listeners() {
		if c.keytabs[userOf(l)], err = c.opts.KDC.Add(userOf(l)); err != nil {
			return err
		}
	}
	return nil
}

// Keytab returns the file with the keys of BrokerPrincipal, or of a listener's user.
func (c *Cluster) Keytab(principal string) string { return c.keytabs[principal] }

// writeKerberosJAAS writes the brokers' JAAS file, as operators have it.
func (c *Cluster) writeKerberosJAAS() error {
	module := localkdc.LoginModule(BrokerPrincipal(), c.keytabs[BrokerPrincipal()])
	text := fmt.Sprintf("KafkaServer {\n  %s\n};\n", module)
	if c.opts.ZooKeeperLogin {
		text += fmt.Sprintf("Client {\n  %s\n};\n", module)
	}
	c.jaas = filepath.Join(c.env.TempDir(), "broker.jaas")
	return os.WriteFile(c.jaas, []byte(text), 0o600)
}

// kerberosProperties are the brokers'. Their rules give them the user of the listener INTERNAL, as with the other mechanisms.
func kerberosProperties() properties {
	return properties{
		"sasl.kerberos.service.name":             KerberosService,
		"sasl.kerberos.principal.to.local.rules": fmt.Sprintf("RULE:[2:$1](%s)s/.*/%s/,DEFAULT", KerberosService, userOf(Internal)),
	}
}

// kerberosAccess returns the mechanism of a user, and adds the same login to the properties of Java's clients.
func (c *Cluster) kerberosAccess(user string, p properties) (sasl.Mechanism, error) {
	p.merge(properties{"sasl.mechanism": GSSAPI, "sasl.jaas.config": localkdc.LoginModule(user, c.keytabs[user]), "sasl.kerberos.service.name": KerberosService,
		krb5Property: c.opts.KDC.Conf}) // for `baton elect`
	settings, err := securetest.KerberosSettings(c.opts.KDC.Conf, user, c.keytabs[user], KerberosService)
	if err != nil {
		return nil, err
	}
	return securetest.GSSAPI(settings), nil
}

// kerberosFlags are those of each JVM of a cluster. Without them, Java would read the machine's /etc/krb5.conf.
func kerberosFlags(kdc *localkdc.KDC) []string {
	if kdc == nil {
		return nil
	}
	return []string{"-D" + krb5Property + "=" + kdc.Conf}
}

// kerberosLoginFlags are loginFlags for a ZooKeeper server with a keytab. By default, the identity of a client has neither its host nor its realm.
func (o *ZooKeeperOptions) kerberosLoginFlags(dir string) ([]string, error) {
	flags, err := loginFlags(dir)
	if err != nil {
		return nil, err
	}
	principal := "zookeeper/" + localkdc.LoopbackHost()
	if o.keytab == "" { // all servers have the same
		if o.keytab, err = o.KDC.Add(principal); err != nil {
			return nil, err
		}
	}
	file := filepath.Join(dir, "kerberos.jaas")
	flags = append(flags, "-D"+jaasProperty+"="+file, // the last one counts
		fmt.Sprint("-Dzookeeper.kerberos.removeHostFromPrincipal=", !o.KeepHost), fmt.Sprint("-Dzookeeper.kerberos.removeRealmFromPrincipal=", !o.KeepRealm))
	return append(flags, kerberosFlags(o.KDC)...), os.WriteFile(file, fmt.Appendf(nil, "Server {\n  %s\n};\n", localkdc.LoginModule(principal, o.keytab)), 0o600)
}
