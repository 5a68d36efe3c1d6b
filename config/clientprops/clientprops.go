// Package clientprops reads the client properties files of Kafka's command-line tools (their option --command-config):
//
//	security.protocol=SASL_SSL
//	sasl.mechanism=SCRAM-SHA-512
//	sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="…";
//	ssl.truststore.location=/etc/kafka/truststore.jks
//
// It uses only bootstrap.servers and the settings for TLS and SASL, and ignores all others, as Kafka's tools ignore unknown ones.
package clientprops

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"baton/config"
	"baton/internal/auth/jaas"
	"baton/internal/auth/oauth"
	"baton/internal/sensitive"
	"baton/internal/spelling"
)

// Listener is the name of the settings that Read returns. A client does not know the names of the brokers' listeners.
const Listener = "CLIENT"

var (
	protocols  = []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}
	mechanisms = []string{"GSSAPI", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}
)

// reader has the content of a file, and the errors so far.
type reader struct {
	file    string
	props   []config.Property
	resolve func(string) (string, error)
	env     []string
	errs    []error

	jaasFile func() (string, error)
	section  string // where the login is, if it is from a JAAS file
}

// File is what a file says, with the origins that errors of a connection have to name.
type File struct {
	config.ListenerSecurity
	Origin string // of the protocol, as a phrase such as "from client.properties"
	Login  string // where the user and the password are
}

// Read reads a file. env is the process's environment, for config providers and KAFKA_OPTS. jaasFile may be nil. It returns the JAAS file
// of the command's own settings or "", and is called only if the file has no login. All errors are returned together. Each names the
// setting, the cause and the fix, and none contains a secret.
func Read(path string, env []string, jaasFile func() (string, error)) (File, error) {
	r, err := open(path, env)
	if err != nil {
		return File{}, err
	}
	r.jaasFile = jaasFile
	s := config.ListenerSecurity{Listener: Listener, Protocol: cmp.Or(strings.ToUpper(r.value(protocolKey)), "PLAINTEXT")}
	if !slices.Contains(protocols, s.Protocol) {
		r.bad(protocolKey, "one of "+strings.Join(protocols, ", "))
	}
	if s.Protocol == "SSL" || s.Protocol == "SASL_SSL" {
		s.TLS = r.tls()
	}
	if strings.HasPrefix(s.Protocol, "SASL_") {
		s.SASL = r.sasl()
	}
	return File{s, r.origin(), cmp.Or(r.section, path+": "+loginKey)}, errors.Join(r.errs...)
}

// BootstrapServers returns the bootstrap.servers of a file, or "" if it has none.
func BootstrapServers(path string, env []string) (string, error) {
	r, err := open(path, env)
	if err != nil {
		return "", err
	}
	servers := r.value("bootstrap.servers")
	return servers, errors.Join(r.errs...)
}

func open(path string, env []string) (*reader, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	props, err := config.ParseProperties(f, path)
	if err != nil {
		return nil, err
	}
	r := &reader{file: path, props: props, resolve: config.Resolver(props, env), env: env}
	r.cutJoinedSecrets()
	return r, nil
}

const protocolKey = "security.protocol"

func (r *reader) origin() string {
	if r.value(protocolKey) != "" {
		return "from " + r.file
	}
	text := "the default, because " + r.file + " has no " + protocolKey
	for _, p := range r.props {
		if p.Key != protocolKey && spelling.Nearest(strings.ToLower(p.Key), []string{protocolKey}) != "" {
			return fmt.Sprintf("%s; line %d has %q", text, p.Line, p.Key)
		}
	}
	return text
}

// cutJoinedSecrets removes the secret of the next line from each value, so that no error can repeat it.
func (r *reader) cutJoinedSecrets() {
	for i, p := range r.props {
		if before, joined := sensitive.CutJoined(p.Value); joined && !config.IsSecret(p.Key) {
			r.props[i].Value = before + config.Hidden
		}
	}
}

func (r *reader) find(key string) *config.Property {
	if i := slices.IndexFunc(r.props, func(p config.Property) bool { return p.Key == key }); i >= 0 {
		return &r.props[i]
	}
	return nil
}

// value returns a setting without white space at its ends, like Kafka; "" if it is not set.
func (r *reader) value(key string) string {
	p := r.find(key)
	if p == nil {
		return ""
	}
	value := p.Value
	if strings.Contains(value, "${") && r.find("config.providers") != nil { // otherwise it is text, for example in a password
		var err error
		if value, err = r.resolve(value); err != nil {
			r.bad(key, err.Error())
			return ""
		}
	}
	return strings.TrimFunc(value, func(c rune) bool { return c <= ' ' })
}

func (r *reader) secret(key string) config.Secret { return config.NewSecret(r.value(key)) }

// bad reports the value of a setting, or that it is missing.
func (r *reader) bad(key, expected string) {
	if key == loginKey && r.section != "" {
		r.errs = append(r.errs, fmt.Errorf("%s: expected %s", r.section, expected))
		return
	}
	p := r.find(key)
	if p == nil {
		r.errs = append(r.errs, fmt.Errorf("%s: %s is not set: expected %s", r.file, key, expected))
		return
	}
	value := fmt.Sprintf("%.200q", p.Value)
	if config.IsSecret(key) {
		value = config.Hidden
	} else if key == oauth.URLKey {
		value = fmt.Sprintf("%.200q", oauth.ShowURL(p.Value))
	}
	if strings.HasSuffix(p.Value, config.Hidden) {
		expected += `; give each setting a line that does not end with \`
	}
	r.errs = append(r.errs, fmt.Errorf("%s:%d: %s=%s: expected %s", r.file, p.Line, key, value, expected))
}

// list returns a setting's comma-separated values.
func (r *reader) list(key string) (out []string) {
	for v := range strings.SplitSeq(r.value(key), ",") {
		if v = strings.TrimSpace(v); v != "" {
			out = append(out, v)
		}
	}
	return out
}

// rejectClass reports a setting that replaces a part of Kafka's client by a Java class, with what Baton does instead.
func (r *reader) rejectClass(key, instead string) {
	if r.value(key) != "" {
		r.bad(key, "no value; Baton "+instead+", because it cannot run Java classes")
	}
}

func (r *reader) tls() config.TLS {
	r.rejectClass("ssl.engine.factory.class", "reads the key store and the trust store itself")
	t := config.TLS{
		KeyStore: r.store("ssl.keystore.", "certificate.chain"), TrustStore: r.store("ssl.truststore.", "certificates"),
		Protocols: r.list("ssl.enabled.protocols"), CipherSuites: r.list("ssl.cipher.suites"), VerifyHost: true,
	}
	t.KeyStore.KeyPassword, t.KeyStore.PrivateKey = r.secret("ssl.key.password"), r.secret("ssl.keystore.key")
	if len(t.Protocols) == 0 {
		t.Protocols = []string{"TLSv1.2", "TLSv1.3"}
	}
	if !slices.Contains(t.Protocols, "TLSv1.2") && !slices.Contains(t.Protocols, "TLSv1.3") {
		r.bad("ssl.enabled.protocols", "TLSv1.2, TLSv1.3 or both; Baton supports no older versions")
	}
	const verify = "ssl.endpoint.identification.algorithm"
	switch v := r.value(verify); {
	case strings.EqualFold(v, "https"):
	case v != "":
		r.bad(verify, "https, or no value to accept certificates for other hosts")
	case r.find(verify) != nil:
		t.VerifyHost = false
	}
	return t
}

// store reads the settings of a key store or a trust store. pem is the setting that has its certificates in the file itself.
func (r *reader) store(prefix, pem string) config.Store {
	s := config.Store{Key: prefix + "location", Location: r.value(prefix + "location"), Type: r.value(prefix + "type"),
		Password: r.secret(prefix + "password"), Certificates: r.value(prefix + pem)}
	if s.Certificates == "" {
		return s
	}
	if s.Location != "" {
		r.bad(s.Key, "no value, because "+prefix+pem+" is set, too")
	}
	s.Key = prefix + pem
	return s
}

func (r *reader) sasl() config.SASL {
	s := config.SASL{Mechanism: cmp.Or(r.value("sasl.mechanism"), "GSSAPI")}
	if s.Mechanism == "OAUTHBEARER" {
		r.oauth(&s)
		return s
	}
	for _, key := range []string{"sasl.client.callback.handler.class", "sasl.login.callback.handler.class", "sasl.login.class"} {
		r.rejectClass(key, "takes the user name and the password from sasl.jaas.config")
	}
	switch {
	case !slices.Contains(mechanisms, s.Mechanism):
		r.bad("sasl.mechanism", strings.Join(mechanisms[:4], ", ")+" or "+mechanisms[4])
	case s.Mechanism == "GSSAPI":
		r.kerberos(&s)
	default:
		r.login(&s)
	}
	return s
}

const loginKey = "sasl.jaas.config"

// module reads sasl.jaas.config, which has one login module, or else a JAAS file. expected is an example that begins with the class.
func (r *reader) module(expected string) (_ jaas.Module, ok bool) {
	text := r.value(loginKey)
	if text == "" {
		if len(r.errs) > 0 { // a config provider may have failed
			return jaas.Module{}, false
		}
		return r.requireSection(expected)
	}
	m, err := jaas.ParseModule(text)
	if err != nil {
		cause := err.Error()
		if syntax := (*jaas.SyntaxError)(nil); errors.As(err, &syntax) {
			cause = "found " + syntax.Found + " instead of " + syntax.Expected
		}
		r.bad(loginKey, expected+" ("+cause+")")
	}
	return m, err == nil
}

// login reads the user name and the password.
func (r *reader) login(s *config.SASL) {
	class := "org.apache.kafka.common.security.scram.ScramLoginModule"
	if s.Mechanism == "PLAIN" {
		class = "org.apache.kafka.common.security.plain.PlainLoginModule"
	}
	expected := class + ` required username="…" password="…";`
	m, ok := r.module(expected)
	if !ok {
		return
	}
	// Kafka's client accepts both classes for all of these mechanisms.
	if !strings.HasSuffix(m.Class, ".PlainLoginModule") && !strings.HasSuffix(m.Class, ".ScramLoginModule") {
		found := "another class"
		if strings.HasSuffix(m.Class, "LoginModule") { // with wrong quotes, it could be a part of a password
			found = m.Class
		}
		r.bad(loginKey, expected+" (found "+found+")")
		return
	}
	user, password := m.Options["username"], m.Options["password"]
	if user == "" || password == "" {
		r.bad(loginKey, expected+" (found no username or no password)")
		return
	}
	s.User, s.Password, s.Token = user, config.NewSecret(password), strings.EqualFold(m.Options["tokenauth"], "true")
}
