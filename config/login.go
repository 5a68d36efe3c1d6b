package config

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"baton/internal/auth/jaas"
)

// jaasKey has the name of the JVM option by which a broker gets its JAAS file.
const jaasKey = "java.security.auth.login.config"

// ZooKeeperLogin is the user name and the password with which the brokers log in to ZooKeeper. With Kerberos, it has only the principal, see
// Config.ZooKeeperKerberos.
type ZooKeeperLogin struct {
	User     string
	Password Secret
}

func sameLogin(a, b *ZooKeeperLogin) bool { return a == b || a != nil && b != nil && *a == *b }

// sameLogins compares what listeners have from their login modules, as far as a reload does not apply it.
func sameLogins(a, b map[string]ListenerSecurity) bool {
	for name, s := range a {
		x, y := s.SASL.withPasswords(b[name].SASL), b[name].SASL
		if b[name].Protocol == s.Protocol && (x.User != y.User || x.Password != y.Password || x.Token != y.Token ||
			!sameKerberos(x.Kerberos, y.Kerberos)) {
			return false
		}
	}
	return true
}

// logIn reads the login for ZooKeeper from the JAAS file. With zookeeper.set.acl and without a login, Baton does not start, like a
// broker: it could not create any znode.
func (l *loader) logIn() {
	const setACL = "zookeeper.set.acl"
	c, errs := l.c, len(l.errs)
	if c.JAASFile != "" && c.ZooKeeperSASL && !l.failed[jaasKey] {
		l.readLogin()
	}
	if !c.ZooKeeperSetACL || c.ZooKeeperLogin != nil || c.zooKeeperTLS != nil && c.zooKeeperTLS.KeyStore.configured() || len(l.errs) > errs || l.failed[jaasKey] {
		return
	}
	why := fmt.Sprintf("%s=FILE, the JAAS file of the brokers, with a login for ZooKeeper in its context %s", jaasKey, c.ZooKeeperSASLContext)
	switch {
	case !c.ZooKeeperSASL:
		why = "a login for ZooKeeper, which zookeeper.sasl.client=false prevents"
	case c.JAASFile != "":
		why = fmt.Sprintf("a login for ZooKeeper: %s has no context %s", c.JAASFile, c.ZooKeeperSASLContext)
	}
	l.bad(setACL, why+"; or a client certificate for ZooKeeper, "+zooKeeperTLSKey+"=true with zookeeper.ssl.keystore.location")
}

// jaasFile is the content of the JAAS file.
type jaasFile struct {
	contexts []jaas.Context
	exposed  bool // every user can read it
}

// hasPasswords is false for a file that only names keytabs.
func (f *jaasFile) hasPasswords() bool {
	return slices.ContainsFunc(f.contexts, func(c jaas.Context) bool {
		return slices.ContainsFunc(c.Modules, func(m jaas.Module) bool { return !sameModule(m.Class, krb5Module) })
	})
}

// contexts reads the JAAS file once. Without ok, an error is recorded.
func (l *loader) contexts() (contexts []jaas.Context, ok bool) {
	if l.jaas != nil {
		return l.jaas.contexts, true
	}
	if !l.env.providers {
		l.bad(jaasKey, "no value: JAAS files are read only if the configuration is read from a file")
		return nil, false
	}
	path := jaas.Path(l.c.JAASFile)
	f, err := os.Open(path)
	if err != nil {
		l.bad(jaasKey, "a readable JAAS file: "+err.Error())
		return nil, false
	}
	defer f.Close() //nolint:errcheck // opened for reading
	if contexts, err = jaas.Parse(f, path); err != nil {
		l.fail(jaasKey, err)
		return nil, false
	}
	l.jaas = &jaasFile{contexts, readableByAll(f)}
	return contexts, true
}

// warnJAAS warns if every user can read the passwords that Baton uses.
func (l *loader) warnJAAS() {
	if l.jaas != nil && l.jaas.exposed && l.jaas.hasPasswords() {
		l.warnReadable(jaas.Path(l.c.JAASFile), []string{jaasKey}, "passwords")
	}
}

func (l *loader) readLogin() {
	contexts, ok := l.contexts()
	if !ok {
		return
	}
	context, ok := jaas.Find(contexts, l.c.ZooKeeperSASLContext)
	if !ok {
		return // the file has only the logins for brokers and clients
	}
	if i := slices.IndexFunc(context.Modules, func(m jaas.Module) bool { return sameModule(m.Class, krb5Module) }); i >= 0 {
		l.readZooKeeperKerberos(context.Modules[i])
		return
	}
	var err error
	if l.c.ZooKeeperLogin, err = login(context); err != nil {
		l.fail(jaasKey, fmt.Errorf("%s:%d: %s: %w; to connect to ZooKeeper without a login, set zookeeper.sasl.client=false",
			jaas.Path(l.c.JAASFile), context.Line, context.Name, err))
	}
}

// login returns the user name and password of a context. ZooKeeper's client takes them from every login module that has them.
func login(c jaas.Context) (*ZooKeeperLogin, error) {
	for _, m := range c.Modules {
		switch name := m.Class[strings.LastIndexByte(m.Class, '.')+1:]; name {
		case "DigestLoginModule", "PlainLoginModule", "ScramLoginModule":
		default:
			if !strings.HasSuffix(name, "LoginModule") { // with wrong quotes, it could be a part of a password
				name = "login module"
			}
			return nil, errors.New(name + ": not supported, only org.apache.zookeeper.server.auth.DigestLoginModule with username and password, and Krb5LoginModule")
		}
	}
	for _, m := range c.Modules {
		user, err := m.Options.Value("username")
		if err != nil {
			return nil, err
		}
		password, err := m.Options.Value("password")
		if err != nil {
			return nil, err
		}
		if user != "" && password != "" {
			return &ZooKeeperLogin{User: user, Password: NewSecret(password)}, nil
		}
	}
	return nil, errors.New("expected a login module with the options username and password")
}
