package kafka

import (
	"context"
	"crypto/sha1"
	_ "embed"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/go-zookeeper/zk"
)

// Principal returns the user of all clients of a listener, on clusters with Options.Authorizer or Options.Protocol.
func Principal(listener string) string { return "User:" + userOf(listener) }

// The login of the brokers on clusters with Options.ZooKeeperLogin.
const (
	ZooKeeperUser     = "kafka"
	ZooKeeperPassword = "the brokers' password"
	// The harness reads and writes every znode, whatever its ACL: it is a super user of ZooKeeper.
	superUser = "super:of the tests"
)

//go:embed ListenerPrincipalBuilder.java
var principalBuilder []byte

const principalBuilderClass = "baton.ListenerPrincipalBuilder"

// authorizerProperties are the brokers' with Options.Authorizer.
func (o *Options) authorizerProperties() properties {
	if !o.Authorizer {
		return nil
	}
	p := properties{"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": Principal(Client)}
	if o.Protocol == Plaintext {
		p["principal.builder.class"] = principalBuilderClass
	} else {
		p["super.users"] += ";" + Principal(Internal) // Baton forwards requests of clients as this user
	}
	return p
}

// protection is the ACL of the brokers' znodes.
func (o *Options) protection() []zk.ACL {
	if !o.protected() {
		return zk.WorldACL(zk.PermAll)
	}
	scheme, id, _ := strings.Cut(o.identity(), ":")
	return []zk.ACL{{Perms: zk.PermAll, Scheme: scheme, ID: id}, {Perms: zk.PermRead, Scheme: "world", ID: "anyone"}}
}

// protected reports whether only the brokers may write most znodes.
func (o *Options) protected() bool { return o.ZooKeeperLogin || o.ZooKeeperTLS }

func (o *Options) identity() string {
	if o.ZooKeeperTLS {
		return "x509:" + nameOf(ZooKeeperUser)
	}
	return "sasl:" + ZooKeeperUser
}

// ZooKeeperIdentity is who the brokers are in the ACLs of protected znodes, as scheme:id.
func (c *Cluster) ZooKeeperIdentity() string { return c.opts.identity() }

// grantBrokers writes the ACLs of the brokers' user, as they need them when they start.
func (c *Cluster) grantBrokers() error {
	entry := func(operation string) string {
		return fmt.Sprintf(`{"principal":%q,"permissionType":"Allow","operation":%q,"host":"*"}`, Principal(Internal), operation)
	}
	for _, z := range [][2]string{
		{"/kafka-acl", ""}, {"/kafka-acl/Cluster", ""}, {"/kafka-acl/Topic", ""},
		{"/kafka-acl/Cluster/kafka-cluster", `{"version":1,"acls":[` + entry("ClusterAction") + "," + entry("DescribeConfigs") + "," +
			entry("Describe") + "]}"},
		{"/kafka-acl/Topic/*", `{"version":1,"acls":[` + entry("Read") + "," + entry("DescribeConfigs") + "]}"},
	} {
		if _, err := c.Conn.Create(c.opts.Chroot+z[0], []byte(z[1]), 0, c.opts.protection()); err != nil {
			return fmt.Errorf("create %s: %w", z[0], err)
		}
	}
	return nil
}

// ControllerSettings are what Baton needs besides a broker's server.properties: what brokers have in their JVM's options and classes.
func (c *Cluster) ControllerSettings() map[string]string {
	settings := map[string]string{}
	if c.opts.Authorizer && c.opts.Protocol == Plaintext {
		var rules []string
		for _, l := range c.Listeners() {
			rules = append(rules, l+"/*="+Principal(l))
		}
		settings["controller.principal.map"] = strings.Join(rules, ";")
	}
	if c.jaas != "" {
		settings[jaasProperty] = c.jaas
	}
	if c.opts.KDC != nil {
		settings[krb5Property] = c.opts.KDC.Conf
	}
	return settings
}

// packPlugins compiles the brokers' plug-ins and returns their jar. A directory at the end of the class path would keep the JVM
// from using the class-data archive.
func packPlugins(ctx context.Context, version, classpath string) (string, error) {
	sources := map[string][]byte{"ListenerPrincipalBuilder.java": principalBuilder, "Plugins.java": plugins}
	classes, err := Compile(ctx, version, classpath, sources)
	if err != nil {
		return "", err
	}
	jar := classes + ".jar"
	if _, err := os.Stat(jar); err == nil {
		return jar, nil
	}
	tmp := jar + "." + strconv.Itoa(os.Getpid())
	defer func() { _ = os.Remove(tmp) }()
	if err := PackJar(tmp, classes, nil); err != nil {
		return "", err
	}
	return jar, os.Rename(tmp, jar)
}

const jaasProperty = "java.security.auth.login.config"

// jaasFile writes a file with one login context for ZooKeeper.
func jaasFile(dir, name, context, options string) (string, error) {
	path := filepath.Join(dir, name)
	text := fmt.Sprintf("%s {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n  %s;\n};\n", context, options)
	return path, os.WriteFile(path, []byte(text), 0o600)
}

// loginFlags are those of a ZooKeeper server that closes the connection of every client without a login, and knows the brokers' and the harness's.
func loginFlags(dir string) ([]string, error) {
	file, err := jaasFile(dir, "server.jaas", "Server", fmt.Sprintf("user_%s=%q", ZooKeeperUser, ZooKeeperPassword))
	user, _, _ := strings.Cut(superUser, ":")
	digest := sha1.Sum([]byte(superUser))
	return []string{
		"-D" + jaasProperty + "=" + file,
		"-Dzookeeper.authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
		"-Dzookeeper.enforce.auth.enabled=true", "-Dzookeeper.enforce.auth.schemes=sasl,digest",
		"-Dzookeeper.DigestAuthenticationProvider.superDigest=" + user + ":" + base64.StdEncoding.EncodeToString(digest[:]),
	}, err
}

// certificateFlags are those of a ZooKeeper server that closes the connection of every client without a certificate, and knows the harness's login.
func certificateFlags(dir string, a *Authority) ([]string, error) {
	flags, err := loginFlags(dir)
	if err != nil {
		return nil, err
	}
	stores, err := a.Stores(dir, "zookeeper")
	flags = append(flags, "-Dzookeeper.enforce.auth.schemes=x509,digest", // the last one counts
		"-Dzookeeper.serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
		"-Dzookeeper.authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider")
	for key, name := range map[string]string{"ssl.keystore": "keyStore", "ssl.truststore": "trustStore"} {
		for _, part := range []string{".location", ".password", ".type"} {
			flags = append(flags, "-Dzookeeper.ssl."+name+part+"="+stores[key+part])
		}
	}
	return flags, err
}

// zooKeeperProperties are the brokers' for a protected ZooKeeper.
func (c *Cluster) zooKeeperProperties(dir string) (properties, error) {
	if !c.opts.protected() {
		return nil, nil
	}
	p := properties{"zookeeper.set.acl": "true"}
	if !c.opts.ZooKeeperTLS {
		return p, nil
	}
	p["zookeeper.ssl.client.enable"] = "true"
	p["zookeeper.clientCnxnSocket"] = "org.apache.zookeeper.ClientCnxnSocketNetty"
	stores, err := c.authority.Stores(dir, ZooKeeperUser)
	for key, value := range stores {
		if key != "ssl.key.password" {
			p["zookeeper."+key] = value
		}
	}
	return p, err
}

// login makes the session a super user's.
func (w *Watcher) login() error {
	if err := w.Conn.AddAuth("digest", []byte(superUser)); err != nil {
		return fmt.Errorf("log in to ZooKeeper: %w", err)
	}
	return nil
}

// ACL returns a znode's ACL as text: perms:scheme:id, sorted.
func (w *Watcher) ACL(path string) (string, error) {
	acl, _, err := w.Conn.GetACL(w.chroot + path)
	if err != nil {
		return "", fmt.Errorf("ACL of %s: %w", path, err)
	}
	return FormatACL(acl), nil
}

// FormatACL is an ACL as perms:scheme:id, sorted.
func FormatACL(acl []zk.ACL) string {
	var entries []string
	for _, a := range acl {
		entries = append(entries, fmt.Sprintf("%d:%s:%s", a.Perms, a.Scheme, a.ID))
	}
	slices.Sort(entries)
	return strings.Join(entries, " ")
}
