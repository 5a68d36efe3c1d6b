package stories

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/docs"
	"baton/testbed/e2e/kafka"
)

// An operator follows security.md: the brokers' own principal has only ClusterAction, `check` prints the missing permissions with their commands, and
// does not fail any more after them. The page shows the same commands.
func TestSecurityPage(t *testing.T) {
	s := begin(t, kafka.Options{Brokers: 1, ZooKeeperLogin: true, Overrides: map[string]string{
		"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found": "true"}})
	c, sh := s.cluster, s.shell()
	dir := sh.dir
	s.must(c.CreateTopic(s.ctx, "orders", 1, 1))
	sh.java("kafka-acls", "kafka.admin.AclCommand")
	ports, err := kafka.ReservePorts(t, 1)
	s.must(err)
	s.must(os.WriteFile(filepath.Join(dir, "baton.properties"), []byte("broker.config="+c.Broker(1).PropertiesPath()+"\nnode.id=2000001\nlisteners="+
		kafka.Internal+"://127.0.0.1:"+id(ports[0])+"\nadmin.listener=\nadmin.socket=\njournal.dir=\n"), 0o600))

	jaas := c.ControllerSettings()["java.security.auth.login.config"]
	page := strings.NewReplacer("/etc/kafka/jaas.conf", jaas, "/etc/baton", dir,
		"10.0.0.1:2181", c.ConnectString(), "10.0.0.5", "127.0.0.1").Replace(docs.Commands(docs.Text("security.md")))
	page = strings.Replace(page, "baton check\n", "baton check || true\n", 1) // permissions are missing at first
	// As soon as there are ACLs, ANONYMOUS has ClusterAction and nothing else. At the end, it loses ClusterAction.
	const acls = "kafka-acls --authorizer-properties zookeeper.connect="
	first := acls + c.ConnectString() + " --add --allow-principal User:ANONYMOUS --operation ClusterAction --cluster\n" +
		acls + c.ConnectString() + " --add --allow-principal User:alice --operation Read --topic '*'\n"
	last := acls + c.ConnectString() + " --remove --force --allow-principal User:ANONYMOUS --operation ClusterAction --cluster\nbaton check || true\n"
	out := sh.run(first+page+last, "NO_COLOR=1", "BATON_CONFIG="+filepath.Join(dir, "baton.properties"), "KAFKA_OPTS=-Djava.security.auth.login.config="+jaas)
	shown := 0
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "kafka-acls ") {
			shown++
			if !strings.Contains(out, strings.TrimSpace(line)+"\n") {
				t.Errorf("check does not print this command of the page: %s", line)
			}
		}
	}
	if shown == 0 {
		t.Error("the page has no commands")
	}
	contains(t, out, "logged in as user "+kafka.ZooKeeperUser)
	contains(t, out, "broker 1 does not allow User:ANONYMOUS at 127.0.0.1 ClusterAction on the cluster")
}
