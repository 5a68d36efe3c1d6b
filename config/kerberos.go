package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/internal/auth/jaas"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/principal"
)

const (
	gssapi      = "GSSAPI"
	krb5Module  = "Krb5LoginModule"
	krb5Key     = "java.security.krb5.conf"
	serviceKey  = "sasl.kerberos.service.name"
	userRuleKey = "sasl.kerberos.principal.to.local.rules"

	zooKeeperServiceKey   = "zookeeper.sasl.client.username"
	zooKeeperPrincipalKey = "zookeeper.server.principal"
	zooKeeperByAddressKey = "zookeeper.sasl.client.canonicalize.hostname"
)

func kerberosSpecs() []spec {
	const option = " Brokers have this as a JVM option."
	return []spec{
		scoped(krb5Key, kerberos.DefaultConf, "The file with Kerberos' realms and KDCs. This key takes no listener's prefix."+option),
		scoped(serviceKey, "", "First part of the brokers' Kerberos principals, usually kafka. Default: the option serviceName of the login module."),
		scoped(userRuleKey, "DEFAULT", "Rules that make a user name of a Kerberos principal, comma-separated. It must have the same value as on the brokers."),
		scoped(zooKeeperServiceKey, "zookeeper", "First part of the Kerberos principals of the ZooKeeper servers."+option),
		scoped(zooKeeperPrincipalKey, "", "Kerberos principal of all ZooKeeper servers, if they do not have one for each host."+option),
		scoped(zooKeeperByAddressKey, "true", "Whether the Kerberos principal of a ZooKeeper server has the name that DNS has for its address, instead of the one in zookeeper.connect."+option),
	}
}

// ZooKeeperKerberos returns the settings for Kerberos to ZooKeeper, nil if the login for ZooKeeper is not a Krb5LoginModule.
func (c *Config) ZooKeeperKerberos() *kerberos.Settings { return c.zooKeeperKerberos }

// readKerberos reads a Krb5LoginModule and krb5.conf. It returns nil if it has recorded an error.
func (m loginModule) readKerberos() *kerberos.Settings {
	all := scope{m.scope.loader, ""}
	if !all.env.providers {
		all.wrong(krb5Key, "no Kerberos: its files are read only if the configuration is read from a file")
		return nil
	}
	k, err := kerberos.ReadSettings(m.option, all.text(krb5Key), all.env.variables)
	if _, inConf := errors.AsType[*kerberos.ConfError](err); inConf {
		all.wrong(krb5Key, "the krb5.conf of the brokers: "+err.Error())
	} else if err != nil {
		m.wrong(err.Error())
	}
	if err != nil {
		return nil
	}
	k.StateDir = all.c.JournalDir
	for _, text := range k.Conf.Warnings {
		if !slices.ContainsFunc(all.warnings, func(w Warning) bool { return w.Text == text }) { // each login reads the file
			all.warn(SeverityWarn, []string{krb5Key}, "%s", text)
		}
	}
	return k
}

// kerberos reads the settings of a listener for GSSAPI. It returns nil if it has recorded an error.
func (s scope) kerberos() *kerberos.Settings {
	m, ok := s.module(gssapi)
	if !ok {
		return nil
	}
	k := m.readKerberos()
	if k == nil {
		return nil
	}
	if k.KeyTab == "" {
		m.wrong("the options useKeyTab=true and keyTab, because only a keytab has the key for the tickets of clients")
		return nil
	}
	service := s.text(serviceKey)
	if service != "" && k.Service != "" && k.Service != service {
		m.wrong(fmt.Sprintf("no option serviceName, or the same as %s=%s", s.find(serviceKey), service))
		return nil
	}
	if k.Service = cmp.Or(k.Service, service); k.Service == "" {
		s.wrong(serviceKey, "the first part of the brokers' Kerberos principals, usually kafka")
		return nil
	}
	var err error
	if k.Rules, err = principal.ParseKerberosRules(s.text(userRuleKey), k.Conf.DefaultRealm); err != nil {
		s.wrong(userRuleKey, "rules that Baton can apply: "+err.Error())
		return nil
	}
	return k
}

// kerberosLogin is login for GSSAPI.
func (s scope) kerberosLogin(out *SASL) {
	k := out.Kerberos
	if k == nil {
		return
	}
	out.User, k.AcceptOnly = k.Principal, false // brokers log in to each other with it
	if _, ok := k.Rules.Apply(k.Principal); !ok {
		s.wrong(userRuleKey, fmt.Sprintf("the rules of the brokers, with one for Baton's principal %s; DEFAULT is for the default_realm of %s, which is %q", k.Principal, k.Conf.Path, k.Conf.DefaultRealm))
	}
}

// kerberosByDefault explains why a listener needs a Krb5LoginModule although no setting names GSSAPI. It is empty if one does.
func (s scope) kerberosByDefault(mechanism string) string {
	if _, set := s.raw[s.find(enabledKey)]; mechanism == gssapi && !set {
		return " (" + enabledKey + " is not set, and its default is GSSAPI)"
	}
	return ""
}

// readZooKeeperKerberos reads the login for ZooKeeper from a Krb5LoginModule of the JAAS file.
func (l *loader) readZooKeeperKerberos(module jaas.Module) {
	s := scope{l, ""}
	k := loginModule{s, jaas.Path(l.c.JAASFile), module.Line, module.Options}.readKerberos()
	if k == nil {
		return
	}
	k.Service, k.Server = s.text(zooKeeperServiceKey), s.text(zooKeeperPrincipalKey)
	k.ByAddress = k.Server == "" && !strings.EqualFold(s.text(zooKeeperByAddressKey), "false")
	l.c.zooKeeperKerberos, l.c.ZooKeeperLogin = k, &ZooKeeperLogin{User: cmp.Or(k.Principal, k.TicketCache)}
}

func sameKerberos(a, b *kerberos.Settings) bool {
	return a == b || a != nil && b != nil && a.Login == b.Login
}

// CompareKerberos compares a broker's DescribeConfigs response with the settings by which Baton's listeners identify clients with Kerberos.
func (c *Config) CompareKerberos(theirs map[string]string) (out []Mismatch) {
	for _, l := range c.Servable() {
		k := c.ListenerSecurity(l.Name).SASL.Kerberos
		if k == nil {
			continue
		}
		for _, d := range []Mismatch{{Key: userRuleKey, Ours: c.ListenerValue(l.Name, userRuleKey)}, {Key: serviceKey, Ours: k.Service}} {
			if own := listenerPrefix + strings.ToLower(l.Name) + "." + d.Key; theirs[own] != "" {
				d.Key = own
			}
			// The order of the rules matters. A broker without a service name has it in its JAAS file.
			if d.Theirs = theirs[d.Key]; d.Theirs != "" && !slices.Equal(items(d.Ours, ","), items(d.Theirs, ",")) && !slices.Contains(out, d) {
				out = append(out, d)
			}
		}
	}
	return out
}

// Mismatch is a setting for logins that has different values in a broker and in Baton.
type Mismatch struct{ Key, Ours, Theirs string }

func (d Mismatch) String() string {
	return fmt.Sprintf("%s: Baton has %q, the broker has %q", d.Key, d.Ours, d.Theirs)
}
