package sim

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/whatif"
	"baton/config"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

const deleteKey = "delete.topic.enable"

var allowsUnclean = map[string]string{config.UncleanKey: "true"}

var settingsSteps = []firstStep{
	{kind: "settings", run: func(c advised) {
		p, _ := c.settled()
		f := &following{topics: &topics{cluster: c.cluster}}
		f.roll(deleteKey, "false", 3)
		time.Sleep(8 * time.Minute)
		c.awaitCause(p, false, 0) // this may still be a rolling restart
		time.Sleep(2 * time.Minute)
		if cause := c.says(p, "Give all brokers the same "+deleteKey); !strings.Contains(cause.Details[0], "false on broker 3") {
			c.t.Errorf("the cause does not name the broker: %q", cause.Details)
		}
		f.roll(deleteKey, "false", 1, 2)
		time.Sleep(11 * time.Minute)
		c.awaitCause(p, false, 0)
	}},
}

// These files are what `config init` of 1.0.0 wrote for brokers that have changed since.
func TestCopiesInBatonsFileDoNotCount(t *testing.T) {
	copies := []string{config.UncleanKey + "=true", deleteKey + "=true", config.MinISRKey + "=1", "num.partitions=1"}
	whileFollowing(t, map[string]string{deleteKey: "false", config.MinISRKey: "2", "num.partitions": "3"}, copies, func(f *following) {
		if f.electsUncleanly() || f.deletes() {
			f.t.Error("Baton does what the brokers forbid")
		}
		f.advised().refusesStop(f.baton, 2, config.MinISRKey)
		f.must(f.tryCreate("defaults"))
		if f.state("defaults", 2) == "" {
			f.t.Error("a new topic does not have the brokers' three partitions")
		}
	})
}

func TestBatonsFileSwitchesOff(t *testing.T) {
	whileFollowing(t, allowsUnclean, []string{config.UncleanKey + "=false", deleteKey + "=false"}, func(f *following) {
		f.setDynamic("<default>", config.UncleanKey, "true")
		if f.electsUncleanly() || f.deletes() {
			f.t.Error("Baton does what its own file forbids")
		}
		if cause, _ := f.advised().find(f.baton); cause == nil || !strings.Contains(cause.Title, "Baton's file switches off") {
			f.t.Errorf("the verdict has %+v", cause)
		}
	})
}

// Baton runs with `--config server.properties`, and the operator edits that file for the broker.
func TestBatonSharesItsFileWithABroker(t *testing.T) {
	whileFollowing(t, map[string]string{deleteKey: "false"}, nil, func(f *following) {
		f.file = deleteKey + "=false\n"
		_, _, err := f.baton.Reload(f.t.Context(), operator)
		f.must(err)
		f.file = deleteKey + "=true\n"
		if f.roll(deleteKey, "true", 1, 2, 3, spare); !f.deletes() {
			f.t.Error("Baton still switches deletions off")
		}
	})
}

// setDynamic does what kafka-configs.sh does for a broker, or for all.
func (f *following) setDynamic(entity, key, value string) {
	f.writeConfig("brokers/"+entity, fmt.Sprintf(`%q:%q`, key, value))
	time.Sleep(2 * time.Second)
}

// writeConfig replaces the dynamic settings of an entity, and does not wait for the brokers.
func (f *following) writeConfig(entity, settings string) {
	f.put("/config/"+entity, `{"version":1,"config":{`+settings+`}}`)
	f.names++
	f.put(fmt.Sprintf("/config/changes/config_change_%010d", f.names), `{"version":2,"entity_path":"`+entity+`"}`)
}

// leaveOnlyOutdatedReplica lets broker 1 miss a record and return alone. The settings must not allow it to lead yet.
func (f *following) leaveOnlyOutdatedReplica(topic string) {
	f.t.Helper()
	f.advised().shutDown(1)
	f.produce(topic, 0, "acknowledged")
	f.advised().crash(spare)
	if f.advised().run(1); f.leads(1, topic, 3*time.Minute) {
		f.t.Fatal("broker 1 leads before the change")
	}
}

// A script moves a false from the cluster's default, or from a topic, to the brokers. Unclean elections are not allowed at any moment.
func TestNoUncleanElectionWhileFalseMovesToTheBrokers(t *testing.T) {
	const off = `"` + config.UncleanKey + `":"false"`
	for _, from := range []string{"default", "topic"} {
		t.Run(from, func(t *testing.T) {
			whileFollowing(t, allowsUnclean, nil, func(f *following) {
				topic, entity := f.newTopic(spare, 1), "brokers/<default>"
				if from == "topic" {
					entity = "topics/" + topic
				}
				f.writeConfig(entity, off)
				f.leaveOnlyOutdatedReplica(topic)
				setBrokers := func(settings string) {
					for _, id := range []int{1, 2, 3} {
						f.writeConfig(fmt.Sprint("brokers/", id), settings)
					}
				}
				setBrokers(off)
				if f.writeConfig(entity, ""); f.leads(1, topic, time.Minute) {
					f.t.Fatal("broker 1 leads, although all brokers forbid unclean elections")
				}
				f.writeConfig(entity, off)
				setBrokers("")
				time.Sleep(time.Minute)
				if f.writeConfig(entity, ""); !f.leads(1, topic, 2*time.Second) {
					f.t.Error("broker 1 does not lead, although nothing forbids it")
				}
			})
		})
	}
}

// The same script runs, and the active Baton dies right after it. Its successor has never read the false.
func TestNoUncleanElectionIfAFailoverFollowsTheRemovalOfFalse(t *testing.T) {
	const off = `"` + config.UncleanKey + `":"false"`
	for _, from := range []string{"default", "topic"} {
		t.Run(from, func(t *testing.T) {
			whileFollowing(t, allowsUnclean, nil, func(f *following) {
				topic, entity := f.newTopic(spare, 1), "brokers/<default>"
				if from == "topic" {
					entity = "topics/" + topic
				}
				f.writeConfig(entity, off)
				f.leaveOnlyOutdatedReplica(topic)
				f.writeConfig("brokers/2", off)
				f.writeConfig(entity, "")
				if f.failOver(); f.leads(1, topic, time.Minute) {
					f.t.Fatal("broker 1 leads, although broker 2 forbids unclean elections")
				}
				if f.writeConfig("brokers/2", ""); !f.leads(1, topic, 2*time.Second) {
					f.t.Error("broker 1 does not lead, although nothing forbids it")
				}
			})
		})
	}
}

// The script runs while the Batons cannot reach ZooKeeper. In the longer case, their sessions end.
func TestNoUncleanElectionIfFalseMovesDuringADisconnect(t *testing.T) {
	const off = `"` + config.UncleanKey + `":"false"`
	for _, from := range []string{"default", "topic"} {
		for _, cut := range []time.Duration{12 * time.Second, 40 * time.Second} {
			t.Run(fmt.Sprint(from, " ", cut), func(t *testing.T) {
				whileFollowing(t, allowsUnclean, nil, func(f *following) {
					topic, entity := f.newTopic(spare, 1), "brokers/<default>"
					if from == "topic" {
						entity = "topics/" + topic
					}
					f.writeConfig(entity, off)
					f.leaveOnlyOutdatedReplica(topic)
					f.net.Cut(f.baton.host, zooKeeper)
					f.net.Cut(f.standby.host, zooKeeper)
					f.writeConfig("brokers/2", off)
					f.writeConfig(entity, "")
					time.Sleep(cut)
					f.net.Heal(f.baton.host, zooKeeper)
					if f.net.Heal(f.standby.host, zooKeeper); f.leads(1, topic, time.Minute) {
						f.t.Fatal("broker 1 leads, although broker 2 forbids unclean elections")
					}
					if f.writeConfig("brokers/2", ""); !f.leads(1, topic, 2*time.Second) {
						f.t.Error("broker 1 does not lead, although nothing forbids it")
					}
				})
			})
		}
	}
}

// A broker can take long to reach the notification of a change. ZooKeeper's value counts meanwhile, until that broker is offline.
func TestNoUncleanElectionBeforeABrokerHasAppliedItsFalse(t *testing.T) {
	const off = `"` + config.UncleanKey + `":"false"`
	whileFollowing(t, allowsUnclean, nil, func(f *following) {
		topic := f.newTopic(spare, 1)
		f.writeConfig("brokers/<default>", off)
		f.leaveOnlyOutdatedReplica(topic)
		f.put("/config/brokers/2", `{"version":1,"config":{`+off+`}}`)
		if f.must(f.zk.Delete("/config/brokers/<default>", -1)); f.leads(1, topic, time.Minute) {
			f.t.Fatal("broker 1 leads, although broker 2 forbids unclean elections")
		}
		if f.failOver(); f.leads(1, topic, time.Minute) {
			f.t.Fatal("broker 1 leads after a failover")
		}
		if f.advised().shutDown(2); !f.leads(1, topic, 2*time.Second) {
			f.t.Error("broker 1 does not lead, although no registered broker forbids it")
		}
	})
}

// The brokers' files forbid unclean elections. A script removes the brokers' own true, and then the topic's false.
func TestNoUncleanElectionWhileTheBrokersLoseTheirTrue(t *testing.T) {
	const on, off = `"` + config.UncleanKey + `":"true"`, `"` + config.UncleanKey + `":"false"`
	whileFollowing(t, nil, nil, func(f *following) {
		topic := f.newTopic(spare, 1)
		setBrokers := func(settings string) {
			for _, id := range []int{1, 2, 3} {
				f.writeConfig(fmt.Sprint("brokers/", id), settings)
			}
		}
		f.writeConfig("topics/"+topic, off)
		setBrokers(on)
		f.leaveOnlyOutdatedReplica(topic)
		setBrokers("")
		if f.writeConfig("topics/"+topic, ""); f.leads(1, topic, time.Minute) {
			f.t.Fatal("broker 1 leads, although all brokers forbid unclean elections")
		}
		if setBrokers(on); !f.leads(1, topic, 2*time.Second) {
			f.t.Error("broker 1 does not lead, although all brokers allow it")
		}
	})
}

// A broker that has stalled reaches the notification of its change some seconds late.
func TestSettingOfABrokerThatAppliesItLate(t *testing.T) {
	whileFollowing(t, allowsUnclean, nil, func(f *following) {
		topic := f.newTopic(spare, 1)
		f.writeConfig("brokers/2", `"`+config.UncleanKey+`":"false"`)
		f.leaveOnlyOutdatedReplica(topic)
		f.put("/config/brokers/2", `{"version":1,"config":{}}`)
		time.Sleep(6 * time.Second)
		if f.writeConfig("brokers/2", ""); !f.leads(1, topic, 3*time.Second) {
			f.t.Error("broker 1 does not lead, although nothing forbids it")
		}
	})
}

// All files allow unclean elections. Broker 2 never learns that its own true is gone, and without it would allow them, too.
func TestRemovalOfANeedlessTrueForbidsNothing(t *testing.T) {
	whileFollowing(t, allowsUnclean, nil, func(f *following) {
		f.setDynamic("2", config.UncleanKey, "true")
		time.Sleep(time.Minute)
		if f.must(f.zk.Delete("/config/brokers/2", -1)); !f.electsUncleanly() {
			f.t.Error("Baton has not elected uncleanly, although nothing forbids it")
		}
	})
}

// A script gives a broker a false of its own, and then repairs the cluster's defaults. Their false could not be parsed any more.
func TestNoUncleanElectionWhileTheDefaultsAreRepaired(t *testing.T) {
	const off = `"` + config.UncleanKey + `":"false"`
	whileFollowing(t, allowsUnclean, nil, func(f *following) {
		topic := f.newTopic(spare, 1)
		f.writeConfig("brokers/<default>", off)
		f.advised().shutDown(1)
		f.produce(topic, 0, "acknowledged")
		f.advised().crash(spare)
		f.advised().run(1)
		if f.writeConfig("brokers/<default>", off+","); f.leads(1, topic, 3*time.Minute) {
			f.t.Fatal("broker 1 leads before the repair")
		}
		f.writeConfig("brokers/2", off)
		if f.writeConfig("brokers/<default>", ""); f.leads(1, topic, time.Minute) {
			f.t.Fatal("broker 1 leads, although broker 2 forbids unclean elections")
		}
		if f.writeConfig("brokers/2", ""); !f.leads(1, topic, 2*time.Second) {
			f.t.Error("broker 1 does not lead, although nothing forbids it")
		}
	})
}

// A script gives the brokers a false of their own, and then sets the cluster's default to true.
func TestNoUncleanElectionWhileTheDefaultBecomesTrue(t *testing.T) {
	const on, off = `"` + config.UncleanKey + `":"true"`, `"` + config.UncleanKey + `":"false"`
	for name, before := range map[string]string{"from false": off, "from the files": ""} {
		t.Run(name, func(t *testing.T) {
			whileFollowing(t, nil, nil, func(f *following) {
				topic := f.newTopic(spare, 1)
				f.writeConfig("brokers/<default>", before)
				f.leaveOnlyOutdatedReplica(topic)
				change := func(brokers string) {
					for _, id := range []int{1, 2, 3} {
						f.writeConfig(fmt.Sprint("brokers/", id), brokers)
					}
					f.writeConfig("brokers/<default>", on)
				}
				if change(off); f.leads(1, topic, time.Minute) {
					f.t.Fatal("broker 1 leads, although all brokers forbid unclean elections")
				}
				if change(""); !f.leads(1, topic, 2*time.Second) {
					f.t.Error("broker 1 does not lead, although nothing forbids it")
				}
			})
		})
	}
}

// A script moves a false from one broker to another. They report their settings in any order, so it does so several times.
func TestNoUncleanElectionWhileFalseMovesBetweenBrokers(t *testing.T) {
	const off = `"` + config.UncleanKey + `":"false"`
	whileFollowing(t, allowsUnclean, nil, func(f *following) {
		topic, from, to := f.newTopic(spare, 1), "brokers/2", "brokers/3"
		f.writeConfig(from, off)
		f.leaveOnlyOutdatedReplica(topic)
		for range 12 {
			f.writeConfig(to, off)
			if f.writeConfig(from, ""); f.leads(1, topic, 15*time.Second) {
				f.t.Fatalf("broker 1 leads, although %s forbids unclean elections", to)
			}
			from, to = to, from
		}
		if f.writeConfig(from, ""); !f.leads(1, topic, 2*time.Second) {
			f.t.Error("broker 1 does not lead, although nothing forbids it")
		}
	})
}

func TestDynamicSettingsOfOneBroker(t *testing.T) {
	whileFollowing(t, nil, nil, func(f *following) {
		f.setDynamic("<default>", config.UncleanKey, "true")
		if !f.electsUncleanly() {
			f.t.Error("the cluster's dynamic default does not count")
		}
		if got := f.shown(f.baton, config.UncleanKey); got != "true from brokers" {
			f.t.Errorf("operators are shown %s", got)
		}
		f.setDynamic("3", config.UncleanKey, "false")
		if f.electsUncleanly() {
			f.t.Error("Baton has elected uncleanly, although broker 3 forbids it")
		}
		if f.setDynamic("2", config.MinISRKey, "2"); f.allowsStop() {
			f.t.Error("can-stop ignores the dynamic min.insync.replicas of broker 2")
		}
	})
}

// During a rolling restart, the only broker that forbids unclean elections is also the only in-sync replica.
func TestPredictionDropsTheSettingsOfAFailedBroker(t *testing.T) {
	whileFollowing(t, allowsUnclean, nil, func(f *following) {
		f.roll(config.UncleanKey, "false", 3)
		topic := f.newTopic(3, 1)
		f.net.Cut(brokerHost(1), brokerHost(3))
		f.produce(topic, 0, "only on broker 3")
		f.awaitState(`"isr":[3]`, topic)
		d, err := f.baton.Snapshot(f.t.Context(), nil)
		f.must(err)
		predicted, err := whatif.Fail(d, []int32{3}, whatif.Options{})
		if f.must(err); len(predicted.Changes) != 1 || !slices.Contains(predicted.Changes[0].Effects, whatif.Loss) {
			f.t.Errorf("the prediction is %+v", predicted.Changes)
		}
		if f.advised().crash(3); !f.leads(1, topic, time.Minute) {
			f.t.Error("an offline broker forbids the election")
		}
	})
}

// The whole cluster restarts, and the first broker that returns was not in sync. It has the new file.
func TestNoUncleanElectionByTheLastSettings(t *testing.T) {
	whileFollowing(t, allowsUnclean, nil, func(f *following) {
		topic := f.newTopic(2, 1)
		f.advised().shutDown(1)
		f.produce(topic, 0, "acknowledged")
		f.advised().crash(2, 3, spare)
		f.edit(config.UncleanKey, "false", 1)
		if f.advised().run(1); f.leads(1, topic, 15*time.Minute) {
			f.t.Fatal("broker 1 leads, although it forbids unclean elections")
		}
		f.advised().run(2)
		f.expect(topic, 0, "acknowledged")
	})
}

// silence keeps some brokers from answering any Baton, although they stay registered.
func (f *following) silence(ids ...int32) (end func()) {
	each := func(do func(a, b string)) {
		for _, id := range ids {
			for n := range f.nodes + 1 {
				do(brokerHost(int(id)), fmt.Sprint("10.0.1.", n+1))
			}
		}
	}
	each(f.net.Cut)
	return func() { each(f.net.Heal) }
}

func TestWorkWaitsForTheBrokersSettings(t *testing.T) {
	for value, stays := range map[string]bool{"true": false, "false": true} {
		whileFollowing(t, map[string]string{deleteKey: value, "num.partitions": "3"}, nil, func(f *following) {
			marked, led := f.newTopic(2, 3), f.newTopic(1, 2)
			f.must(errors.Join(f.standby.stop(), f.baton.stop()))
			f.put("/admin/delete_topics/"+marked, "")
			end := f.silence(1, 2, 3, spare)
			f.baton = f.start()
			f.await("the role", func() bool { return f.role(f.baton) == "active" })
			if f.crash(1); !f.leads(2, led, 6*time.Second) {
				f.t.Error("an election from the ISR has waited")
			}
			time.AfterFunc(15*time.Second, end)
			req := createRequest("defaults", nil)
			req.Version = 4
			f.await("an answer", func() bool { _, err := f.try(":9092", req); return err == nil }) // clients try again after a disconnection
			if f.awaitState(`"leader"`, "defaults"); f.state("defaults", 2) == "" {
				f.t.Error("the new topic does not have the brokers' three partitions")
			}
			f.await("the end of the deletion", func() bool { has, _, _ := f.zk.Exists("/admin/delete_topics/" + marked); return !has })
			if f.exists(marked) != stays {
				f.t.Errorf("with %s=%s, the topic exists: %t", deleteKey, value, !stays)
			}
		})
	}
}

func TestOneSilentBrokerDelaysADeletionForSeconds(t *testing.T) {
	whileFollowing(t, nil, nil, func(f *following) {
		topic := f.newTopic(1, 2)
		f.advised().crash(3)
		f.silence(3)
		f.advised().run(3)
		time.Sleep(time.Second)
		f.put("/admin/delete_topics/"+topic, "")
		if f.within(5*time.Second, func() bool { return !f.exists(topic) }) {
			f.t.Error("the deletion has not waited for the settings of broker 3")
		}
		if !f.within(10*time.Second, func() bool { return !f.exists(topic) }) {
			f.t.Error("the deletion still waits")
		}
	})
}

func TestPolicyIsABarrier(t *testing.T) {
	for key, name := range map[string]string{config.PolicyKey: "org.example.Policy", config.PlacementKey: config.PlacementKey} {
		whileFollowing(t, nil, nil, func(f *following) {
			if f.roll(key, "org.example.Policy", 3); f.within(time.Minute, f.batonOwnsController) {
				f.t.Fatalf("a Baton has the role in spite of %s", key)
			}
			err := f.baton.Takeover(f.t.Context(), operator, func(string) {})
			if want := config.IgnoredPoliciesKey + "=" + name; err == nil || !strings.Contains(err.Error(), want) {
				f.t.Fatalf("takeover should name %s: %v", want, err)
			}
			f.baton.settings = []string{config.IgnoredPoliciesKey + "=" + name}
			_, _, err = f.baton.Reload(f.t.Context(), operator)
			f.must(err)
			f.awaitRole("the role", f.batonOwnsController)
			time.Sleep(5 * time.Second)
			f.newTopic(1, 2)
		})
	}
}

func TestBarrierLetsTheComparisonOfLogsEnd(t *testing.T) {
	whileFollowing(t, nil, nil, func(f *following) {
		topic := f.newTopic(1, 2)
		f.produce(topic, 0, "acknowledged")
		f.advised().crash(1, 2, 3, spare)
		f.edit(config.PolicyKey, "org.example.Policy", 1, 2)
		f.advised().run(2)
		if time.Sleep(20 * time.Second); f.role(f.baton) != "active" || !strings.Contains(f.state(topic, 0), `"leader":-1`) {
			f.t.Fatalf("the Baton is %s, and the state is %s", f.role(f.baton), f.state(topic, 0))
		}
		req := createRequest("unchecked", [][]int32{{2}})
		if code := f.ask(req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; code != kerr.NotController.Code {
			f.t.Errorf("a new topic gets %v", kerr.ErrorForCode(code))
		}
		f.advised().run(1)
		f.await("the end of the role", func() bool { return !f.batonOwnsController() })
		if strings.Contains(f.state(topic, 0), `"leader":-1`) {
			f.t.Error("the role has ended before the election")
		}
	})
}

// The settings of brokers and Batons that have an authorizer, but no ACLs yet.
var (
	brokersWithoutACLs = map[string]string{"authorizer.class.name": aclAuthorizer, config.AllowEveryoneKey: "true"}
	batonsWithoutACLs  = []string{"authorizer.class.name=" + aclAuthorizer, config.AllowEveryoneKey + "=true",
		"controller.broker.principals=" + config.Anonymous}
)

func hidesSettings(a simbroker.Access) bool {
	return a.Operation != kmsg.ACLOperationDescribeConfigs || a.Name != ""
}

func TestHiddenSettings(t *testing.T) {
	whileFollowing(t, brokersWithoutACLs, batonsWithoutACLs, func(f *following) {
		c := f.advised()
		f.authorize(hidesSettings, brokersWithoutACLs, 1, 2, 3, spare)
		if c.says(f.baton, "Allow Baton DescribeConfigs"); f.role(f.baton) != "active" || !f.deletes() {
			f.t.Error("a denial has ended the role, or stops its work")
		}
		if f.must(f.baton.stop()); f.within(time.Minute, f.batonOwnsController) {
			f.t.Fatal("the standby has claimed the role without the settings")
		}
		f.must(f.standby.stop())

		c.crash(1, 2, 3, spare)
		f.baton = f.start(batonsWithoutACLs...)
		f.awaitRole("the role, while no broker is registered", f.batonOwnsController)
		c.run(1, 2, 3, spare)
		f.await("the end of a term without the settings", func() bool { return !f.batonOwnsController() })
		f.must(f.baton.stop())

		file := f.t.TempDir() + "/server.properties"
		f.must(os.WriteFile(file, []byte(deleteKey+"=false\n"), 0o600))
		f.file = "broker.config=" + file + "\n"
		f.baton = f.start(batonsWithoutACLs...)
		f.awaitRole("the role", f.batonOwnsController)
		if cause, _ := c.awaitCause(f.baton, true, time.Minute); !strings.Contains(cause.Title, "its files count") || f.deletes() {
			f.t.Errorf("the broker's file should count: %s", cause.Title)
		}
	})
}

func TestDenialRevivesNoOutdatedCopy(t *testing.T) {
	whileFollowing(t, brokersWithoutACLs, append([]string{config.UncleanKey + "=true"}, batonsWithoutACLs...), func(f *following) {
		if f.authorize(hidesSettings, brokersWithoutACLs, 1, 2, 3, spare); f.electsUncleanly() {
			f.t.Error("Baton has elected uncleanly, although each broker has shown it false")
		}
	})
}

// The broker's file leaves out inter.broker.protocol.version, so that is its release.
func TestHiddenProtocolIsAtMostTheRelease(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		f := &following{topics: &topics{cluster: c}}
		for id := range c.brokers {
			f.advised().rebuild(id, func(o *simbroker.Options) {
				o.Release, o.Allows, o.Configs = "2.4.1", hidesSettings, brokersWithoutACLs
			})
		}
		file := c.t.TempDir() + "/server.properties"
		f.must(os.WriteFile(file, nil, 0o600))
		f.file = "broker.config=" + file + "\n"
		f.baton = c.start(batonsWithoutACLs...)
		f.await("the role", c.active)
		f.ask(createRequest("t", [][]int32{{1, 2}}))
		if f.awaitState(`"leader"`, "t"); f.topicID() != "" {
			f.t.Errorf("brokers of Kafka 2.4 know no topic ids: %s", f.get(topicPath))
		}
	})
}

// One replica has acknowledged a record alone, and loses its disk after min.insync.replicas was raised. No Baton that runs then has seen
// the old value.
func TestRaisedMinimumProvesNoCopiesOfOlderRecords(t *testing.T) {
	tier.Need(t, tier.CI)
	whileFollowing(t, nil, nil, func(f *following) {
		topic := f.newTopic(1, 2)
		f.produce(topic, 0, "on both")
		f.advised().shutDown(2)
		f.produce(topic, 0, "only on broker 1")
		time.Sleep(30 * time.Second)
		f.advised().crash(1)
		f.edit(config.MinISRKey, "2", 2)
		f.advised().run(2)
		f.roll(config.MinISRKey, "2", 3, spare)
		f.failOver()
		f.failOver()
		o := f.brokerOptions(1, 4*time.Second)
		o.MinISR = 2
		if f.brokers[1] = testcluster.StartBroker(f.t, o); f.leads(2, topic, 15*time.Minute) {
			f.t.Error("a replica without the acknowledged record leads, and no operator has agreed")
		}
	})
}

func TestBrokersStopAllowingEveryone(t *testing.T) {
	const everyone = config.AllowEveryoneKey
	whileFollowing(t, brokersWithoutACLs, batonsWithoutACLs, func(f *following) {
		kept := f.newTopic(1, 2)
		onlyTheCluster := func(a simbroker.Access) bool { return a.Type == kmsg.ACLResourceTypeCluster }
		if f.authorize(onlyTheCluster, map[string]string{everyone: "false"}, 1, 2, spare); !f.deletes() {
			f.t.Error("Baton denies what broker 3 still allows")
		}
		f.authorize(onlyTheCluster, map[string]string{everyone: "false"}, 3)
		if code := f.tryDelete(kept); code != kerr.TopicAuthorizationFailed.Code || !f.exists(kept) {
			f.t.Errorf("a client that the brokers deny everything gets %v", kerr.ErrorForCode(code))
		}
	})
}

func TestNoClientOnAListenerThatNoBrokerHas(t *testing.T) {
	listeners := []string{"listeners=PLAINTEXT://:9092,OLD://:9093", "advertised.listeners=PLAINTEXT://10.0.1.1:9092,OLD://10.0.1.1:9093",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OLD:PLAINTEXT"}
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(c *cluster) {
		f := &following{topics: &topics{cluster: c, baton: c.start(listeners...)}}
		f.await("the role", c.active)
		if resp, err := f.try(":9093", oldDeletion("t")); err == nil || f.within(5*time.Second, func() bool { return !f.exists("t") }) {
			t.Errorf("the client is served: %+v", resp)
		}
		if code := f.tryDelete("t"); code != 0 {
			t.Errorf("on the brokers' listener: %v", kerr.ErrorForCode(code))
		}
	})
}
