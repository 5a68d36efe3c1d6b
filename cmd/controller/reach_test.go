package main

import (
	"errors"
	"net"
	"strings"
	"testing"

	"baton/admin"
	"baton/testbed/kit/testcluster"
)

func TestReachWithALogin(t *testing.T) {
	t.Parallel()
	newAddressSite(t, true, func(s *addressSite) {
		reach := func(addr, password string) result {
			return s.command("check --reach "+addr, "--bootstrap-server", s.seed(), "--command-config", s.clientFile(password))
		}
		addr := s.status().Members[0].Listeners
		s.eventually("a way to Baton", func() error { // it reads the users beside its claim
			if r := reach(addr, "sesame"); !strings.Contains(r.out, "1 ok") {
				return errors.New(r.out + r.errs)
			}
			return nil
		})
		reach(addr+","+s.seed(), "sesame").want(t, 3, "Baton 2000001 gives clients of listener INTERNAL", "a broker answers", "1 failure")
		reach(addr, "wrong").want(t, 1, `rejected user "alice"`)
	})
}

func TestReachUsage(t *testing.T) {
	for line, want := range map[string]string{
		"--reach 127.0.0.1:1":                                        "needs --bootstrap-server",
		"--reach 127.0.0.1:1 --zookeeper 127.0.0.1:1":                "needs --bootstrap-server",
		"--reach= --bootstrap-server 127.0.0.1:1":                    "expected HOST:PORT of each Baton",
		"--reach baton1 --bootstrap-server 127.0.0.1:1":              "expected HOST:PORT of each Baton",
		"--reach 127.0.0.1:1 --leave --bootstrap-server 127.0.0.1:1": "either --reach or --leave",
	} {
		command(t, nil, strings.Fields("check "+line)...).want(t, 2, want)
	}
}

func TestStatusAsksTheNodeOfTheController(t *testing.T) {
	t.Parallel()
	const warning = "This host cannot reach the controller, Baton 2000001 at 127.0.0.1:"
	s := healthyScript()
	s.controller = 2000001
	unlisted := scriptUnderBaton(t, s, `"socket":""`)
	asking(t, "--bootstrap-server", unlisted.listeners[1].Addr().String())("status --exit-code").want(t, 0, "All is well")
	unlisted.alone(t, 1)("status").without(t, warning).want(t, 0, "node 2000001, which does not publish this listener")

	var err error
	if s.baton, err = net.Listen("tcp", testcluster.AnyPort); err != nil {
		t.Fatal(err)
	}
	defer s.baton.Close()
	c := scriptUnderBaton(t, s, `"socket":""`)
	ask := asking(t, "--bootstrap-server", c.listeners[1].Addr().String())
	ask("status --exit-code").want(t, 0, "All is well")
	c.ended.Store(s.controller)
	ask("status --exit-code").want(t, 6, warning, "open its port to this host", "do not publish this listener")
	c.alone(t, 1)("status --exit-code").want(t, 6, warning)
	ask("can-stop 3").want(t, 0, "can be stopped")
	asking(t, "--zookeeper", c.zooKeeper)("status --exit-code").want(t, 0, "All is well")
}

func TestPlanNamesTheAddressesForClients(t *testing.T) {
	got := strings.Join(clientAddresses(admin.Status{Secured: true,
		Members: []admin.Member{{Listeners: "A://one:1,B://[::1]:2,UNUSED://one:3"}, {Listeners: "A://two:1"}, {ID: 9, Name: "old"}},
		Brokers: []admin.Broker{{Endpoints: []string{"B://kafka:2", "A://kafka:1", "UNPUBLISHED://kafka:3"}}}}), "\n")
	const want = `Baton 9 (old) is too old to tell its addresses. All clients have to reach its listeners, too.
All clients of listener A, also producers and consumers, will connect to one:1 or two:1.
  Test that first, on their hosts: baton check --reach one:1,two:1 --bootstrap-server kafka:1 --command-config FILE
All clients of listener B, also producers and consumers, will connect to [::1]:2.
  Test that first, on their hosts: baton check --reach '[::1]:2' --bootstrap-server kafka:2 --command-config FILE`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
