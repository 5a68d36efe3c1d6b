package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"baton/admin"
	"baton/testbed/kit/securetest"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

const marker = "MaRkEr.7531"

// secretSettings has a marker in each secret setting that brokers and their plug-ins know.
func secretSettings(version string) string {
	var b strings.Builder
	for _, key := range []string{
		"ssl.key.password", "ssl.keystore.password", "ssl.truststore.password", "ssl.keystore.key", "sasl.jaas.config", "delegation.token.secret.key",
		"delegation.token.master.key", "password.encoder.secret", "password.encoder.old.secret", "zookeeper.ssl.keystore.password", "zookeeper.ssl.truststore.password",
		"listener.name.plaintext.ssl.key.password", "listener.name.plaintext.ssl.keystore.key", "listener.name.plaintext.plain.sasl.jaas.config",
		"listener.name.plaintext.scram-sha-512.sasl.jaas.config", "plugin.password", "plugin.credentials", "plugin.oauth.secret", "plugin.license.key", "plugin.jaas",
	} {
		fmt.Fprintf(&b, "%s=%s%s\n", key, version, marker)
	}
	// The second line is a key of its own, because the first one lacks a \ at its end.
	fmt.Fprintf(&b, "listener.name.other.ssl.keystore.key=-----BEGIN PRIVATE KEY-----\n%s/%s\n", version, marker)
	return b.String()
}

// shownText collects what a Baton and its commands show.
type shownText struct {
	t    *testing.T
	seen map[string]string
}

func (o shownText) add(what, text string) {
	o.t.Helper()
	if text == "" {
		o.t.Errorf("%s is empty", what)
	}
	o.seen[what] = text
}

func (o shownText) check() {
	o.t.Helper()
	raw := []byte(marker)
	for what, text := range o.seen {
		for _, form := range []string{marker, base64.StdEncoding.EncodeToString(raw), hex.EncodeToString(raw), strings.Trim(fmt.Sprintf("%d", raw), "[]")} {
			if i := strings.Index(strings.ToLower(text), strings.ToLower(form)); i >= 0 {
				o.t.Errorf("%s shows a secret: …%s…", what, text[max(0, i-200):min(len(text), i+100)])
			}
		}
	}
}

// smallCluster starts an embedded ZooKeeper, where the user kafka has the marker as password, and a simulated broker.
func smallCluster(t *testing.T) (zooKeeper string, broker *simbroker.Broker) {
	t.Helper()
	zooKeeper = testcluster.ZooKeeper(t, testcluster.AnyPort,
		simzk.Options{TickTime: 100 * time.Millisecond, MaxSession: 20 * time.Second, Users: map[string]string{"kafka": marker}})
	o := testcluster.Options(1, zooKeeper, 10*time.Second)
	// Baton serves no listener that the brokers lack. It takes this one for a listener behind a proxy with TLS.
	o.Listeners = []simbroker.Listener{{Name: "PLAINTEXT", Addr: testcluster.AnyPort}, {Name: "APPS", Addr: testcluster.AnyPort}}
	return zooKeeper, testcluster.StartBroker(t, o)
}

// TestSecretsAreNotShown runs a Baton whose configuration file has a marker in each secret setting, and searches for the marker in
// everything that it shows.
func TestSecretsAreNotShown(t *testing.T) {
	tier.Need(t, tier.First, tier.Race)
	t.Parallel()
	zooKeeper, broker := smallCluster(t)
	dir, secrets := t.TempDir(), t.TempDir()
	file := filepath.Join(secrets, "server.properties")
	socket := filepath.Join(dir, "b.sock")
	configure := func(text string) {
		t.Helper()
		text = "zookeeper.connect=" + zooKeeper + "\ncontroller.mode=standby" +
			"\nnode.id=2000001\nlisteners=PLAINTEXT://127.0.0.1:0\nadmin.listener=127.0.0.1:0\nadmin.socket=" + socket +
			"\njournal.dir=" + dir + "/journal\nstate.change.log=" + dir + "/state-change.log\nlog.level=debug\nlog.format=json\n" +
			"config.providers=file,env\nconfig.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n" +
			"config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" + text
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(secrets, "more.properties"), []byte("secret="+marker+"\nbroken="+marker+"\\u1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const jaasKey = "java.security.auth.login.config="
	jaas := func(name, password string) string {
		t.Helper()
		path := filepath.Join(secrets, name)
		if err := os.WriteFile(path, []byte("Client {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n  username=\"kafka\" password="+password+";\n};\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return jaasKey + path
	}
	login := jaas("jaas.conf", `"`+marker+`"`)
	secured := newSecuredListener(t, secrets)
	login += "\n" + secured.settings
	configure(login + "\n" + secretSettings("1") + "num.partitions=${env:PARTITIONS}\n")

	log := &lockedBuffer{lines: make(chan string, 100_000)}
	signals, code := make(chan os.Signal), make(chan int, 1)
	environ := []string{"TMPDIR=" + dir, "PARTITIONS=2", "SECRET=" + marker}
	var out bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &out, errs: log, environ: environ, signals: func() (<-chan os.Signal, func()) { return signals, func() {} }, newNode: newRealNode}
	go func() { code <- a.main(context.WithoutCancel(t.Context()), []string{"run", "--config", file}) }()
	log.await(t, `"claimed /controller"`)

	o := shownText{t, map[string]string{}}
	run := func(want int, args ...string) {
		t.Helper()
		r := command(t, func(a *app) { a.environ, a.connect = environ, realConnect }, args...)
		o.add(strings.Join(args[:min(2, len(args))], " ")+fmt.Sprint(len(o.seen)), r.out+r.errs)
		r.want(t, want)
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr("PLAINTEXT")))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	changeThroughKafka(t, client, o)
	secured.logIn(t, marker, true)
	secured.logIn(t, "2"+marker, false)

	for _, format := range []string{"table", "json", "yaml"} {
		run(0, "config", "check", "--config", file, "-o", format)
		run(0, "status", "--socket", socket, "-o", format)
		run(0, "snapshot", "--socket", socket, "-o", format)
	}
	command(t, func(a *app) { a.environ, a.connect = environ, realConnect }, "check", "--config", file).want(t, 0)
	run(5, "check", "--config", file, "--set", jaas("wrong.conf", `"2`+marker+`"`))
	for _, password := range []string{`"` + marker, marker + "#" + marker, `"x"` + marker + "=1 " + marker, `"${` + marker + `}"`, "'" + marker + "'"} {
		run(1, "check", "--config", file, "--set", jaas("broken.conf", password))
	}

	// A reload that changes all secrets, one with wrong values, and secrets in --set.
	jaas("jaas.conf", `"3`+marker+`"`)
	configure(login + "\n" + secretSettings("2") + "num.partitions=${env:PARTITIONS}\nmin.insync.replicas=2\n")
	run(0, "config", "reload", "--socket", socket)
	signals <- syscall.SIGHUP
	log.await(t, "configuration reloaded")
	for _, wrong := range []string{"num.partitions=${file:" + secrets + "/more.properties:secret}", "num.partitions=${env:SECRET}", "zookeeper.connect=${env:SECRET} x",
		"listeners=${env:SECRET}", "inter.broker.listener.name=${env:SECRET}", "metrics.labels=${env:SECRET}", "unclean.recovery.strategy.topics=${env:SECRET}=x"} {
		configure(secretSettings("3") + wrong + "\n")
		run(1, "config", "check", "--config", file)
		run(1, "config", "reload", "--socket", socket)
		signals <- syscall.SIGHUP
		log.await(t, "cannot reload the configuration")
	}
	configure(secretSettings("4"))
	run(0, "config", "check", "--config", file, "--set", "ssl.key.password="+marker) // Baton does not use it
	run(1, "config", "check", "--config", file, "--set", "ssl.key.password:"+marker)
	environ = append(environ, "BATON_SET=sasl.jaas.config="+marker)
	run(0, "config", "check", "--config", file)
	environ = environ[:len(environ)-1]

	signals <- syscall.SIGUSR1
	log.await(t, "controllerEpoch")
	run(0, "history", "--socket", socket, "--tellings", "--limit", "1000")
	getAll(t, socket, o)
	signals <- syscall.SIGTERM
	if c := <-code; c != 0 {
		t.Errorf("exit code %d", c)
	}
	o.add("log", log.String()+out.String())
	files := 0
	if err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		if len(text) > 0 {
			files++
			o.add(path, string(text))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if files < 2 {
		t.Errorf("%d files, expected the journal and state-change.log", files)
	}
	o.check()
}

// securedListener is a listener of Baton with TLS and SASL, whose key store and user have the marker as password.
type securedListener struct{ addr, settings string }

func newSecuredListener(t *testing.T, dir string) securedListener {
	t.Helper()
	host := fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(250), 1+rand.IntN(250), 1+rand.IntN(250))
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	_ = l.Close()
	ca, err := securetest.NewCA("ca")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Host(host)
	if err != nil {
		t.Fatal(err)
	}
	files, err := pair.Write(dir, "apps", securetest.PKCS12, marker)
	if err != nil {
		t.Fatal(err)
	}
	const apps = "listener.name.apps."
	return securedListener{addr, "listeners=PLAINTEXT://127.0.0.1:0,APPS://" + addr + "\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:SASL_SSL\n" +
		apps + "ssl.keystore.location=" + files.KeyStore + "\n" + apps + "ssl.keystore.password=" + marker + "\n" + apps + "ssl.key.password=" + marker + "\n" +
		apps + "ssl.keystore.key=\n" + apps + "ssl.truststore.location=" + files.TrustStore + "\n" + apps + "ssl.truststore.password=" + marker + "\n" +
		apps + "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n" +
		apps + "plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"" + marker + "\";\n"}
}

// logIn connects as alice, and reports whether the login succeeded.
func (l securedListener) logIn(t *testing.T, password string, want bool) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(l.addr), kgo.SASL(plain.Auth{User: "alice", Pass: password}.AsMechanism()), kgo.RequestRetries(0),
		kgo.DialTLSConfig(&tls.Config{InsecureSkipVerify: true}))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.Ping(t.Context()); (err == nil) != want {
		t.Errorf("login: %v", err)
	}
}

// changeThroughKafka creates a topic and a user with a marker as the salted password, and reads Baton's settings.
func changeThroughKafka(t *testing.T, client *kgo.Client, o shownText) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	topics := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "orders", 2, 1
	topics.Topics, topics.TimeoutMillis = append(topics.Topics, topic), 20_000
	if resp, err := topics.RequestWith(ctx, client); err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("%+v, %v", resp, err)
	}
	user := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	up := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	up.Name, up.Mechanism, up.Iterations, up.Salt, up.SaltedPassword = "alice", 1, 4096, []byte("0"+marker), []byte(marker+strings.Repeat("x", 32-len(marker)))
	user.Upsertions = append(user.Upsertions, up)
	scram, err := user.RequestWith(ctx, client)
	if err != nil || kerr.ErrorForCode(scram.Results[0].ErrorCode) != nil {
		t.Fatalf("%+v, %v", scram, err)
	}
	configs := kmsg.NewPtrDescribeConfigsRequest()
	own := kmsg.NewDescribeConfigsRequestResource()
	own.ResourceType, own.ResourceName = kmsg.ConfigResourceTypeBroker, "2000001"
	configs.Resources = append(configs.Resources, own)
	resp, err := client.Broker(2000001).Request(ctx, configs)
	if err != nil {
		t.Fatal(err)
	}
	o.add("DescribeConfigs", string(resp.AppendTo(nil)))
}

// getAll reads every path of the admin endpoints that answers at once.
func getAll(t *testing.T, socket string, o shownText) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}}
	defer client.CloseIdleConnections()
	for _, path := range []string{"/livez", "/readyz", "/leader", "/version", "/metrics", admin.PathStatus, admin.PathSnapshot, "/debug/pprof/cmdline",
		"/debug/pprof/heap", "POST " + admin.PathState, "POST " + admin.PathReload} {
		method, path, _ := strings.Cut("GET "+path, " ")
		if rest, ok := strings.CutPrefix(path, "POST "); ok {
			method, path = "POST", rest
		}
		req, err := http.NewRequestWithContext(t.Context(), method, "http://localhost"+path, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || resp.StatusCode/100 != 2 {
			t.Errorf("%s: %s, %v", path, resp.Status, err)
		}
		o.add(path, fmt.Sprint(resp.Header)+string(text))
	}
}
