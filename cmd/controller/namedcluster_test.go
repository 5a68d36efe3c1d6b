package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/cmd/controller/internal/address"
	"baton/docs"
	"baton/testbed/kit/tier"
)

// withClusters returns the variable that leads to a file with these clusters.
func withClusters(t *testing.T, entries ...string) string {
	dir := filepath.Join(t.TempDir(), "baton")
	text := "clusters:\n  " + strings.Join(entries, "\n  ")
	if err := firstError(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "clusters.yaml"), []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return "XDG_CONFIG_HOME=" + filepath.Dir(dir)
}

func TestNamedClusters(t *testing.T) {
	t.Parallel()
	s, local, brokers := newLeaving(t, nil, 1), &fakeNode{st: sample()}, &fakeElector{}
	own, other := serve(t, local), serve(t, identified{&fakeNode{st: sample()}, admin.Identity{ZooKeeper: s.address}})
	folder := withClusters(t, "prod: {zookeeper: '"+s.address+"'}", "led: {socket: "+other+"}", "far: {brokers: 'SSL://b1:1'}",
		"both: {zookeeper: '"+s.address+"', socket: "+other+"}", "odd: {brokers: b1}")
	run := func(line string, environ ...string) result {
		return command(t, func(a *app) {
			a.connect, a.packaged = realConnect, packages{config: configFile(t), sockets: []string{own}}
			a.elector = func(addrs []string, _ address.Client) (elector, error) { brokers.addrs = addrs; return brokers, nil }
			a.environ = append(append(a.environ, folder), environ...)
		}, strings.Fields(line)...)
	}
	run("topics --cluster prod", "BATON_SOCKET=/none", "BATON_COMMAND_CONFIG=/none", "BATON_SET=odd", "BATON_CLUSTER=x").want(t, 0, "orders")
	run("topics", "BATON_CLUSTER=prod").want(t, 0, "orders")
	run("status --cluster both -o json").want(t, 0, `"controllerEpoch": 15`)
	run("config init --cluster both").want(t, 0, "zookeeper.connect="+s.address)
	run("handback --yes --cluster led").want(t, 0, "Cluster: led ("+other+")\nPlan:")
	run("handback --yes --socket "+other, "BATON_CLUSTER=prod").want(t, 0, "Baton at "+other)
	run("elect preferred --topic t --partition 1 --cluster far").want(t, 0, "Cluster: far")
	if fmt.Sprint(brokers.addrs) != "[b1:1]" {
		t.Errorf("elect has used %v", brokers.addrs)
	}
	for _, line := range []string{"handback --yes", "job cancel --yes", "elect leader t-1 --replica 2 --yes", "history",
		"handback --yes --socket=", "handback --yes --config="} {
		run(line, "BATON_CLUSTER=prod", "BATON_SOCKET="+own).want(t, 2, "add its address or socket to cluster prod")
	}
	if local.req.Who != "" {
		t.Errorf("the Baton of this host has got a command: %+v", local.req)
	}
	run("finish-rollback --cluster led").want(t, 2, "add bootstrap-server or zookeeper")
	run("status --cluster prod --socket "+own).want(t, 2, "set either --cluster or --socket")
	run("status --cluster=").want(t, 2, "--cluster is empty", "both, far, led, odd")
	run("status --cluster").want(t, 2, "needs an argument", "both, far, led, odd")
	run("status --cluster odd").want(t, 2, "clusters.yaml:6", "expected HOST:PORT")
	run("status", "BATON_CLUSTER=prd").want(t, 2, "BATON_CLUSTER: ", `no cluster "prd"`)
	run("status --cluster prod", "XDG_CONFIG_HOME=", "HOME=/none").want(t, 2, "/none/.config/baton/clusters.yaml does not exist")
	run("__complete status --cluster=").want(t, 0, "led\nodd\nprod\n")
}

func TestNamedElectionStaysInTheClusterOfItsBrokers(t *testing.T) {
	t.Parallel()
	seed := serveScript(t, healthyScript(), "").listeners[1].Addr().String()
	for _, id := range []string{"abc", "other", ""} {
		n := identified{&fakeNode{st: sample()}, admin.Identity{ZooKeeper: "z:1", ClusterID: id}}
		ask := asking(t, "--socket", serve(t, n), "--bootstrap-server", seed, "--yes")
		for _, line := range []string{"unclean pair-0 --candidate longest", "unclean --offline --candidate first"} {
			r := ask("elect " + line)
			if strings.Contains(r.errs, "belongs to another cluster") != (id == "other") {
				t.Errorf("%s with a Baton of cluster %q: %+v", line, id, r)
			}
		}
	}
}

func TestSilentBrokersDoNotLeadToTheZooKeeperOfAVariable(t *testing.T) {
	t.Parallel()
	meant, other := serveScript(t, healthyScript(), ""), startScript(t, healthyScript())
	meant.ended.Store(1)
	for _, line := range []string{"can-stop 3", "finish-rollback --yes"} {
		command(t, func(a *app) {
			withConnections(a)
			a.environ = append(a.environ, "BATON_SET=zookeeper.connect="+other.zooKeeper)
		}, append(strings.Fields(line), "--set", "min.insync.replicas=1", "--bootstrap-server", meant.listeners[1].Addr().String())...).
			want(t, 5, "cannot connect to a broker")
	}
}

// A command without the flag would ignore BATON_CLUSTER, and change the cluster of this host.
func TestEachCommandForAClusterTakesItsName(t *testing.T) {
	for path, c := range runnable() {
		if (c.Flag("yes") != nil || c.Flag("socket") != nil || c.Flag(zooKeeperFlag) != nil) && c.Flag(clusterFlag) == nil {
			t.Errorf("%s has no --cluster", path)
		}
	}
}

func TestConnectPage(t *testing.T) {
	tier.Need(t, tier.CI) // it needs a shell
	t.Parallel()
	s := newAddressSite(t, true)
	s.must(os.Chmod(s.file("baton", fmt.Sprintf("#!/bin/sh\n%s=1 exec %q \"$@\"\n", asController, self(t))), 0o700))
	s.file("env-1", "export XDG_STATE_HOME="+s.dir+" HOME="+s.dir+" XDG_CONFIG_HOME=")
	s.replace = []string{"kafka1:9093,kafka2:9093", s.seed(), "prod.properties", s.login[1], "~/", s.dir + "/"}
	if out := s.run("connect.md", docs.Section(docs.Text("connect.md"), "## Named clusters")); !strings.Contains(out, "skewed") {
		t.Errorf("the topics are missing:\n%s", out)
	}
}

func TestNamedClusterFallsBackWhileItsBatonIsDown(t *testing.T) {
	t.Parallel()
	s, down := newLeaving(t, nil, 1), filepath.Join(t.TempDir(), "s")
	folder := withClusters(t, "prod: {zookeeper: '"+s.address+"', socket: "+down+"}", "led: {socket: "+down+"}",
		"set: {config: "+configFile(t, "zookeeper.connect="+s.address)+", socket: "+down+"}")
	run := func(line string) result {
		return command(t, func(a *app) { a.connect, a.environ = realConnect, append(a.environ, folder) }, strings.Fields(line)...)
	}
	for _, name := range []string{"prod", "set"} {
		run("topics --cluster "+name).want(t, 0, "orders", "no running Baton answers", "reading cluster "+name+" without a Baton")
	}
	run("topics --cluster led").want(t, 5, "has the key bootstrap-server or zookeeper")
	for _, line := range []string{"balance --yes", "restart --command true", "job undo", "handback --yes", "history"} {
		if r := run(line + " --cluster prod"); r.code != 5 || strings.Contains(r.errs, "without a Baton") {
			t.Errorf("%s needs the Baton: %+v", line, r)
		}
	}
}

func TestAVariableOfAScriptIsNoNamedCluster(t *testing.T) {
	t.Parallel()
	s, socket := newLeaving(t, nil, 1), serve(t, &fakeNode{st: sample()})
	run := func(sockets, name string, environ ...string) result {
		return command(t, func(a *app) {
			a.connect, a.packaged = realConnect, packages{sockets: []string{sockets}}
			a.environ = append(append(a.environ, "HOME="+t.TempDir(), "BATON_CLUSTER=prod"), environ...)
		}, name)
	}
	run("", "topics", "BATON_ZOOKEEPER="+s.address).want(t, 0, "orders")
	run("", "topics", "BATON_SET=zookeeper.connect="+s.address, "HOME=").want(t, 0, "orders")
	run("", "status", "BATON_SOCKET="+socket).want(t, 0, "2000001")
	run(socket, "status").want(t, 0, "$BATON_CLUSTER is ignored")
	run("", "status").want(t, 2, "clusters.yaml does not exist")
	run("", "status", "BATON_SOCKET="+socket, withClusters(t, "prd: {socket: s}")).want(t, 2, `no cluster "prod"`)
}

// namedNode is a Baton with a cluster.name.
type namedNode struct{ *fakeNode }

func (namedNode) Publish(*verdict.Report) {}

func (namedNode) Problems(context.Context, int, string) verdict.Report {
	return verdict.Report{ClusterName: "shop", ClusterID: "abc"}
}

func TestAPlanNamesTheClusterOfItsBaton(t *testing.T) {
	t.Parallel()
	socket := serve(t, namedNode{&fakeNode{st: sample()}})
	for _, line := range []string{"handback", "drain 1 --dry-run"} {
		if r := asking(t, "--socket", socket)(line); !strings.HasPrefix(r.errs, "Cluster: shop (id abc, Baton at "+socket+")\n") {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestAClientFileCanHaveTheAddress(t *testing.T) {
	t.Parallel()
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "client.properties")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	with, without := file("bootstrap.servers="+serveScript(t, healthyScript(), "").listeners[1].Addr().String()), file("")
	folder := withClusters(t, "prod: {command-config: "+with+"}", "none: {command-config: "+without+"}")
	run := func(line string) result {
		return command(t, func(a *app) { withConnections(a); a.environ = append(a.environ, folder) }, strings.Fields(line)...)
	}
	run("topics --command-config "+with).want(t, 0, "pair")
	run("topics --cluster prod").want(t, 0, "pair")
	run("topics --cluster none").want(t, 2, "or bootstrap.servers in its command-config")
	run("topics --command-config "+without).want(t, 2, "or bootstrap.servers in its file")
	run("topics --command-config "+file("bootstrap.servers=b1")).want(t, 2, "bootstrap.servers: expected HOST:PORT")
	run("topics --socket "+without+" --command-config "+with).want(t, 2, "--command-config needs")
}
