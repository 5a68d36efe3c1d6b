package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"baton/internal/auth/jaas"
	"baton/internal/auth/principal"
)

// listenerPrefix begins the keys of settings that apply to one listener: listener.name.<listener in lower case>.<key>.
const listenerPrefix = "listener.name."

// scoped makes the spec of a setting that is parsed only when a listener or the connection to ZooKeeper needs it: a broker's file can have values
// that Baton does not use. With the prefix of a listener, it applies to that listener.
func scoped(key, def, doc string, opts ...option) spec {
	s := spec{key: key, def: def, doc: doc, scoped: true,
		parse: func(c *Config, v string) error {
			if c.scoped == nil {
				c.scoped = map[string]Secret{}
			}
			c.scoped[key] = NewSecret(trim(v))
			return nil
		},
		format: func(c *Config) string { return c.scoped[key].Reveal() },
	}
	for _, o := range opts {
		o(&s)
	}
	return s
}

func hidden(s *spec) { s.secret = true }

func tlsSpecs() []spec {
	const pem = "in PEM format, in the configuration itself instead of a file."
	specs := []spec{
		scoped("ssl.keystore.location", "", "Key store with Baton's certificate and private key: a JKS, PKCS#12 or PEM file. Brokers and clients verify that the certificate is valid "+
			"for the host in advertised.listeners. Baton reads the file again when it changes."),
		scoped("ssl.keystore.type", "JKS", "Type of the key store. Baton recognizes the format of a file by its content."),
		scoped("ssl.keystore.password", "", "Password of the key store.", hidden),
		scoped("ssl.key.password", "", "Password of the private key in the key store. Default: the password of the key store.", hidden),
		scoped("ssl.keystore.certificate.chain", "", "Baton's certificate and those of the CAs that issued it, "+pem),
		scoped("ssl.keystore.key", "", "Private key of ssl.keystore.certificate.chain, "+pem, hidden),
		scoped("ssl.truststore.location", "", "Trust store with the certificates of the CAs that brokers and clients have their certificates from: a JKS, PKCS#12 or PEM file. "+
			"Baton reads the file again when it changes. Default: the CAs that the system trusts."),
		scoped("ssl.truststore.type", "JKS", "Type of the trust store. Baton recognizes the format of a file by its content."),
		scoped("ssl.truststore.password", "", "Password of the trust store.", hidden),
		scoped("ssl.truststore.certificates", "", "Certificates of the CAs, "+pem),
		scoped("ssl.endpoint.identification.algorithm", "https", "https: Baton connects to a broker only if the broker's certificate is valid for its host. Empty: any certificate from a trusted CA "+
			"will do."),
		scoped("ssl.enabled.protocols", "TLSv1.2,TLSv1.3", "TLS versions, comma-separated."),
		scoped("ssl.cipher.suites", "", "Cipher suites for TLS 1.2, comma-separated. Empty: all that Go considers secure."),
		scoped(clientAuthKey, "none", "Whether clients need a certificate: none, requested or required. For a SASL_SSL listener, only the key with its prefix applies."),
		scoped("ssl.principal.mapping.rules", "DEFAULT", "Rules that make a principal of the subject of a client's certificate."),
		scoped(builderKey, "", "The brokers' class that determines the principals of clients. Baton cannot run Java classes. "+
			"It relays the SASL logins of clients to a broker; "+
			"for brokers and certificates, controller.principal.map has to say what the result is."),
	}
	for i := range specs {
		specs[i].reload = strings.HasPrefix(specs[i].key, "ssl.")
	}
	return specs
}

func saslSpecs() []spec {
	return append(kerberosSpecs(), []spec{
		scoped(mechanismKey, "GSSAPI", "Mechanism with which brokers, and Baton, log in to other brokers: GSSAPI (Kerberos), PLAIN, "+
			"SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. This key takes no listener's prefix."),
		scoped(enabledKey, "GSSAPI", "Mechanisms with which clients can log in, comma-separated. Baton verifies GSSAPI, PLAIN, "+
			"SCRAM-SHA-256 and SCRAM-SHA-512. It relays logins with other mechanisms, or with a callback handler, to a broker."),
		scoped(loginKey, "", "Login module with the keytab, or the user name and password, of the brokers, and with the users for PLAIN. Like brokers, Baton uses only the key with the prefix of a listener and "+
			"a mechanism, such as listener.name.internal.scram-sha-512.sasl.jaas.config. Without it, Baton uses the JAAS file, see java.security.auth.login.config. "+
			"Users and passwords also apply on reload, and when a broker restarts.", hidden),
		scoped("connections.max.reauth.ms", "0", "How long a login is valid, in ms. Then the client has to log in again. 0: without limit. The key can also have the prefix of a listener and a mechanism."),
		scoped("sasl.server.max.receive.size", "524288", "Maximum size of a request before the client has logged in, in bytes."),
		scoped("connection.failed.authentication.delay.ms", "100", "How long Baton waits before it reports a failed login and closes the connection, in ms. It has no prefix."),
	}...)
}

const (
	clientAuthKey = "ssl.client.auth"
	builderKey    = "principal.builder.class"
	mechanismKey  = "sasl.mechanism.inter.broker.protocol"
	enabledKey    = "sasl.enabled.mechanisms"
	loginKey      = "sasl.jaas.config"
)

// mechanisms are the SASL mechanisms that Baton supports, with their login modules.
var mechanisms = map[string]string{
	gssapi:          "com.sun.security.auth.module." + krb5Module,
	"PLAIN":         "org.apache.kafka.common.security.plain.PlainLoginModule",
	"SCRAM-SHA-256": "org.apache.kafka.common.security.scram.ScramLoginModule",
	"SCRAM-SHA-512": "org.apache.kafka.common.security.scram.ScramLoginModule",
}

const mechanismsExpected = "GSSAPI, PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"

// specOf finds the spec of a key, also if the key has the prefix of a listener, or of a listener and a mechanism.
func specOf(key string) *spec {
	if s := specByKey[key]; s != nil {
		return s
	}
	rest, ok := strings.CutPrefix(key, listenerPrefix)
	for ok {
		if _, rest, ok = strings.Cut(rest, "."); ok {
			if s := specByKey[rest]; s != nil && s.scoped && !strings.HasPrefix(rest, "zookeeper.") && rest != krb5Key {
				return s
			}
		}
	}
	return nil
}

// keepScoped stores the value of a scoped setting. If a config provider has no value for it, that is an error only if the setting is needed.
func (l *loader) keepScoped(key string, g given) {
	value := trim(g.value)
	if g.origin == OriginSet && specOf(key).secret {
		l.unresolved[key] = errors.New(l.secretExpected())
	} else if l.refers(value) {
		resolved, err := l.resolve(value)
		if err != nil {
			l.unresolved[key] = err
		} else {
			value = trim(resolved) // Kafka does it too: files with a password often end with a line break
			g.provided = true
			l.raw[key] = g
		}
	}
	l.c.scoped[key] = NewSecret(value)
}

// scope finds the settings of one listener.
type scope struct {
	*loader
	listener string // upper case; "" for settings without a prefix
}

// find returns the key that has a setting for the listener: the one with its prefix takes precedence.
func (s scope) find(key string) string {
	if own := s.prefix() + key; s.listener != "" {
		if _, ok := s.c.scoped[own]; ok {
			return own
		}
	}
	return key
}

func (s scope) prefix() string { return listenerPrefix + strings.ToLower(s.listener) + "." }

// text returns the value of a setting for the listener.
func (s scope) text(key string) string {
	key = s.find(key)
	if err := s.unresolved[key]; err != nil {
		s.bad(key, err.Error())
	}
	return s.c.scoped[key].Reveal()
}

func (s scope) secret(key string) Secret { return NewSecret(s.text(key)) }

func (s scope) list(key string) []string { return items(s.text(key), ",") }

// wrong records an error for the value that a setting has for the listener. It can be the default.
func (s scope) wrong(key, expected string) {
	key = s.find(key)
	if _, ok := s.raw[key]; ok {
		s.bad(key, expected)
	} else {
		s.fail(key, &KeyError{Where: s.name, Key: key, Expected: expected, missing: true})
	}
}

// secureListeners finds the settings for TLS and SASL. An error is fatal for the listeners that brokers use. Any other listener is not
// opened: brokers' files can have listeners that Baton cannot serve.
func (l *loader) secureListeners() {
	l.c.security = map[string]ListenerSecurity{}
	l.c.DelegationTokens = slices.ContainsFunc(tokenKeys, func(key string) bool { return trim(l.raw[key].value) != "" })
	if l.failed["listeners"] || l.failed["listener.security.protocol.map"] {
		return
	}
	for _, ln := range l.c.Listeners {
		s := scope{l, ln.Name}
		if s.usedByBrokers() {
			l.c.security[ln.Name] = s.security(ln.Protocol)
			continue
		}
		var found ListenerSecurity
		if errs := l.attempt(func() { found = s.security(ln.Protocol) }); len(errs) > 0 {
			l.c.unserved = append(l.c.unserved, ln.Name)
			l.warn(SeverityError, []string{"listeners"}, "Baton does not open listener %s (%s): %s", ln.Name, ln.Protocol, strings.ReplaceAll(errors.Join(errs...).Error(), "\n", "; "))
			continue
		}
		found.OnlyClients = true
		l.c.security[ln.Name] = found
	}
}

// warnKeyStores warns if every user can read the private keys and keytabs that Baton uses.
func (l *loader) warnKeyStores() {
	if !l.env.providers {
		return
	}
	warned := map[string]bool{"": true}
	check := func(path, key, what string) {
		if warned[path] {
			return
		}
		warned[path] = true
		f, err := os.Open(path)
		if err != nil {
			return // reported when the file is used
		}
		if readableByAll(f) {
			l.warnReadable(path, []string{key}, what)
		}
		_ = f.Close() // opened for reading
	}
	for _, name := range slices.Sorted(maps.Keys(l.c.security)) {
		s := l.c.security[name]
		check(s.TLS.KeyStore.Location, s.TLS.KeyStore.Key, "a private key")
		if k := s.SASL.Kerberos; k != nil {
			check(k.KeyTab, jaasKey, "Kerberos keys")
		}
	}
	if t := l.c.zooKeeperTLS; t != nil {
		check(t.KeyStore.Location, t.KeyStore.Key, "a private key")
	}
	if k := l.c.zooKeeperKerberos; k != nil {
		check(k.KeyTab, jaasKey, "Kerberos keys")
	}
}

// attempt returns the errors that f records, without recording them.
func (l *loader) attempt(f func()) []error {
	before, failed := len(l.errs), maps.Clone(l.failed)
	f()
	found := slices.Clone(l.errs[before:])
	l.errs, l.failed = l.errs[:before], failed
	return found
}

func (s scope) security(protocol string) ListenerSecurity {
	out := ListenerSecurity{Listener: s.listener, Protocol: protocol}
	if protocol == Plaintext || protocol != SSL && !s.knowsMechanisms() {
		return out
	}
	if protocol != SASLPlaintext {
		out.TLS = s.tls()
		// On a listener with SASL, brokers ignore ssl.client.auth unless the key has the listener's prefix (KIP-684).
		if protocol == SASLSSL && s.find(clientAuthKey) == clientAuthKey {
			out.TLS.ClientAuth = "none"
		}
		if !out.TLS.KeyStore.configured() {
			s.wrong("ssl.keystore.location", fmt.Sprintf("a key store with a certificate for Baton's host, because listener %s uses %s", s.listener, protocol))
		}
	}
	if s.usedByBrokers() || !s.relays(out) {
		s.checkPrincipals()
	}
	if protocol == SSL {
		out.TLS.Principals = s.principals()
	} else {
		out.SASL = s.sasl()
		s.checkRelaying(out)
		if protocol == SASLPlaintext && slices.Contains(out.SASL.Enabled, "PLAIN") {
			senders := "clients"
			if s.usedByBrokers() && s.ownMechanism() == "PLAIN" {
				senders = "clients and brokers"
			}
			s.warn(SeverityWarn, []string{s.find(enabledKey)}, "listener %s uses SASL_PLAINTEXT with PLAIN: %s send their passwords unencrypted",
				s.listener, senders)
		}
	}
	return out
}

func (k Store) configured() bool { return k.Location != "" || k.Certificates != "" }

func (s scope) tls() TLS {
	if key := s.class("ssl.engine.factory.class"); key != "" {
		s.bad(key, "no class, because Baton cannot run Java classes; put the certificates into the files ssl.keystore.location and ssl.truststore.location")
	}
	t := TLS{KeyStore: s.store("ssl.keystore."), TrustStore: s.store("ssl.truststore."), Protocols: s.list("ssl.enabled.protocols"), CipherSuites: s.list("ssl.cipher.suites"),
		VerifyHost: s.text("ssl.endpoint.identification.algorithm") != "", ClientAuth: strings.ToLower(s.text(clientAuthKey))}
	if t.ClientAuth != "requested" && t.ClientAuth != "required" {
		t.ClientAuth = "none" // as in a broker
	}
	s.inlineKey(&t.KeyStore)
	if t.KeyStore.KeyPassword = s.secret("ssl.key.password"); t.KeyStore.KeyPassword == (Secret{}) {
		t.KeyStore.KeyPassword = t.KeyStore.Password
	}
	if certificates := s.text("ssl.truststore.certificates"); certificates != "" {
		t.TrustStore.inline(s, "ssl.truststore.certificates", certificates)
	}
	return t
}

// store reads the settings of a key store or trust store in a file.
func (s scope) store(prefix string) Store {
	s.findable(prefix + "location")
	return Store{Key: s.find(prefix + "location"), Location: s.text(prefix + "location"), Type: s.text(prefix + "type"), Password: s.secret(prefix + "password")}
}

// findable checks the path of a store. A relative one in a broker's file is relative to the working directory of the broker, which Baton does not know.
func (s scope) findable(key string) {
	path := s.text(key)
	if path == "" || filepath.IsAbs(path) || !s.env.providers || !s.ofBroker(s.raw[s.find(key)]) {
		return
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		s.wrong(key, "an absolute path in Baton's own file, because this one is relative to the broker's working directory")
	}
}

// inlineKey reads a certificate and its private key that are in the configuration itself.
func (s scope) inlineKey(k *Store) {
	const chain, key = "ssl.keystore.certificate.chain", "ssl.keystore.key"
	certificates, private := s.text(chain), s.secret(key)
	if certificates == "" && private == (Secret{}) {
		return
	}
	if certificates == "" {
		s.wrong(chain, "the certificate for "+s.find(key))
	} else if private == (Secret{}) {
		s.wrong(key, "the private key for "+s.find(chain))
	}
	k.inline(s, chain, certificates)
	k.PrivateKey = private
}

func (k *Store) inline(s scope, key, certificates string) {
	if k.Location != "" {
		s.wrong(key, "no value, because "+k.Key+" has the certificates")
	}
	k.Key, k.Certificates = s.find(key), certificates
}

// knowsMechanisms checks that Baton can log in to brokers. Otherwise, nothing else about the listener matters.
func (s scope) knowsMechanisms() bool {
	if m := s.ownMechanism(); s.listener == s.c.ControllerListener() && moduleOf(m) == "" {
		scope{s.loader, ""}.wrong(mechanismKey, fmt.Sprintf("OAUTHBEARER, %s, because Baton cannot log in with %s", mechanismsExpected, m))
		return false
	}
	return true
}

// checkRelaying checks that Baton can serve the logins of brokers, or on a listener for clients those with any one mechanism.
func (s scope) checkRelaying(l ListenerSecurity) {
	needed := l.SASL.Enabled
	if s.usedByBrokers() && slices.Contains(needed, s.ownMechanism()) {
		needed = []string{s.ownMechanism()}
	}
	if len(needed) > 0 && !slices.ContainsFunc(needed, func(m string) bool { return s.unsupported(m) == "" }) && !s.relays(l) {
		s.wrong(builderKey, fmt.Sprintf("no class, or %s=none, because %s, and this class could take Baton's certificate for the client's",
			s.find(clientAuthKey), s.unsupported(needed[0])))
	}
}

// relays reports whether the logins of a listener can be relayed to a broker.
func (s scope) relays(l ListenerSecurity) bool {
	return l.Protocol != SSL && (!s.c.customPrincipals(s.listener) || certificateMisleads(l, s.c.ListenerValue(s.listener, builderKey)) == "")
}

func (s scope) usedByBrokers() bool {
	return s.listener == s.c.ControllerListener() || s.listener == s.c.InterBrokerListener
}

// unsupported returns why only brokers can verify the logins with a mechanism, "" if Baton can.
func (s scope) unsupported(mechanism string) string {
	return unsupported(mechanism, s.raw[handlerKey(s.listener, mechanism)].value)
}

func (s scope) ownMechanism() string { return scope{s.loader, ""}.text(mechanismKey) }

func (s scope) sasl() SASL {
	out := SASL{Mechanism: s.ownMechanism(), Enabled: s.list(enabledKey), Users: map[string]Secret{}, MaxReauth: map[string]time.Duration{}}
	out.MaxReceiveSize = s.number("sasl.server.max.receive.size", 1)
	out.FailureDelay = time.Duration(scope{s.loader, ""}.number("connection.failed.authentication.delay.ms", 0)) * time.Millisecond
	for _, m := range out.Enabled {
		if why := s.unsupported(m); why != "" {
			if out.Unsupported == nil {
				out.Unsupported = map[string]string{}
			}
			out.Unsupported[m] = why
			continue
		}
		out.MaxReauth[m] = s.maxReauth(m)
		if m == "PLAIN" {
			s.users(out.Users)
		}
		if m == gssapi {
			out.Kerberos = s.kerberos()
		}
	}
	if s.listener == s.c.ControllerListener() {
		s.login(&out)
	} else {
		s.attempt(func() { s.forwardingLogin(&out) })
		s.attempt(func() { s.forwardingOAuthLogin(&out) })
	}
	return out
}

// forwardingLogin finds the login for requests of clients that Baton forwards to the same listener of a broker. Brokers do not log in there, so the listener
// may have no login of its own. The brokers' user is valid there, too, with SCRAM, or if the listener has it among its users for PLAIN. Without a login,
// Baton cannot forward requests, and clients send them to a broker.
func (s scope) forwardingLogin(out *SASL) {
	var brokers loginModule
	if mechanisms[out.Mechanism] != "" {
		brokers, _ = scope{s.loader, s.c.ControllerListener()}.module(out.Mechanism)
	}
	user, password := brokers.options["username"], brokers.options["password"]
	for _, mechanism := range append([]string{out.Mechanism}, out.Enabled...) {
		if !slices.Contains(out.Enabled, mechanism) || mechanisms[mechanism] == "" {
			continue
		}
		if k := out.Kerberos; mechanism == gssapi && k != nil && !k.AcceptOnly {
			out.Mechanism, out.User = mechanism, k.Principal
			return
		}
		if own, ok := s.module(mechanism); ok && own.options["username"] != "" && own.options["password"] != "" {
			out.Mechanism, out.User, out.Password = mechanism, own.option("username"), NewSecret(own.option("password"))
			return
		}
		if plain, ok := out.Users[user]; ok && mechanism == "PLAIN" {
			out.Mechanism, out.User, out.Password = mechanism, user, plain
			return
		}
		if mechanism == out.Mechanism && mechanism != "PLAIN" && user != "" && password != "" {
			out.User, out.Password = brokers.option("username"), NewSecret(brokers.option("password"))
			return
		}
	}
}

// class returns the key that sets a Java class for the listener, "" if there is none or if it is Kafka's own.
func (s scope) class(key string) string {
	if own := s.prefix() + key; s.raw[own].value != "" {
		key = own
	}
	if class := trim(s.raw[key].value); class == "" || strings.HasPrefix(class, "org.apache.kafka.common.security.") {
		return ""
	}
	return key
}

// handler is class for a mechanism. Brokers ignore such classes without the prefix of a listener and a mechanism.
func (s scope) handler(mechanism, key string) string {
	if key = s.class(strings.ToLower(mechanism) + "." + key); !strings.HasPrefix(key, listenerPrefix) {
		return ""
	}
	return key
}

// principals reads the rules for the principals of certificates.
func (s scope) principals() *principal.Rules {
	const key = "ssl.principal.mapping.rules"
	rules, err := principal.ParseRules(s.text(key))
	if err != nil {
		s.wrong(key, "rules that Baton can apply: "+err.Error())
	}
	return rules
}

// checkPrincipals checks that the principals of clients are known: without controller.principal.map, all would be User:ANONYMOUS.
func (s scope) checkPrincipals() {
	if s.c.customPrincipals(s.listener) && s.c.AuthorizerKind() != NoAuthorizer && !slices.ContainsFunc(s.c.PrincipalMap, func(r PrincipalRule) bool { return r.Listener == s.listener }) {
		s.wrong(builderKey, "no class, because Baton cannot run Java classes; "+PrincipalMapAdvice(s.listener))
	}
}

func (s scope) number(key string, lowest int) int {
	n, err := parseInt(s.text(key), lowest, math.MaxInt32)
	if err != nil {
		s.wrong(key, err.Error())
	}
	return n
}

// maxReauth is how long a login with a mechanism is valid. This key can also have the prefix of a mechanism.
func (s scope) maxReauth(mechanism string) time.Duration {
	const key = "connections.max.reauth.ms"
	found := strings.ToLower(mechanism) + "." + key
	if s.find(found) == found {
		found = key
	}
	value := s.text(found)
	if value == "0" {
		return 0
	}
	d, err := parseLongMillis(value)
	if err != nil {
		s.wrong(found, "a number of milliseconds, or 0 for no limit")
	}
	return d
}

// login finds the user name and password with which Baton logs in to brokers.
func (s scope) login(out *SASL) {
	if !slices.Contains(out.Enabled, out.Mechanism) {
		if _, set := s.raw[mechanismKey]; !set {
			scope{s.loader, ""}.wrong(mechanismKey, "one of "+strings.Join(out.Enabled, ", ")+", because its default GSSAPI is not in "+s.find(enabledKey))
			return
		}
		s.wrong(enabledKey, "a list with "+out.Mechanism+", which brokers use ("+mechanismKey+")")
	}
	if out.Mechanism == oauthBearer {
		s.ownOAuthLogin(out)
		return
	}
	for _, key := range []string{"sasl.login.callback.handler.class", "sasl.login.class"} {
		if key = s.handler(out.Mechanism, key); key != "" {
			s.bad(key, "no class, because Baton cannot run Java classes; set the user name and password in "+s.loginKey(out.Mechanism))
		}
	}
	if out.Mechanism == gssapi {
		s.kerberosLogin(out)
		return
	}
	m, ok := s.module(out.Mechanism)
	if !ok {
		return
	}
	out.User, out.Password = m.option("username"), NewSecret(m.option("password"))
	out.Token = strings.EqualFold(m.option("tokenauth"), "true")
	if out.User == "" || out.Password == (Secret{}) {
		m.wrong("the options username and password, with which brokers log in to each other")
	}
}

// users reads the users for PLAIN: user_NAME="PASSWORD". Without any, brokers start, and nobody can log in with PLAIN.
func (s scope) users(users map[string]Secret) {
	var m loginModule
	var ok bool
	var missing *noModuleError
	if errs := s.attempt(func() { m, ok = s.module("PLAIN") }); len(errs) == 1 && errors.As(errs[0], &missing) && s.ownMechanism() != "PLAIN" {
		s.warnNoUsers(missing.Error())
		return
	} else if len(errs) > 0 {
		_, _ = s.module("PLAIN") // records the errors
		return
	}
	if !ok {
		return
	}
	for name := range m.options {
		if user, ok := strings.CutPrefix(name, "user_"); ok {
			users[user] = NewSecret(m.option(name))
		}
	}
	if len(users) == 0 {
		where := m.key
		if m.line > 0 {
			where = m.position()
		}
		s.warnNoUsers(where + ` has no user_NAME="PASSWORD"`)
	}
}

func (s scope) warnNoUsers(why string) {
	s.warn(SeverityWarn, []string{s.find(enabledKey)}, "listener %s: nobody can log in with PLAIN, although %s has it: %s", s.listener, s.find(enabledKey), why)
}

// noModuleError: a context of the JAAS file has no login module for a mechanism.
type noModuleError struct{ position, context, class, mechanism string }

func (e *noModuleError) Error() string {
	return fmt.Sprintf("%s: %s: expected the login module %s, for the mechanism %s", e.position, e.context, e.class, e.mechanism)
}

func (s scope) loginKey(mechanism string) string {
	return s.prefix() + strings.ToLower(mechanism) + "." + loginKey
}

// loginModule has the options of a login module.
type loginModule struct {
	scope   scope
	key     string // the setting that has the login module, or the file
	line    int    // in the JAAS file, 0 for a setting
	options jaas.Options
}

// option returns the value of an option. Java replaces references to system properties only in files.
func (m loginModule) option(name string) string {
	if m.line == 0 {
		return m.options[name]
	}
	value, err := m.options.Value(name)
	if err != nil {
		m.scope.fail(m.position(), fmt.Errorf("%s: %w", m.position(), err))
	}
	return value
}

func (m loginModule) position() string { return fmt.Sprintf("%s:%d", m.key, m.line) }

func (m loginModule) wrong(expected string) {
	if m.line == 0 {
		m.scope.bad(m.key, expected)
		return
	}
	m.scope.fail(m.position(), fmt.Errorf("%s: expected %s", m.position(), expected))
}

// module finds the login module for a mechanism: in the setting with the prefix of the listener and the mechanism, in the context
// <listener>.KafkaServer of the JAAS file, or in its context KafkaServer.
func (s scope) module(mechanism string) (loginModule, bool) {
	key, class := s.loginKey(mechanism), moduleOf(mechanism)
	if _, ok := s.c.scoped[key]; ok {
		if s.unresolved[key] != nil {
			s.bad(key, s.unresolved[key].Error())
			return loginModule{}, false
		}
		m, err := jaas.ParseModule(s.c.scoped[key].Reveal())
		var syntax *jaas.SyntaxError
		switch {
		case errors.As(err, &syntax):
			s.bad(key, syntax.Expected+", found "+syntax.Found)
		case !sameModule(m.Class, class):
			s.bad(key, "the login module "+class)
		default:
			return loginModule{s, key, 0, m.Options}, true
		}
		return loginModule{}, false
	}
	if s.c.JAASFile == "" {
		s.wrong(key, "the login module of the brokers"+s.kerberosByDefault(mechanism)+"; if they have it in a JAAS file, set "+jaasKey+"=FILE")
		return loginModule{}, false
	}
	contexts, ok := s.contexts()
	if !ok {
		return loginModule{}, false
	}
	own := strings.ToLower(s.listener) + ".KafkaServer"
	context, ok := jaas.Find(contexts, own)
	if !ok {
		context, ok = jaas.Find(contexts, "KafkaServer")
	}
	if !ok {
		s.bad(jaasKey, "a JAAS file with the context KafkaServer or "+own)
		return loginModule{}, false
	}
	path := jaas.Path(s.c.JAASFile)
	for _, m := range context.Modules {
		if sameModule(m.Class, class) {
			return loginModule{s, path, m.Line, m.Options}, true
		}
	}
	position := fmt.Sprintf("%s:%d", path, context.Line)
	s.fail(position, &noModuleError{position, context.Name, class, mechanism + s.kerberosByDefault(mechanism)})
	return loginModule{}, false
}

// sameModule compares login modules by the end of their names, because other packages have copies of Kafka's.
func sameModule(class, kafkas string) bool {
	return strings.HasSuffix(class, kafkas[strings.LastIndexByte(kafkas, '.')+1:])
}

// fail records an error, unless there already is one about the same key or position.
func (l *loader) fail(about string, err error) {
	if !l.failed[about] {
		l.failed[about] = true
		l.errs = append(l.errs, err)
	}
}

// keepListenerSettings stores the settings with the prefix of a listener.
func (l *loader) keepListenerSettings() {
	for _, key := range l.order {
		if g, given := l.raw[key]; given && specByKey[key] == nil && specOf(key) != nil {
			l.keepScoped(key, g)
		}
	}
}

// withKey is the spec for the same setting with the prefix of a listener.
func (s *spec) withKey(key string) spec {
	out := *s
	out.key, out.reload = key, s.reload || isOAuthModule(key) || isPasswordModule(key)
	out.format = func(c *Config) string { return c.scoped[key].Reveal() }
	return out
}

// ownListener returns the listener of Baton that a key with a prefix belongs to, "" if there is none.
func (l *loader) ownListener(key string) string {
	names := []string{AdminListenerName}
	for _, ln := range l.c.Listeners {
		names = append(names, ln.Name)
	}
	for _, name := range names {
		if strings.HasPrefix(key, scope{l, name}.prefix()) {
			return name
		}
	}
	return ""
}

// reloadScoped takes over the reloadable settings for TLS, the passwords, and the settings of Baton's login with OAUTHBEARER.
func (c *Config) reloadScoped(next *Config) {
	c.scoped, c.security = maps.Clone(c.scoped), maps.Clone(c.security)
	for key := range merged(c.scoped, next.scoped) {
		if !specOf(key).withKey(key).reload {
			continue
		}
		delete(c.scoped, key)
		delete(c.origins, key)
		if v, ok := next.scoped[key]; ok {
			c.scoped[key] = v
		}
		if g, ok := next.origins[key]; ok {
			c.origins[key] = g
		}
	}
	if c.zooKeeperTLS != nil && next.zooKeeperTLS != nil {
		c.zooKeeperTLS = next.zooKeeperTLS
	}
	for name, s := range c.security {
		if n := next.security[name]; n.Protocol == s.Protocol {
			s.TLS, s.SASL = n.TLS, s.SASL.withPasswords(n.SASL)
			if s.SASL.OAuth != nil && n.SASL.OAuth != nil {
				s.SASL.OAuth = n.SASL.OAuth
			}
			c.security[name] = s
		}
	}
}
