package dev

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"
	"baton/testbed/simzk"
)

// realm has the KDC and the principals of a demo cluster with Kerberos.
type realm struct {
	kdc *localkdc.KDC
	// These have an entry for each user, and for ZooKeeper's server.
	principals, keytabs map[string]string
	clients             map[string]sasl.Mechanism
}

const zooKeeperService = "zookeeper"

// newRealm starts a KDC. The caller stops it.
func newRealm(dir string) (*realm, error) {
	kdc, err := localkdc.New(dir, localkdc.Options{})
	if err != nil {
		return nil, err
	}
	host := "/" + localkdc.LoopbackHost()
	r := &realm{kdc: kdc, keytabs: map[string]string{}, clients: map[string]sasl.Mechanism{}, principals: map[string]string{
		brokerUser: brokerUser + host, zooKeeperUser: zooKeeperUser + host, zooKeeperService: zooKeeperService + host, adminUser: adminUser, restrictedUser: restrictedUser}}
	for user := range r.principals {
		if err := r.add(user); err != nil {
			kdc.Stop()
			return nil, err
		}
	}
	return r, nil
}

func (r *realm) add(user string) (err error) {
	if r.keytabs[user], err = r.kdc.Add(r.principals[user]); err != nil {
		return err
	}
	settings, err := securetest.KerberosSettings(r.kdc.Conf, r.principals[user], r.keytabs[user], brokerUser)
	if err == nil {
		r.clients[user] = securetest.GSSAPI(settings)
	}
	return err
}

func (r *realm) login(user string) string {
	return localkdc.LoginModule(r.principals[user], r.keytabs[user])
}

// settings are those of brokers, Batons and clients besides the login.
func (r *realm) settings() string {
	return fmt.Sprintf("sasl.kerberos.service.name=%s\njava.security.krb5.conf=%s\n", brokerUser, r.kdc.Conf)
}

// protect lets ZooKeeper accept tickets. As with kerberos.removeHostFromPrincipal and kerberos.removeRealmFromPrincipal, Baton then has the same identity as the
// simulated brokers, which log in with a password.
func (r *realm) protect(o *simzk.Options) error {
	settings, err := securetest.KerberosSettings(r.kdc.Conf, r.principals[zooKeeperService], r.keytabs[zooKeeperService], "")
	if err == nil {
		o.GSSAPI = securetest.ZooKeeperGSSAPI(settings, func(principal string) string { return principal[:strings.IndexAny(principal, "/@")] })
	}
	return err
}
