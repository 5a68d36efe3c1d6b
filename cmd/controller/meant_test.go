package main

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/admin"
	"baton/cluster/unknownlogs"
	"baton/config"

	"go.uber.org/zap"
)

// identified is a Baton that says which cluster it has.
type identified struct {
	*fakeNode
	id admin.Identity
}

func (n identified) Identity() admin.Identity { return n.id }

func TestSettingsRefuseABatonOfAnotherCluster(t *testing.T) {
	t.Parallel()
	n := identified{&fakeNode{st: sample()}, admin.Identity{NodeID: 2000001, ZooKeeper: "zk1:2181,zk2:2181/prod"}}
	socket, home := serve(t, n), t.TempDir()
	settings := func(connect string) string {
		return configFile(t, "zookeeper.connect="+connect, "admin.socket="+socket)
	}
	test := settings("zk1:2181,zk2:2181/test")
	clusters := "clusters:\n  test:\n    zookeeper: zk1:2181/test\n    socket: " + socket + "\n"
	if err := firstError(os.Mkdir(filepath.Join(home, "baton"), 0o700),
		os.WriteFile(filepath.Join(home, "baton", "clusters.yaml"), []byte(clusters), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags, variable string
		refused         bool
	}{
		{"--config " + test, "", true},
		{"--config " + settings("zk3:2181/prod"), "", true},
		{"--config " + test + " --socket " + socket, "", true},
		{"--set zookeeper.connect=zk1:2181", "", true},
		{"--cluster test", "", true},
		{"", "BATON_CONFIG=" + test, true},
		{"", "BATON_ZOOKEEPER=zk1:2181/test", true},
		{"--config " + settings("ZK2/prod"), "", false},
		{"--socket " + socket, "BATON_CONFIG=" + test, false},
		{"", "", false},
	} {
		r := command(t, func(a *app) {
			a.environ, a.packaged.sockets = append(a.environ, c.variable, "XDG_CONFIG_HOME="+home), []string{socket}
		}, append([]string{"takeover", "--yes"}, strings.Fields(c.flags)...)...)
		if refused := r.code == 3 && strings.Contains(r.errs, "belongs to another cluster"); refused != c.refused || !refused && r.code != 0 {
			t.Errorf("%s takeover %s: %+v", c.variable, c.flags, r)
		}
	}
}

func TestSettingsThatDoNotLoadReachNoBaton(t *testing.T) {
	t.Parallel()
	socket := serve(t, identified{&fakeNode{st: sample()}, admin.Identity{NodeID: 2000001, ZooKeeper: "zk1:2181/prod"}})
	for file, cause := range map[string]string{
		configFile(t, "zookeeper.connect=zk1:2181/test", "log.level=loud"): "log.level", "/no/such.properties": "/no/such.properties",
	} {
		command(t, nil, "takeover", "--yes", "--config", file, "--socket", socket).want(t, 1, cause)
	}
}

func TestThePackagesFileHidesNoOtherCluster(t *testing.T) {
	t.Parallel()
	socket := serve(t, identified{&fakeNode{st: sample()}, admin.Identity{NodeID: 2000001, ZooKeeper: "zk1:2181/prod"}})
	state := shortTempDir(t)
	with := func(variable string) func(*app) {
		return func(a *app) {
			a.packaged = packages{configFile(t, "zookeeper.connect=zk1:2181/prod"), []string{socket}}
			a.environ = append(a.environ, "XDG_STATE_HOME="+state, variable)
		}
	}
	command(t, with("BATON_ZOOKEEPER=zk1:2181/prod"), "takeover", "--yes").want(t, 0)
	command(t, with("BATON_ZOOKEEPER=zk1:2181/test"), "takeover", "--yes").want(t, 3, "belongs to another cluster", "$BATON_ZOOKEEPER")

	own := filepath.Join(state, "baton", "1", config.SocketName)
	if err := os.MkdirAll(filepath.Dir(own), 0o700); err != nil {
		t.Fatal(err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: own})
	if err != nil {
		t.Fatal(err)
	}
	command(t, with(""), "takeover", "--yes").want(t, 2, "several Batons", own, socket)
	l.SetUnlinkOnClose(false)
	l.Close()
	command(t, with(""), "takeover", "--yes").want(t, 0)
}

// An equal address can mean another ZooKeeper on another host, and release 1.0.0 does not say which one it uses.
func TestARegistrationProvesTheCluster(t *testing.T) {
	t.Parallel()
	zooKeeper, _ := zooKeeperWith(t, clusterWithATopic("test")...)
	st := sample()
	st.ZooKeeper = admin.ZooKeeper{Connected: true, SessionID: "0x77"}
	n := &fakeNode{st: st}
	address := freeAddress(t)
	runAdmin(t, admin.NewServer(identified{n, admin.Identity{NodeID: 2000001, ZooKeeper: zooKeeper, SessionID: "0x77"}},
		admin.Options{Listener: address, Level: zap.NewAtomicLevel()}))
	released := http.NewServeMux() // release 1.0.0 has no such path
	released.Handle(admin.PathIdentity, http.NotFoundHandler())
	released.Handle("/", admin.NewServer(n, admin.Options{}).Handler())
	old := httptest.NewServer(released)
	defer old.Close()
	for _, baton := range []string{"--address=" + old.URL, "--address=http://" + address} {
		command(t, withConnections, "status", baton, "--set", "zookeeper.connect="+zooKeeper).want(t, 3, "it is not registered in ZooKeeper")
	}
}

func TestASocketOfAnotherUserHasToBeNamed(t *testing.T) {
	t.Parallel()
	state, file := shortTempDir(t), filepath.Join(t.TempDir(), "baton.properties")
	if err := os.WriteFile(file, []byte("node.id=2000001\nzookeeper.connect=z:1\nlisteners=PLAINTEXT://h:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, _, err := config.Load(file, nil, []string{"XDG_STATE_HOME=" + state})
	if err != nil {
		t.Fatal(err)
	}
	foreign := "/" // it stands for a socket of root
	if os.Geteuid() == 0 {
		foreign = serve(t, &fakeNode{st: sample()})
		err = os.Chown(foreign, 65534, 65534)
	}
	if err := firstError(err, c.MakeStateDir(), os.Symlink(foreign, c.AdminSocket)); err != nil {
		t.Fatal(err)
	}
	here := func(a *app) { a.environ = append(a.environ, "XDG_STATE_HOME="+state) }
	command(t, here, "takeover", "--yes").want(t, 3, "belongs to another user")
	command(t, here, "takeover", "--yes", "--config", file).want(t, 3, "belongs to another user")
	if r := command(t, here, "takeover", "--yes", "--socket", c.AdminSocket); strings.Contains(r.errs, "belongs to another user") {
		t.Errorf("a named socket is refused: %+v", r)
	}
}

func TestYesAcceptsNoLoss(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*admin.Status){
		"a comparison of logs":         func(st *admin.Status) { st.Awaiting = 1 },
		"a gap":                        func(st *admin.Status) { st.WithGaps = []string{"t-0"} },
		"lost records":                 func(st *admin.Status) { st.LostRecords = []string{"t-0"} },
		"an unclean election by Kafka": func(st *admin.Status) { st.UncleanByKafka = 1 },
		"a restore":                    func(st *admin.Status) { st.RestoreOpen = true },
		"an offline partition, and no answer of the active Baton": func(st *admin.Status) { st.SourceWhy = "it does not answer" },
	} {
		t.Run(name, func(t *testing.T) {
			st := sample()
			change(&st)
			socket := serve(t, &fakeNode{st: st})
			answers := func(a *app) { a.tty, a.in = true, strings.NewReader("y\n") }
			command(t, nil, "handback", "--yes", "--socket", socket).want(t, 3, "Plan:", "--accept-data-loss")
			command(t, answers, "handback", "--yes", "--socket", socket).want(t, 3, "--accept-data-loss")
			command(t, nil, "handback", "--accept-data-loss", "--socket", socket).want(t, 3, "set --yes")
			command(t, answers, "handback", "--socket", socket).want(t, 0, "is the active controller")
			command(t, nil, "handback", "--yes", "--accept-data-loss", "--socket", socket).want(t, 0, "is the active controller")
		})
	}
	for line, stakes := range map[string][]unknownlogs.Stake{
		"discard-logs t": nil, "adopt-logs --stop-waiting": nil, "adopt-logs t": {{Topic: "t"}},
	} {
		ask := asking(t, "--socket", serve(t, resolver{&fakeNode{}, stakes}), "--yes")
		ask(line).want(t, 3, "Plan:", "--accept-data-loss")
		ask(line+" --accept-data-loss").want(t, 0, "shows what is left")
	}
	asking(t, "--socket", serve(t, resolver{&fakeNode{}, nil}), "--yes")("adopt-logs t").want(t, 0, "Adopted")
}

// resolver has a plan for any unknown logs.
type resolver struct {
	*fakeNode
	stakes []unknownlogs.Stake
}

func (n resolver) ResolveLogs(context.Context, unknownlogs.Request, admin.Request) (unknownlogs.Plan, error) {
	return unknownlogs.Plan{AtStake: n.stakes, Digest: "d"}, nil
}
