package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/config"
	"baton/docs"
	"baton/kafka/sasl"
	"baton/partition"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// addressSite is a cluster under a broker's controller. Simulated brokers do no controller work, so a Baton has started its partitions.
type addressSite struct {
	pageSite
	zooKeeper string       // with the chroot
	writes    atomic.Int64 // ZooKeeper's transactions other than those of sessions
	denies    atomic.Bool  // the brokers' authorizer allows nothing on the cluster
	login     []string     // the flags for the brokers
	jaas      string
}

// newAddressSite starts brokers 0, 1 and 2. If secured, they have only SCRAM, and protect their znodes.
func newAddressSite(t *testing.T, secured bool, underBaton ...func(*addressSite)) *addressSite {
	s := &addressSite{pageSite: pageSite{T: t, dir: shortTempDir(t)}}
	server := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{TickTime: time.Second, MaxSession: 2 * time.Minute,
		Users: map[string]string{"kafka": "of ZooKeeper"}, OnTxn: func(x *simzk.Txn) {
			if x.Op != jute.OpCreateSession && x.Op != jute.OpCloseSession {
				s.writes.Add(1)
			}
		}})
	s.zooKeeper = server + "/kafka"
	z := simbroker.ZooKeeper{Servers: []string{server}, Chroot: "/kafka", SessionTimeout: 2 * time.Minute}
	if secured {
		z.User, z.Password = "kafka", "of ZooKeeper"
		user, err := simbroker.ScramUser(sasl.ScramSHA512, "alice", "sesame")
		s.must(err)
		s.must(simbroker.CreateZnodes(t.Context(), z, user,
			simbroker.Znode{Path: "/config/brokers/<default>", Data: `{"version":1,"config":{}}`}))
		s.login = []string{"--command-config", s.clientFile("sesame")}
		s.jaas = s.file("jaas.conf", "KafkaServer { "+scramLogin("sesame")+" };\n"+
			`Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="kafka" password="of ZooKeeper"; };`)
	}
	for id := range int32(3) {
		o := simbroker.Options{ID: id, ZooKeeper: z, MinISR: 2, Election: func(simbroker.Elected) {}, FetchBackoff: 100 * time.Millisecond,
			Disk: simbroker.NewDisk(2), LogSize: func(partition.ID, int64) int64 { return 1000 },
			Configs: map[string]string{"num.partitions": "7"},
			Allows:  func(a simbroker.Access) bool { return a.Type != kmsg.ACLResourceTypeCluster || !s.denies.Load() }}
		if secured {
			o.Listeners = []simbroker.Listener{{Name: "INTERNAL", Addr: testcluster.AnyPort}}
			o.Security = []config.ListenerSecurity{{Listener: "INTERNAL", Protocol: config.SASLPlaintext, SASL: config.SASL{
				Enabled: []string{sasl.ScramSHA512}, Mechanism: sasl.ScramSHA512, User: "alice", Password: config.NewSecret("sesame")}}}
			o.Configs["sasl.enabled.mechanisms"], o.Configs["sasl.mechanism.inter.broker.protocol"] = sasl.ScramSHA512, sasl.ScramSHA512
			o.Configs["zookeeper.set.acl"] = "true"
		}
		s.brokers = append(s.brokers, testcluster.StartBroker(t, o))
	}
	s.must(simbroker.CreateZnodes(t.Context(), z,
		simbroker.Znode{Path: "/config/topics/orders", Data: `{"version":1,"config":{}}`},
		simbroker.Znode{Path: "/config/topics/skewed", Data: `{"version":1,"config":{"min.insync.replicas":"1"}}`},
		simbroker.Znode{Path: "/brokers/topics/orders", Data: `{"version":1,"partitions":{"0":[0,1,2],"1":[1,2,0],"2":[2,0,1]}}`},
		simbroker.Znode{Path: "/brokers/topics/skewed",
			Data: `{"version":1,"partitions":{"0":[0],"1":[0],"2":[0],"3":[0],"4":[0],"5":[0],"6":[0],"7":[0],"8":[0]}}`}))
	s.startPartitions(underBaton...)
	return s
}

func scramLogin(password string) string {
	return `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="` + password + `";`
}

func (s *addressSite) file(name, text string) string {
	path := filepath.Join(s.dir, name)
	s.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (s *addressSite) clientFile(password string) string {
	return s.file(password+".properties",
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config="+scramLogin(password))
}

func (s *addressSite) seed() string {
	if s.login != nil {
		return s.brokers[1].Addr("INTERNAL")
	}
	return s.brokers[1].Addr("PLAINTEXT")
}

func withConnections(a *app) {
	a.connect, a.newNode = realConnect, newRealNode
	a.signals = func() (<-chan os.Signal, func()) { return nil, func() {} }
}

// command runs a command line with more arguments.
func (s *addressSite) command(line string, more ...string) result {
	s.Helper()
	return command(s.T, withConnections, append(strings.Fields(line), more...)...)
}

// ask runs a command with the address of ZooKeeper and the login.
func (s *addressSite) ask(line string) result {
	s.Helper()
	return s.command(line, append([]string{"--zookeeper", s.zooKeeper}, s.login...)...)
}

// settings returns the file of `config init` with its marked values filled in.
func (s *addressSite) settings() string {
	s.Helper()
	r := s.ask("config init")
	r.want(s.T, 0, "\ncontroller.mode=observe\n")
	if strings.Contains(r.out+r.errs, "sesame") {
		s.Errorf("the password is printed:\n%s%s", r.out, r.errs)
	}
	return s.file("baton.properties", strings.NewReplacer("<host>:9290", "127.0.0.1:0", "<path>", s.jaas).Replace(r.out))
}

// runBaton runs a Baton with the file of `config init`, until stop is called.
func (s *addressSite) runBaton(mode string) (stop func()) {
	s.Helper()
	file := s.settings()
	ctx, cancel := context.WithCancel(s.Context())
	var log strings.Builder
	a := &app{out: io.Discard, errs: &log, environ: []string{"XDG_STATE_HOME=" + s.dir + "/state"}}
	withConnections(a)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		a.main(ctx, []string{"run", "--config", file, "--set", "controller.mode=" + mode, "--set", "admin.listener=",
			"--set", "log.level=error", "--set", "backup.dir=" + s.dir})
		if ctx.Err() == nil {
			s.Errorf("Baton has ended: %s", &log)
		}
	}()
	return func() { cancel(); <-ended }
}

// startPartitions lets a Baton with the file of `config init` lead until the brokers have their replicas, and underBaton have run.
func (s *addressSite) startPartitions(underBaton ...func(*addressSite)) {
	s.Helper()
	stop := s.runBaton("active")
	defer stop()
	s.eventually("replicas", func() error {
		for i, want := range []int{12, 3, 3} {
			if k, _ := s.brokers[i].Knowledge(); len(k.Logs) != want || len(k.Live) < 3 {
				return fmt.Errorf("broker %d has %d logs, and knows the brokers %v", i, len(k.Logs), k.Live)
			}
		}
		return nil
	})
	s.ask("status").want(s.T, 0, "Baton 2000001", "3 of 3 brokers and the active Baton") // over its socket
	for _, run := range underBaton {
		run(s)
	}
	stop()
	s.eventually("broker as the controller", func() error {
		if st := s.status(); st.Holder == nil || st.Holder.Kind != admin.HolderBroker {
			return fmt.Errorf("the controller is %v", st.Holder)
		}
		return nil
	})
}

func (s *addressSite) status() (st admin.Status) {
	s.Helper()
	r := s.ask("status -o json")
	r.want(s.T, 0)
	s.must(json.Unmarshal([]byte(r.out), &st))
	return st
}

// readingCommands are the commands that work from an address, each with its exit code and a part of its output.
var readingCommands = []struct {
	line string
	code int
	want string
}{
	{"status", 0, "2, 12 partitions"},
	{"check", 0, "3 registered: 0, 1, 2"},
	{"load", 0, "12 kB"},
	{"load --broker 0", 0, "skewed-0"},
	{"partitions", 0, "offline: 0"},
	{"partitions -o json", 0, `"partitions": []`},
	{"explain orders-0", 0, "min.insync.replicas:  2 ("},
	{"explain --offline", 0, "No partition is offline."},
	{"whatif --fail 0", 0, "skewed-8"},
	{"can-stop 1", 0, "broker 1 can be stopped"},
	{"can-stop 1 --wait 1m", 0, "broker 1 can be stopped"},
	{"can-stop 1,2", 1, "min.insync.replicas"},
	{"restart-order", 0, "STEP"},
	{"snapshot", 0, `"name":"skewed"`},
	{"topics --sort size", 0, "9 kB"},
	{"partitions --under-replicated --broker 1", 0, "under-replicated: 0"},
	{"partitions --topic skewed --all", 0, "skewed-8"},
	{"status --exit-code", 0, "All is well"},
	{"snapshot orders -o table", 0, "1, 3 partitions"},
	{"balance --dry-run", 0, "skewed-"},
	{"balance -o kafka", 0, `"topic":"skewed"`},
	{"balance", 0, "without a Baton, no job starts"},
	{"repair --dry-run", 0, ""},
	{"replication-factor skewed 2 --dry-run", 0, "skewed-8"},
	{"config init", 0, "\nnode.id=2000002\n"},
}

func (s *addressSite) everyCommandAnswers() {
	before := s.writes.Load()
	for _, address := range [][]string{{"--zookeeper", s.zooKeeper}, {"--bootstrap-server", s.seed()}} {
		for _, c := range readingCommands {
			s.Run(c.line+" "+address[0], func(t *testing.T) {
				command(t, withConnections, slices.Concat(strings.Fields(c.line), address, s.login)...).want(t, c.code, c.want)
			})
		}
	}
	if n := s.writes.Load() - before; n > 0 {
		s.Errorf("the commands have written to ZooKeeper %d times", n)
	}
	s.command("check --config", s.settings()).want(s.T, 0, " 0 failures", "settings from the brokers, which agree")
}

// watchShowsTraffic: the second look knows the sizes of the first one.
func (s *addressSite) watchShowsTraffic() {
	ctx, interrupt := context.WithCancel(s.Context())
	defer interrupt()
	out, code := &seen{grew: make(chan struct{})}, make(chan int, 1)
	a := &app{out: out, errs: out, connect: realConnect}
	go func() {
		code <- a.main(ctx, []string{"load", "--zookeeper", s.zooKeeper, "--watch", "--interval", "50ms"})
	}()
	all := out.until(s.T, "Traffic was observed")
	if interrupt(); <-code != 0 || strings.Count(all, "note: ") != 1 {
		s.Errorf("expected one note, and a good end:\n%s", all)
	}
}

func TestFromAddress(t *testing.T) {
	t.Parallel()
	s := newAddressSite(t, false)
	s.everyCommandAnswers()
	s.ask("status").want(t, 0, "All is well", "and 3 of 3 brokers.\n")
	if !s.status().LogDirsWork {
		t.Error("the log directories count as unknown")
	}
	s.command("config check --config", s.file("unfilled.properties", s.ask("config init").out)).want(t, 1, "replace <host> with a value")
	s.ask("balance --yes").want(t, 2, "--yes needs a running Baton")
	s.command("whatif --fail 0 --snapshot", s.file("saved.json", s.ask("snapshot").out)).want(t, 0, "skewed-8")
	s.ask("reassign --dry-run "+s.file("moves.json", s.ask("balance -o kafka").out)).want(t, 0, "skewed-")
	s.ask("empty-broker 0 --exclude-topics orders -o kafka").want(t, 4, `"topic":"skewed"`)
	s.watchShowsTraffic()
	onTerminal := func(a *app) { withConnections(a); a.tty = true }
	command(t, onTerminal, "load", "--zookeeper", s.zooKeeper).want(t, 0, "\r\x1b[Kasking 3 brokers", "logs\r\x1b[Knote: ")
	if r := s.ask("load"); strings.Contains(r.errs, "\r") {
		t.Errorf("progress without a terminal: %q", r.errs)
	}

	server := strings.TrimSuffix(s.zooKeeper, "/kafka")
	s.command("status --zookeeper", server).want(t, 1, "no Kafka cluster", "try --zookeeper "+s.zooKeeper)
	s.command("status --zookeeper", server+"/typo").want(t, 1, "no Kafka cluster", "chroot")
	s.command("status --zookeeper", s.seed()).want(t, 5, "use --bootstrap-server")
	s.command("status --bootstrap-server", server).want(t, 5, "use --zookeeper")
	s.command("load --set", "zookeeper.connect="+s.zooKeeper).want(t, 0, "12 kB")
	s.command("load --config", s.file("server.properties", "broker.id=1\nzookeeper.connect="+s.zooKeeper)).want(t, 0, "12 kB")
	s.command("check --config", s.file("no-id.properties", "controller.mode=observe\nzookeeper.connect="+s.zooKeeper)).want(t, 1, "node.id")
	s.command("load --config", s.settings()).want(t, 5, "no running Baton answers", "without a Baton, set --zookeeper")

	s.denies.Store(true)
	s.command("status --bootstrap-server", s.seed()).want(t, 0, "Unknown. ", "lacks DescribeConfigs", "Add --zookeeper")
	s.ask("load").want(t, 0, "lacks Describe on the cluster", "min.insync.replicas=1 is assumed")
	s.ask("config init").want(t, 0, "\nbroker.config=<path>\n")
	s.denies.Store(false)

	s.must(s.brokers[1].FailDir(0))
	s.ask("status").want(t, 0, "log directory")
	s.must(s.brokers[2].Crash(simbroker.CrashOptions{})) // it stays registered
	if v := s.status().Verdict; v.Severity == verdict.OK || !strings.Contains(fmt.Sprint(v.Causes), "Broker 2 does not answer") {
		t.Errorf("after a crash: %+v", v)
	}
	s.ask("can-stop 1").want(t, 1, "does not answer")
}

func TestFromAddressWithAnOfflineBroker(t *testing.T) {
	t.Parallel()
	s := newAddressSite(t, false)
	conn, _, err := zk.Connect([]string{strings.TrimSuffix(s.zooKeeper, "/kafka")}, time.Minute, zk.WithLogInfo(false))
	s.must(err)
	defer conn.Close()
	testcluster.Put(t, conn, "/kafka/brokers/topics/lost", `{"version":1,"partitions":{"0":[7],"1":[7,1]}}`)
	for n, state := range []string{`"leader":-1,"isr":[7]`, `"leader":1,"isr":[1]`} {
		testcluster.Put(t, conn, fmt.Sprintf("/kafka/brokers/topics/lost/partitions/%d/state", n),
			`{"version":1,"controller_epoch":1,"leader_epoch":1,`+state+"}")
	}
	s.ask("status --exit-code").want(t, 7, "Broker 7", "lost-0")
	s.ask("partitions --under-replicated").want(t, 0, "lost-1")
	s.ask("topics --sort state --limit 1").want(t, 0, "lost", "offline")
	s.ask("explain lost-0").want(t, 0, "offline", "--candidate needs a running Baton")
	s.ask("can-stop 1").want(t, 1, "lost-1")
}

func TestFromAddressOfASecuredCluster(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	s := newAddressSite(t, true)
	s.everyCommandAnswers()
	s.ask("status").want(t, 0, "All is well", "ZooKeeper hides /config/brokers", "--set java.security.auth.login.config=FILE")
	if r := s.ask("status --set java.security.auth.login.config=" + s.jaas); r.code != 0 || strings.Contains(r.errs, "warning") {
		t.Errorf("with all logins: %+v", r)
	}
	s.command("status --zookeeper", s.zooKeeper).want(t, 0, "0 of 3 brokers", "only INTERNAL with SASL_PLAINTEXT; set --command-config")
	s.command("status --exit-code --zookeeper", s.zooKeeper).want(t, 6, "ZooKeeper shows no problem, but no broker could be asked")
	s.command("check --zookeeper", s.zooKeeper).want(t, 0, "WARN  broker 0", "--command-config")
	s.command("balance -o kafka --zookeeper", s.zooKeeper).want(t, 3, "set --command-config")
	s.command("can-stop 1 --zookeeper", s.zooKeeper).want(t, 1, "min.insync.replicas is unknown", "--set min.insync.replicas=N")
	s.command("can-stop 1 --set min.insync.replicas=2 --zookeeper", s.zooKeeper).want(t, 0)
	s.command("status --bootstrap-server", s.seed()).want(t, 5, "set --command-config")
	wrong := s.clientFile("wrong")
	s.command("status --command-config", wrong, "--bootstrap-server", s.seed()).want(t, 1, `rejected user "alice" or the password`)
	s.command("status --command-config", wrong, "--zookeeper", s.zooKeeper).want(t, 0, `rejected user "alice" or the password`)
}

func TestAddressPage(t *testing.T) {
	tier.Need(t, tier.CI) // it needs a shell
	t.Parallel()
	s := newAddressSite(t, false)
	s.must(os.Chmod(s.file("baton", fmt.Sprintf("#!/bin/sh\n%s=1 exec %q \"$@\"\n", asController, self(t))), 0o700))
	s.file("env-1", "export XDG_STATE_HOME="+s.dir+"/state")
	s.replace = []string{"zk1:2181/kafka", s.zooKeeper, "kafka1:9092", s.seed(), "10.0.0.5", "127.0.0.1"}
	s.run("connect.md", docs.Section(docs.Text("connect.md"), "## From an address"))
	const firstSettings = "```sh\n" + `baton config init --zookeeper zk1:2181/kafka > baton.properties
sed -i 's/<host>/10.0.0.5/g' baton.properties
baton check --config baton.properties
` + "```\n"
	if out := s.run("config init", firstSettings); !strings.Contains(out, "2000002 is not in use") {
		t.Errorf("the file of `config init` was not checked:\n%s", out)
	}
}

// scriptedBroker answers requests with a function, and returns its address. It supports the requests in keys.
func scriptedBroker(t testing.TB, keys []kmsg.Key, answer func(req kmsg.Request, self *net.TCPAddr) kmsg.Response) *net.TCPAddr {
	l, err := net.Listen("tcp", testcluster.AnyPort)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	self, versions := l.Addr().(*net.TCPAddr), kmsg.ApiVersionsResponse{}
	for _, k := range keys {
		// The last versions without tagged fields.
		highest := map[kmsg.Key]int16{kmsg.LeaderAndISR: 3, kmsg.UpdateMetadata: 5, kmsg.ListOffsets: 5, kmsg.Fetch: 11}[k]
		versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: k.Int16(), MaxVersion: max(highest, 1)})
	}
	serve := func(c net.Conn) {
		defer c.Close() //nolint:errcheck // the client has left
		for size := uint32(0); binary.Read(c, binary.BigEndian, &size) == nil; {
			frame := make([]byte, size)
			if _, err := io.ReadFull(c, frame); err != nil {
				return
			}
			req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
			req.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
			var resp kmsg.Response = new(versions)
			read := req.Key() != kmsg.UpdateMetadata.Int16() && req.ReadFrom(frame[10+binary.BigEndian.Uint16(frame[8:]):]) == nil
			if list, ok := req.(*kmsg.ListOffsetsRequest); ok && read {
				resp = offsets(list, nil)
			} else if req.Key() != kmsg.ApiVersions.Int16() {
				resp = answer(req, self)
			}
			resp.SetVersion(req.GetVersion())
			out := resp.AppendTo(slices.Concat(make([]byte, 4), frame[4:8]))
			binary.BigEndian.PutUint32(out, uint32(len(out)-4))
			_, _ = c.Write(out) // after an error, the next read fails
		}
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serve(c)
		}
	}()
	return self
}

var zooKeeperBrokerKeys = []kmsg.Key{kmsg.Metadata, kmsg.LeaderAndISR, kmsg.DescribeConfigs, kmsg.DescribeLogDirs}

// describing answers Metadata and DescribeConfigs as broker 1 of the cluster abc.
func describing(key, value string) func(kmsg.Request, *net.TCPAddr) kmsg.Response {
	return func(req kmsg.Request, self *net.TCPAddr) kmsg.Response {
		if req.Key() == kmsg.Metadata.Int16() {
			return &kmsg.MetadataResponse{ClusterID: new("abc"),
				Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: self.IP.String(), Port: int32(self.Port)}}}
		}
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{
			{Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: key, Value: &value}}}}}
	}
}

func TestAddressesWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	ask := func(args ...string) result {
		return command(t, withConnections, append([]string{"status"}, args...)...)
	}
	kraft := func(r result) {
		t.Helper()
		if r.want(t, 1, "runs in KRaft mode"); r.out != "" || strings.Count(r.errs, "\n") != 1 {
			t.Errorf("expected one line: %+v", r)
		}
	}
	for _, keys := range [][]kmsg.Key{{kmsg.DescribeQuorum}, {kmsg.Metadata, kmsg.DescribeConfigs}} {
		broker := scriptedBroker(t, keys, describing("process.roles", "broker"))
		kraft(command(t, withConnections, "snapshot", "--bootstrap-server", broker.String()))
	}

	zooKeeper := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{})
	conn, _, err := zk.Connect([]string{zooKeeper}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	testcluster.Put(t, conn, "/cluster/id", `{"version":"1","id":"other"}`)
	broker := scriptedBroker(t, zooKeeperBrokerKeys, describing("zookeeper.connect", zooKeeper))
	ask("--bootstrap-server", broker.String()).want(t, 1, "has cluster other", "belong to cluster abc", "add --zookeeper", "lost its data")
	if r := ask("--zookeeper", zooKeeper); r.code != 0 || strings.Contains(r.out, "Start a Baton") {
		t.Errorf("a cluster without brokers: %+v", r)
	}
	testcluster.Put(t, conn, "/controller", `{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":2}`)
	testcluster.Put(t, conn, "/migration",
		`{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":2,"kraft_metadata_offset":100,"kraft_metadata_epoch":2}`)
	kraft(ask("--zookeeper", zooKeeper))

	closed := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{Users: map[string]string{"kafka": "x"}, RequireLogin: true})
	ask("--zookeeper", closed).want(t, 5, "refuses a client without a login", "--set java.security.auth.login.config=FILE")
}

// TestChoiceOfSource: the choice opens no connection.
func TestChoiceOfSource(t *testing.T) {
	baton := configFile(t)
	for _, c := range []struct {
		line, variable string
		socket         bool // a Baton runs on this host
		want           string
	}{
		{"--zookeeper z:1", "", true, "address"},
		{"--bootstrap-server PLAINTEXT://b:1,c:2", "BATON_SOCKET=/s", false, "address"},
		{"--zookeeper z:1", "BATON_CONFIG=/none", false, "address"},
		{"", "BATON_ZOOKEEPER=z:1", true, "address"},
		{"--socket /s", "BATON_ZOOKEEPER=z:1", false, "other"},
		{"--snapshot f", "BATON_ZOOKEEPER=z:1", false, "other"},
		{"--config " + baton, "BATON_ZOOKEEPER=z:1", false, "other"},
		{"", "BATON_BOOTSTRAP_SERVER=b:1", false, "address"},
		{"", "BATON_BOOTSTRAP_SERVER=b:1", true, "other"},
		{"--config " + baton, "BATON_BOOTSTRAP_SERVER=b:1", false, "other"},
		{"", "BATON_COMMAND_CONFIG=/none", true, "other"},
		{"", "BATON_SET=zookeeper.connect=z:1", true, "other"},
		{"--set zookeeper.connect=z:1", "", false, "address"},
		{"--zookeeper z:1 --socket /s", "", false, "set either --zookeeper or --socket"},
		{"--bootstrap-server b:1 --snapshot f", "", false, "set either --bootstrap-server or --snapshot"},
		{"--zookeeper=", "", true, "--zookeeper is empty"},
		{"--bootstrap-server b", "", false, "expected HOST:PORT"},
		{"--bootstrap-server b:70000", "", false, "expected HOST:PORT"},
		{"--command-config f", "", false, "--command-config needs --zookeeper"},
	} {
		dir := t.TempDir()
		if c.socket {
			if err := os.MkdirAll(filepath.Join(dir, "baton", "1", config.SocketName), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		a := &app{environ: []string{"TMPDIR=" + dir, "XDG_STATE_HOME=" + dir, c.variable}}
		cmd, _, _ := a.root().Find([]string{"load"})
		got := "other"
		if err := firstError(cmd.ParseFlags(strings.Fields(c.line)), a.vars.fromEnvironment(cmd), a.src.chooseSource(cmd)); err != nil {
			got = err.Error()
		} else if a.src.cluster != nil {
			got = "address"
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s load %s: %s, want %s", c.variable, c.line, got, c.want)
		}
	}
	command(t, nil, "status", "--zookeeper", "z:port").want(t, 2, `--zookeeper "z:port": expected host:port`)
	command(t, nil, "config", "init").want(t, 2, "missing --zookeeper")
}

// Hosts may share one file, and give each service its node.id in a variable. Commands ask the running Baton there.
func TestPackagedFileWithoutAnIDIsNoAddress(t *testing.T) {
	t.Parallel()
	socket := serve(t, &fakeNode{st: sample()})
	file := filepath.Join(t.TempDir(), "baton.properties")
	if err := os.WriteFile(file, []byte("zookeeper.connect=z:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := &app{environ: []string{"TMPDIR=" + t.TempDir()}, packaged: packages{config: file, sockets: []string{socket}}}
	cmd, _, _ := a.root().Find([]string{"balance"})
	err := firstError(cmd.ParseFlags([]string{"--yes"}), a.vars.fromEnvironment(cmd), a.src.chooseSource(cmd))
	if err != nil || a.src.cluster != nil {
		t.Errorf("the file is an address: %v", err)
	}
}

// A reference in a broker's answer would be resolved with this host's secrets, which messages and DNS queries would then have.
func TestReferenceInTheBrokersZooKeeperAddress(t *testing.T) {
	t.Parallel()
	zooKeeper, file := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{}), filepath.Join(t.TempDir(), "zk.properties")
	const providers = "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
	if err := os.WriteFile(file, []byte(providers), 0o600); err != nil {
		t.Fatal(err)
	}
	broker := scriptedBroker(t, zooKeeperBrokerKeys, describing("zookeeper.connect", zooKeeper+"/${env:PASSWORD}"))
	withSecret := func(a *app) { withConnections(a); a.environ = append(a.environ, "PASSWORD=hunter2") }
	r := command(t, withSecret, "snapshot", "--bootstrap-server", broker.String(), "--config", file)
	if r.want(t, 5, "Add --zookeeper"); strings.Contains(r.out+r.errs, "hunter2") {
		t.Errorf("%+v", r)
	}
}
