package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	batonsasl "baton/kafka/sasl"
	"baton/testbed/kit/securetest"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Values of Options.Protocol.
const (
	Plaintext     = "PLAINTEXT"
	SSL           = "SSL" // with client certificates
	SASLPlaintext = "SASL_PLAINTEXT"
	SASLSSL       = "SASL_SSL"
)

// Values of Options.Mechanism.
const (
	GSSAPI      = "GSSAPI"      // see Options.KDC
	OAuthBearer = "OAUTHBEARER" // see Options.Tokens
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
)

func (o *Options) completeProtocol() error {
	o.Protocol = cmp.Or(o.Protocol, Plaintext)
	if !slices.Contains([]string{Plaintext, SSL, SASLPlaintext, SASLSSL}, o.Protocol) {
		return fmt.Errorf("protocol %q is unknown", o.Protocol)
	}
	if o.sasl() && o.KDC != nil {
		o.Mechanism = GSSAPI
		return nil
	}
	if o.sasl() && o.Tokens != nil {
		o.Mechanism = OAuthBearer
		return nil
	}
	if o.sasl() {
		o.Mechanism = cmp.Or(o.Mechanism, ScramSHA512)
	}
	if o.Mechanism != "" && (!o.sasl() || !slices.Contains([]string{Plain, ScramSHA256, ScramSHA512}, o.Mechanism)) {
		return fmt.Errorf("mechanism %q is unknown, or no mechanism of %s", o.Mechanism, o.Protocol)
	}
	return nil
}

func (o *Options) tls() bool  { return o.Protocol == SSL || o.Protocol == SASLSSL }
func (o *Options) sasl() bool { return o.Protocol == SASLPlaintext || o.Protocol == SASLSSL }

// storeFormat differs between protocols, so that tests have key stores of both formats.
func (o *Options) storeFormat() string {
	if o.Protocol == SSL {
		return securetest.PKCS12
	}
	return securetest.JKS
}

// userOf returns the name of all clients of a listener.
func userOf(listener string) string { return strings.ToLower(listener) }

// Password of a user on clusters with SASL.
func Password(user string) string { return "the password of " + user }

// protocolProperties are the brokers' for their listeners.
func (c *Cluster) protocolProperties(b *Broker) (properties, error) {
	o, p := c.opts, properties{}
	if o.tls() {
		stores, err := c.authority.Stores(b.dir, userOf(Internal))
		if err != nil {
			return nil, err
		}
		p.merge(stores)
	}
	if o.Protocol == SSL {
		p["ssl.client.auth"] = "required"
		p["ssl.principal.mapping.rules"] = "RULE:^CN=([^,]+),.*$/$1/L"
	}
	if !o.sasl() {
		return p, nil
	}
	p["sasl.enabled.mechanisms"], p["sasl.mechanism.inter.broker.protocol"] = o.Mechanism, o.Mechanism
	if o.Mechanism == GSSAPI {
		p.merge(kerberosProperties())
		return p, nil
	}
	if o.Tokens != nil {
		p.merge(o.oauthProperties())
		return p, nil
	}
	users := ""
	if o.Mechanism == Plain {
		for _, l := range o.listeners() {
			users += fmt.Sprintf(" user_%s=%q", userOf(l), Password(userOf(l)))
		}
	}
	for _, l := range o.listeners() {
		key := "listener.name." + strings.ToLower(l) + "." + strings.ToLower(o.Mechanism) + ".sasl.jaas.config"
		p[key] = strings.TrimSuffix(o.login(userOf(Internal)), ";") + users + ";"
	}
	return p, nil
}

// login is a user's login module.
func (o *Options) login(user string) string {
	module := "scram.ScramLoginModule"
	if o.Mechanism == Plain {
		module = "plain.PlainLoginModule"
	}
	return fmt.Sprintf("org.apache.kafka.common.security.%s required username=%q password=%q;", module, user, Password(user))
}

// openAccess lays out how clients connect to each listener.
func (c *Cluster) openAccess() (err error) {
	o := c.opts
	if o.Protocol == Plaintext {
		return nil
	}
	dir := c.env.TempDir()
	c.access = map[string]*access{}
	for _, l := range o.listeners() {
		a, p := &access{}, properties{"security.protocol": o.Protocol}
		if o.tls() {
			stores, err := c.authority.Stores(dir, userOf(l))
			if err != nil {
				return err
			}
			p.merge(stores)
			user := ""
			if o.Protocol == SSL {
				user = userOf(l)
			}
			if a.tls, err = c.authority.client(user); err != nil {
				return err
			}
		}
		if o.Mechanism == GSSAPI {
			if a.mechanism, err = c.kerberosAccess(userOf(l), p); err != nil {
				return err
			}
		} else if o.Mechanism == OAuthBearer {
			a.mechanism = o.oauthAccess(userOf(l), p)
		} else if o.sasl() {
			a.mechanism = mechanism(o.Mechanism, userOf(l))
			p["sasl.mechanism"], p["sasl.jaas.config"] = o.Mechanism, o.login(userOf(l))
		}
		if err := a.write(dir, l, p); err != nil {
			return err
		}
		c.access[l] = a
	}
	return nil
}

func mechanism(name, user string) sasl.Mechanism {
	auth := scram.Auth{User: user, Pass: Password(user)}
	switch name {
	case Plain:
		return plain.Auth{User: user, Pass: Password(user)}.AsMechanism()
	case ScramSHA256:
		return auth.AsSha256Mechanism()
	}
	return auth.AsSha512Mechanism()
}

// createUsers writes the users' SCRAM credentials, which brokers need when they start.
func (c *Cluster) createUsers() error {
	if c.opts.Mechanism != ScramSHA256 && c.opts.Mechanism != ScramSHA512 {
		return nil
	}
	create := func(path, data string, acl []zk.ACL) error {
		if _, err := c.Conn.Create(c.opts.Chroot+path, []byte(data), 0, acl); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return fmt.Errorf("create %s: %w", path, err)
		}
		return nil
	}
	secret := c.opts.protection()
	if c.opts.protected() {
		secret = secret[:1]
	}
	if err := errors.Join(create("/config", "", c.opts.protection()), create("/config/users", "", secret)); err != nil {
		return err
	}
	for _, l := range c.opts.listeners() {
		credentials, err := batonsasl.NewScram(c.opts.Mechanism, Password(userOf(l)), []byte("salt of the tests"), 4096)
		if err != nil {
			return err
		}
		data := fmt.Sprintf(`{"version":1,"config":{%q:%q}}`, c.opts.Mechanism, credentials)
		if err := create("/config/users/"+userOf(l), data, secret); err != nil {
			return err
		}
	}
	return nil
}
