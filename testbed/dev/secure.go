package dev

import (
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"baton/config"
	"baton/internal/auth/readers"
	"baton/kafka/sasl"
	"baton/testbed/kit/securetest"
	"baton/testbed/simbroker"
)

// The users of a secured demo cluster. All brokers and Batons have the same login.
const (
	brokerUser     = "broker"
	adminUser      = "admin" // a super user
	restrictedUser = "alice" // can read and write only the topic orders
	zooKeeperUser  = "kafka"
)

const securedListener = "SASL_SSL"

// accessSettings are the settings of brokers and Batons for ACLs.
var accessSettings = map[string]string{
	"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
	"super.users":           "User:" + brokerUser + ";User:" + adminUser,
}

// security has the certificates and passwords of a demo cluster with TLS, SASL, ACLs and a protected ZooKeeper. They are made for one run.
type security struct {
	dir          string // for key stores, client properties and configuration files
	files        securetest.Files
	ca           *x509.Certificate
	passwords    map[string]string
	pagePassword string // the demo prints it, so it is none of a Kafka user
	realm        *realm // nil: all log in with SCRAM
}

func newSecurity(kerberos bool) (_ *security, err error) {
	s := &security{passwords: map[string]string{}, pagePassword: rand.Text()}
	for _, user := range []string{brokerUser, adminUser, restrictedUser, zooKeeperUser} {
		s.passwords[user] = rand.Text()
	}
	if s.dir, err = os.MkdirTemp("", "baton-dev-"); err != nil {
		return nil, err
	}
	if kerberos {
		s.realm, err = newRealm(s.dir)
	}
	if err == nil {
		err = s.write()
	}
	if err != nil {
		s.remove()
		return nil, err
	}
	return s, nil
}

func (s *security) remove() {
	if s.realm != nil {
		s.realm.kdc.Stop()
	}
	_ = os.RemoveAll(s.dir)
}

func (s *security) write() error {
	ca, err := securetest.NewCA("CA of baton dev")
	if err != nil {
		return err
	}
	s.ca = ca.Certificate
	host, err := ca.Host("127.0.0.1", "localhost")
	if err != nil {
		return err
	}
	// All versions of Kafka's tools read JKS files.
	if s.files, err = host.Write(s.dir, "broker", securetest.JKS, rand.Text()); err != nil {
		return err
	}
	for _, user := range []string{adminUser, restrictedUser} {
		if err := os.WriteFile(s.clientFile(user), []byte(s.clientProperties(user)), 0o600); err != nil {
			return err
		}
	}
	module := fmt.Sprintf("org.apache.zookeeper.server.auth.DigestLoginModule required username=%q password=%q;", zooKeeperUser, s.passwords[zooKeeperUser])
	if s.realm != nil {
		module = s.realm.login(zooKeeperUser)
	}
	return os.WriteFile(s.jaasFile(), fmt.Appendf(nil, "Client {\n  %s\n};\n", module), 0o600)
}

func (s *security) jaasFile() string              { return filepath.Join(s.dir, "jaas.conf") }
func (s *security) clientFile(user string) string { return filepath.Join(s.dir, user+".properties") }

// mechanism returns the name of the SASL mechanism, and the settings that it needs besides a login.
func (s *security) mechanism() (name, settings string) {
	if s.realm != nil {
		return sasl.GSSAPI, s.realm.settings()
	}
	return sasl.ScramSHA512, ""
}

func (s *security) login(user string) string {
	if s.realm != nil {
		return s.realm.login(user)
	}
	return fmt.Sprintf("org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", user, s.passwords[user])
}

// clientProperties are the settings of Kafka's tools for a user.
func (s *security) clientProperties(user string) string {
	mechanism, more := s.mechanism()
	return fmt.Sprintf("security.protocol=%s\nsasl.mechanism=%s\nsasl.jaas.config=%s\nssl.truststore.location=%s\nssl.truststore.password=%s\n",
		securedListener, mechanism, s.login(user), s.files.TrustStore, s.files.Password) + more
}

// settings are the settings that brokers and Batons share.
func (s *security) settings() string {
	var b strings.Builder
	for key, value := range s.files.Settings() {
		fmt.Fprintf(&b, "%s=%s\n", key, value)
	}
	mechanism, more := s.mechanism()
	b.WriteString(more)
	fmt.Fprintf(&b, "listeners=%[1]s://127.0.0.1:0\nsecurity.inter.broker.protocol=%[1]s\nsasl.mechanism.inter.broker.protocol=%[2]s\nsasl.enabled.mechanisms=%[2]s\n"+
		"listener.name.sasl_ssl.%[5]s.sasl.jaas.config=%[3]s\njava.security.auth.login.config=%[4]s\nzookeeper.set.acl=true\n",
		securedListener, mechanism, s.login(brokerUser), s.jaasFile(), strings.ToLower(mechanism))
	for key, value := range accessSettings {
		fmt.Fprintf(&b, "%s=%s\n", key, value)
	}
	return b.String()
}

// Check implements admin.Login for the web pages, which are closed to strangers as the brokers are.
func (s *security) Check(_, user, password string) error {
	if user != adminUser || subtle.ConstantTimeCompare([]byte(password), []byte(s.pagePassword)) != 1 {
		return readers.ErrWrong
	}
	return nil
}

// load reads settings as Baton does. They are in a file, because others cannot name a JAAS file.
func (s *security) load(name, text string) (*config.Config, error) {
	file := filepath.Join(s.dir, name+".properties")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return nil, err
	}
	cfg, _, err := config.Load(file, nil, nil)
	return cfg, err
}

// znodes are the users and ACLs that an administrator creates before the brokers start.
func (s *security) znodes() (out []simbroker.Znode, err error) {
	for _, user := range []string{brokerUser, adminUser, restrictedUser} {
		n, err := simbroker.ScramUser(sasl.ScramSHA512, user, s.passwords[user])
		if err != nil {
			return nil, err
		}
		out = append(out, n)
	}
	const rule = `{"principal":"User:%s","permissionType":"Allow","operation":%q,"host":"*"}`
	return append(out, simbroker.Znode{Path: "/kafka-acl/Topic/" + firstTopic,
		Data: fmt.Sprintf(`{"version":1,"acls":[`+rule+","+rule+"]}", restrictedUser, "Read", restrictedUser, "Write")}), nil
}

// client returns the TLS settings and the login of a user's Kafka client.
func (s *security) client(user string) (*tls.Config, kgo.Opt) {
	roots := x509.NewCertPool()
	roots.AddCert(s.ca)
	mechanism := scram.Auth{User: user, Pass: s.passwords[user]}.AsSha512Mechanism()
	if s.realm != nil {
		mechanism = s.realm.clients[user]
	}
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, kgo.SASL(mechanism)
}

// Guide returns the client properties of the administrator and commands to try on a secured cluster, otherwise "".
func (w *World) Guide() string {
	s := w.cluster.security
	if s == nil {
		return ""
	}
	to := func(user string) string {
		return "--bootstrap-server " + w.Seeds()[0] + " --command-config " + s.clientFile(user)
	}
	options := ""
	if s.realm != nil {
		options = "Kafka's tools also need:\n  export KAFKA_OPTS=-Djava.security.krb5.conf=" + s.realm.kdc.Conf + "\n"
	}
	return fmt.Sprintf(`Clients need TLS and a login. These are the client properties of an administrator, in %s:

%s
As an administrator:
  kafka-topics.sh %[3]s --create --topic invoices --partitions 3
  baton elect preferred --all-topic-partitions %[3]s
As %[4]s, who can read and write only the topic %[5]s. Baton refuses both:
  kafka-topics.sh %[6]s --create --topic mine
  baton elect preferred --topic %[5]s %[6]s
`, s.clientFile(adminUser), indent(s.clientProperties(adminUser))+options, to(adminUser), restrictedUser, firstTopic, to(restrictedUser))
}

func indent(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n  ") + "\n"
}
