package main

// These tests run whole Batons with nothing but the settings that the manual shows.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/config"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore/backupdir"
)

// userHost is a host on which one user runs Batons and commands.
type userHost struct {
	pageSite
	temp string
}

func newUserHost(t *testing.T) *userHost {
	return &userHost{pageSite: pageSite{T: t, dir: shortTempDir(t)}, temp: t.TempDir()}
}

func (h *userHost) environ() []string {
	return []string{"HOME=" + h.dir, "TMPDIR=" + h.temp, "BATON_INDEX=1", "BATON_POD=baton-1"}
}

func (h *userHost) baton(line string) result {
	h.Helper()
	return command(h.T, func(a *app) { withConnections(a); a.environ = h.environ() }, strings.Fields(line)...)
}

// await repeats a command until it prints all texts.
func (h *userHost) await(line string, texts ...string) (r result) {
	h.Helper()
	h.eventually(line, func() error {
		r = h.baton(line)
		for _, text := range texts {
			if !strings.Contains(r.out+r.errs, text) {
				return fmt.Errorf("%q is missing in\n%s%s", text, r.out, r.errs)
			}
		}
		return nil
	})
	return r
}

// file saves settings, with free ports in the place of fixed ones.
func (h *userHost) file(text string) string {
	path := filepath.Join(h.TempDir(), "baton.properties")
	text = regexp.MustCompile(`(?m)^#?(listeners=PLAINTEXT://).*$`).ReplaceAllString(text, "${1}127.0.0.1:0")
	h.must(os.WriteFile(path, []byte(text+"\nadmin.listener=127.0.0.1:0\n"), 0o600))
	return path
}

func (h *userHost) firstHour(c *lastingCluster) string {
	r := h.baton("config init --zookeeper " + c.address)
	r.want(h.T, 0)
	return h.file(r.out)
}

func (h *userHost) settings(file string) *config.Config {
	c, _, err := config.Load(file, nil, h.environ())
	h.must(err)
	return c
}

// run starts a Baton, and waits until it answers.
func (h *userHost) run(file string, flags ...string) (stop func()) {
	h.Helper()
	ctx, cancel := context.WithCancel(h.Context())
	a, ended := &app{out: io.Discard, errs: h.Output(), environ: h.environ()}, make(chan struct{})
	withConnections(a)
	go func() {
		defer close(ended)
		a.main(ctx, append([]string{"run", "--config", file, "--set", "log.level=error"}, flags...))
	}()
	stop = func() { cancel(); <-ended }
	h.Cleanup(stop)
	h.await("status --config "+file, "This instance:")
	return stop
}

// awaitBackup returns the newest backup of a Baton, once that has a number of topics.
func (h *userHost) awaitBackup(file string, topics int) (path string) {
	h.Helper()
	h.eventually("backup", func() error {
		all, err := backupdir.Candidates(h.settings(file).BackupDir)
		if len(all) == 0 || all[len(all)-1].Head.Mark.Topics != topics {
			return fmt.Errorf("%d backups, of which the last one has no %d topics: %w", len(all), topics, err)
		}
		path = all[len(all)-1].Path
		return nil
	})
	return path
}

// lastingCluster has two brokers, the topic orders, and a ZooKeeper that can restart with other files.
type lastingCluster struct {
	pageSite
	address string
	server  *simzk.Server
	conn    *zk.Conn
}

func newLastingCluster(t *testing.T) *lastingCluster {
	c := &lastingCluster{pageSite: pageSite{T: t, dir: t.TempDir()}, address: freeAddress(t)}
	c.restartWith(nil)
	t.Cleanup(c.stop)
	for id := int32(1); id <= 2; id++ {
		c.brokers = append(c.brokers, testcluster.StartBroker(t, testcluster.Options(id, c.address, time.Minute)))
	}
	c.topic("orders")
	return c
}

func (c *lastingCluster) stop() {
	if c.server != nil {
		c.conn.Close()
		c.must(c.server.Close())
	}
}

func (c *lastingCluster) restartWith(files []byte) {
	c.stop()
	path := filepath.Join(c.dir, "snapshot")
	if c.must(os.RemoveAll(path)); files != nil {
		c.must(os.WriteFile(path, files, 0o600))
	}
	l, err := net.Listen("tcp", c.address)
	c.must(err)
	c.server, err = simzk.New(simzk.Options{TickTime: time.Second, MaxSession: time.Minute, SnapshotFile: path})
	c.must(err)
	go c.server.Serve(l)
	c.conn, _, err = zk.Connect([]string{c.address}, time.Minute, zk.WithLogInfo(false))
	c.must(err)
}

func (c *lastingCluster) files() []byte {
	c.must(c.server.Snapshot())
	files, err := os.ReadFile(filepath.Join(c.dir, "snapshot"))
	c.must(err)
	return files
}

func (c *lastingCluster) topic(name string) {
	testcluster.Put(c.T, c.conn, "/config/topics/"+name, `{"version":1,"config":{}}`)
	testcluster.Put(c.T, c.conn, "/brokers/topics/"+name, `{"version":1,"partitions":{"0":[1,2]}}`)
}

func (c *lastingCluster) crashBrokers() {
	for _, b := range c.brokers {
		c.must(b.Crash(simbroker.CrashOptions{}))
	}
}

func (c *lastingCluster) content(path string) string {
	data, _, _ := c.conn.Get(path)
	return string(data)
}

func (c *lastingCluster) required(id int) string {
	return fmt.Sprintf("node.id=%d\nzookeeper.connect=%s\nlisteners=PLAINTEXT://", id, c.address)
}

const lostVerdict = "ZooKeeper has lost the cluster"

func TestEachWayToStartRemembersTheCluster(t *testing.T) {
	t.Parallel()
	packaging := func(h *userHost, name string) string {
		text, err := os.ReadFile(filepath.Join("packaging", name))
		h.must(err)
		return strings.NewReplacer("/run/baton", h.dir, "/var/lib/baton", h.dir, "/etc/kafka", h.dir).Replace(string(text))
	}
	for name, write := range map[string]func(*userHost, *lastingCluster) string{
		"the first hour":    (*userHost).firstHour,
		"the required keys": func(h *userHost, c *lastingCluster) string { return h.file(c.required(2000001)) },
		"the package": func(h *userHost, c *lastingCluster) string {
			h.must(os.WriteFile(filepath.Join(h.dir, "server.properties"), []byte("broker.id=1\nzookeeper.connect="+c.address), 0o600))
			return h.file(packaging(h, "baton.properties"))
		},
		"the manifest": func(h *userHost, c *lastingCluster) string {
			_, text, _ := strings.Cut(packaging(h, "kubernetes.yaml"), "baton.properties: |\n")
			text, _, _ = strings.Cut(text, "\n---")
			text = regexp.MustCompile(`(?m)^ +(advertised.listeners=.*)?`).ReplaceAllString(text, "")
			return h.file(strings.Replace(text, "zookeeper:2181", c.address, 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, c := newUserHost(t), newLastingCluster(t)
			file, older := write(h, c), c.files()
			stop := h.run(file)
			h.await("status --config "+file, "watching until `baton takeover`, version", ", ready")
			c.topic("later")
			backup := h.awaitBackup(file, 2)
			if stop(); strings.Contains(c.content("/controller"), "baton") {
				t.Error("Baton has taken the role without being asked")
			}
			c.crashBrokers()

			c.restartWith(nil)
			stop = h.run(file)
			h.await("status --config "+file, lostVerdict, "baton restore "+backup)
			h.baton("check --config "+file).want(t, 3, "has probably lost its data", backup)
			stop()

			c.restartWith(older)
			h.run(file)
			h.await("history --details --config "+file, "ZooKeeper has returned with older data")
			h.expectPrivateFiles()
		})
	}
}

// expectPrivateFiles fails the test if TMPDIR has anything, or if other users can open a file of Baton.
func (h *userHost) expectPrivateFiles() {
	if left, err := os.ReadDir(h.temp); err != nil || len(left) > 0 {
		h.Errorf("TMPDIR has %v, %v", left, err)
	}
	h.must(filepath.WalkDir(h.dir, func(path string, d fs.DirEntry, _ error) error {
		if info, err := d.Info(); err == nil && info.Mode().Perm()&0o077 != 0 {
			h.Errorf("%s has the mode %v", path, info.Mode())
		}
		return nil
	}))
}

func TestTwoClustersOnOneHost(t *testing.T) {
	t.Parallel()
	h, production, test := newUserHost(t), newLastingCluster(t), newLastingCluster(t)
	production.topic("payments")
	ofProduction, ofTest := h.firstHour(production), h.firstHour(test)
	h.run(ofProduction)
	h.await("takeover --yes --config "+ofProduction, "is the active controller")
	h.await("explain payments-0", "leader 1")
	changes := []string{"takeover --yes", "drain 1 --yes", "handback --yes", "elect leader orders-0 --replica 2 --yes", "balance --yes"}
	for _, line := range append(changes, "history", "why orders-0", "can-stop 1", "job") {
		h.baton(line+" --config "+ofTest).want(t, 5, "no running Baton")
		h.baton(line+" --config "+ofTest+" --socket "+h.settings(ofProduction).AdminSocket).want(t, 3, "belongs to another cluster")
	}
	withBrokersOf := func(c *lastingCluster) func(*app) {
		return func(a *app) {
			withConnections(a)
			a.environ = append(h.environ(), "BATON_BOOTSTRAP_SERVER="+c.brokers[0].Addr("PLAINTEXT"))
		}
	}
	command(t, withBrokersOf(test), "drain", "1", "--yes").want(t, 3, "belongs to another cluster")
	command(t, withBrokersOf(production), "history").want(t, 0)
	// Another name for the same ZooKeeper is no other cluster.
	alias := strings.Replace(production.address, "127.0.0.1", "localhost", 1)
	h.baton("history --set zookeeper.connect="+alias).want(t, 0)

	h.run(ofTest)
	for _, line := range append(changes, "status", "history") {
		h.baton(line).want(t, 2, "several Batons", "(ZooKeeper "+production.address+")", "(ZooKeeper "+test.address+")")
	}
	h.await("takeover --yes --config "+ofTest, "is the active controller")
	h.await("drain 1 --yes --config "+ofTest, "Broker 1 is drained")
	if r := h.baton("history --details --config " + ofTest); r.code != 0 || strings.Contains(r.out, "payments") {
		t.Errorf("the history of the test cluster: %+v", r)
	}
	if production.content("/baton/drained") != "" || production.content("/baton/hold") != "" || test.content("/baton/drained") == "" {
		t.Error("the commands have reached the wrong cluster")
	}
	h.baton("explain orders-0 --config "+ofProduction).want(t, 0, "leader 1")
}

func TestAJournalKnowsItsCluster(t *testing.T) {
	t.Parallel()
	h, first, second := newUserHost(t), newLastingCluster(t), newLastingCluster(t)
	first.topic("payments")
	shared := "\njournal.dir=" + filepath.Join(h.dir, "journal")
	ofFirst, ofSecond := h.file(first.required(2000001)+shared), h.file(second.required(2000001)+shared)
	stop := h.run(ofFirst)
	h.await("takeover --yes --config "+ofFirst, "is the active controller")
	h.await("history --details --config "+ofFirst, "payments")
	stop()
	var id struct{ ID string }
	h.must(json.Unmarshal([]byte(first.content("/cluster/id")), &id))
	for _, c := range []struct{ flag, status string }{{"", "ZooKeeper has another cluster"}, {id.ID, ", ready"}} {
		stop = h.run(ofSecond, "--forget-cluster="+c.flag)
		h.await("status --config "+ofSecond, c.status)
		h.await("history --details --config "+ofSecond, "No entries")
		stop()
	}
	h.run(ofFirst)
	h.await("history --details --config "+ofFirst, "payments")
}

func TestTwoClustersShareTheirBackupDir(t *testing.T) {
	t.Parallel()
	h, first, second := newUserHost(t), newLastingCluster(t), newLastingCluster(t)
	second.topic("payments")
	shared := filepath.Join(h.dir, "backup")
	for i, c := range []*lastingCluster{first, second} {
		file := h.file(c.required(2000001) + "\njournal.dir=")
		stop := h.run(file)
		backup := h.awaitBackup(file, i+1)
		stop()
		h.must(firstError(os.MkdirAll(shared, 0o700), os.Rename(backup, filepath.Join(shared, filepath.Base(backup)))))
	}
	file := h.file(first.required(2000001) + "\nbackup.dir=" + shared)
	h.run(file)
	h.await("status --config "+file, ", ready")
}

func TestATakeoverIsForOneCluster(t *testing.T) {
	t.Parallel()
	h, first, second := newUserHost(t), newLastingCluster(t), newLastingCluster(t)
	var id struct{ ID string }
	h.must(json.Unmarshal([]byte(first.content("/cluster/id")), &id))
	file := h.file(first.required(2000001) + "\nzookeeper.session.timeout.ms=4000")
	h.run(file, "--forget-cluster="+id.ID)
	h.await("takeover --yes --config "+file, "is the active controller")
	first.crashBrokers()
	first.restartWith(second.files())
	h.await("status --config "+file, "ZooKeeper has another cluster")
	if strings.Contains(first.content("/controller"), "baton") {
		t.Error("Baton is the controller of a cluster that nobody has given to it")
	}
}

func TestALossIsNoticedByWhateverHasSurvived(t *testing.T) {
	t.Parallel()
	h, c := newUserHost(t), newLastingCluster(t)
	// The first Baton saves no backups, so only the second one has any.
	first, second := h.file(c.required(2000001)+"\nbackup.dir="), h.file(c.required(2000002))
	stopFirst, stopSecond := h.run(first), h.run(second)
	c.topic("later")
	backup := h.awaitBackup(second, 2)
	h.eventually("the memory of the other backup", func() error {
		if memory, err := os.ReadFile(filepath.Join(h.settings(first).JournalDir, "cluster")); !strings.Contains(string(memory), backup) {
			return fmt.Errorf("%s, %w", memory, err)
		}
		return nil
	})
	stopFirst()
	stopSecond()
	c.crashBrokers()
	c.restartWith(nil)

	h.must(os.RemoveAll(h.settings(second).JournalDir))
	stopSecond = h.run(second)
	h.await("status --config "+second, lostVerdict, "baton restore "+backup)
	stopSecond()

	third := h.file(c.required(2000003))
	h.run(third)
	if r := h.await("status --config "+third, "ZooKeeper has no topics and no brokers"); strings.Contains(r.out, "Start the brokers") {
		t.Errorf("the verdict of a Baton that remembers nothing:\n%s", r.out)
	}
	h.run(first)
	for _, file := range []string{first, third} {
		h.await("status --config "+file, lostVerdict, "Baton 2000002 on", backup, "baton restore "+filepath.Dir(backup)+" ")
	}
	h.baton("restore "+filepath.Dir(backup)+" --yes --config "+first).want(t, 0, "ZooKeeper is restored")
	h.await("status --config "+third, "Give the role to Baton before any broker starts")
}

func TestADryRunListsWhatABackupTakesBack(t *testing.T) {
	t.Parallel()
	h, c := newUserHost(t), newLastingCluster(t)
	file, older := h.firstHour(c), filepath.Join(t.TempDir(), "older.backup")
	stop := h.run(file)
	h.await("takeover --yes", "is the active controller")
	h.awaitBackup(file, 1) // a backup that is still running could get the changes below, and yet be dated before the older one
	testcluster.Put(t, c.conn, "/config/topics/orders", `{"version":1,"config":{"cleanup.policy":"compact"}}`)
	h.baton("backup "+older+" --config "+file).want(t, 0)
	dryRun := "restore " + older + " --dry-run --zookeeper " + c.address
	h.baton(dryRun).want(t, 0, "Compared with ZooKeeper, the backup takes back nothing")

	testcluster.Put(t, c.conn, "/config/topics/orders", `{"version":1,"config":{"retention.ms":"-1"}}`)
	testcluster.Put(t, c.conn, "/config/users/ann", `{"version":1,"config":{"SCRAM-SHA-512":"salt=sesame"}}`)
	c.topic("later")
	changes := []string{"topic orders: retention.ms goes back from -1 to the default", "user ann: SCRAM-SHA-512 is missing in the backup",
		"topic later is missing in the backup"}
	r := h.baton(dryRun)
	if r.want(t, 0, changes...); strings.Contains(r.out, "sesame") {
		t.Errorf("the plan shows a secret:\n%s", r.out)
	}
	backup := h.awaitBackup(file, 2)
	h.await("explain later-0", "leader 1")
	h.eventually("the brokers' metadata", func() error {
		for _, b := range c.brokers {
			if k, _ := b.Knowledge(); len(k.Logs) < 2 {
				return fmt.Errorf("a broker has %d logs", len(k.Logs))
			}
		}
		return nil
	})
	stop()
	c.restartWith(nil)
	h.await(dryRun, append(changes, "the topics that the brokers show and the later backup")...)
	spare, _ := zooKeeperWith(t)
	restore := "restore " + older + " --yes --accept-running-brokers --set backup.dir=" + filepath.Dir(backup) + " --zookeeper " + spare
	h.baton(restore).want(t, 3, changes[0], "--accept-data-loss")
	h.baton(restore+" --accept-data-loss").want(t, 0, "ZooKeeper is restored")
	h.must(os.RemoveAll(filepath.Dir(backup)))
	h.await(dryRun, changes[2], "Brokers cannot show settings", "topic orders: cleanup.policy=compact")
	testcluster.Put(t, c.conn, "/brokers/ids/3", `{"version":1,"host":"127.0.0.1","port":1}`)
	h.await(dryRun, changes[2], "brokers are registered in ZooKeeper")
}

func TestAFileForSecretsIsPrivate(t *testing.T) {
	t.Parallel()
	h, c := newUserHost(t), newLastingCluster(t)
	path := filepath.Join(h.dir, "baton.properties")
	f, err := os.Create(path)
	h.must(firstError(err, f.Chmod(0o664), os.Chmod(h.dir, 0o755)))
	defer f.Close()
	command(t, func(a *app) { withConnections(a); a.out = f }, "config", "init", "--zookeeper", c.address).want(t, 0)
	if info, err := f.Stat(); err != nil || info.Mode().Perm() != 0o600 || info.Size() == 0 {
		t.Errorf("the file of config init: %v, %v", info, err)
	}
	h.must(firstError(os.WriteFile(path, []byte(c.required(2000001)+"127.0.0.1:0\nssl.keystore.password=sesame\n"), 0), f.Chmod(0o644)))
	if h.settings(path).ExposedSecrets == "" {
		tier.Unable(t, "other users cannot enter %s", os.TempDir())
	}
	for line, code := range map[string]int{"run": 1, "config check": 1, "check": 3} {
		h.baton(line+" --config "+path).want(t, code, "every user of this host can read it", "chmod o-r")
	}
}
