package sim

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
	"baton/testbed/simbroker"
)

// following is a cluster with two Batons, whose brokers change their settings.
type following struct {
	*topics
	names    int
	settings []string // of the Batons
}

// spare is a broker that keeps its first settings, and that tests may crash.
const spare = 4

func merged(settings map[string]string, key, value string) map[string]string {
	all := map[string]string{key: value}
	maps.Copy(all, settings)
	return all
}

// whileFollowing runs a test with some settings in the files of all brokers, and of all Batons.
func whileFollowing(t *testing.T, ofBrokers map[string]string, ofBatons []string, test func(*following)) {
	t.Helper()
	quota := func(c *cluster) {
		c.put("/config/users/<default>", `{"version":1,"config":{"controller_mutation_rate":"1"}}`)
	}
	inCluster(t, quota, false, func(c *cluster) {
		f := &following{topics: &topics{cluster: c}, settings: ofBatons}
		c.startBroker(spare, false, nil)
		f.advised().crash(1, 2, 3, spare)
		for key, value := range ofBrokers {
			f.edit(key, value, 1, 2, 3, spare)
		}
		f.advised().run(1, 2, 3, spare)
		f.baton, f.standby = c.startWithStandby(ofBatons...)
		f.client = f.connect()
		defer f.client.Close()
		time.Sleep(10 * time.Second) // the first check of the leaders' balance has passed
		test(f)
	})
}

func (f *following) advised() advised { return advised{f.cluster, "settings"} }

func (f *following) edit(key, value string, ids ...int32) {
	for _, id := range ids {
		f.brokers[id].Edit(key, value)
	}
}

// roll restarts brokers one by one with another value.
func (f *following) roll(key, value string, ids ...int32) {
	f.edit(key, value, ids...)
	for _, id := range ids {
		f.advised().shutDown(id)
		f.advised().run(id)
		time.Sleep(15 * time.Second)
	}
}

// failOver kills the active Baton, and starts a new standby.
func (f *following) failOver() {
	f.t.Helper()
	f.kill(f.baton)
	_ = f.baton.stop()
	f.baton = f.standby
	f.await("the standby to take over", func() bool { return f.role(f.baton) == "active" })
	f.standby = f.start(append([]string{fmt.Sprint("node.id=", firstBaton+f.nodes), "controller.mode=standby"}, f.settings...)...)
	f.await("a new standby", func() bool { ready, _ := f.standby.Ready(); return ready })
	time.Sleep(10 * time.Second)
}

func (f *following) role(p *process) string {
	st, err := p.Status(f.t.Context())
	f.must(err)
	return st.Instance.Role
}

// shown returns the value that a Baton names for a setting, and its origin.
func (f *following) shown(p *process, key string) string {
	for _, s := range p.Settings().Settings {
		if s.Key == key {
			return s.Value + " from " + s.Origin
		}
	}
	return "nothing"
}

func (f *following) newName() string {
	f.names++
	return fmt.Sprint("topic", f.names)
}

func (f *following) newTopic(replicas ...int32) string {
	f.t.Helper()
	topic := f.newName()
	f.create(topic, replicas)
	f.awaitState(`"leader"`, topic)
	time.Sleep(time.Second)
	return topic
}

func (f *following) exists(topic string) bool { return f.get("/brokers/topics/"+topic) != "" }

func (f *following) leads(id int32, topic string, limit time.Duration) bool {
	return f.within(limit, func() bool { return strings.Contains(f.state(topic, 0), fmt.Sprintf(`"leader":%d,`, id)) })
}

// awaitInSync waits for a second in-sync replica.
func (f *following) awaitInSync(topic string) {
	f.t.Helper()
	f.await("two in-sync replicas", func() bool {
		_, isr, _ := strings.Cut(f.state(topic, 0), `"isr":[`)
		isr, _, _ = strings.Cut(isr, "]")
		return strings.Contains(isr, ",")
	})
}

// try sends a request to a port of the active Baton.
func (f *following) try(port string, req kmsg.Request) (kmsg.Response, error) {
	nc, err := f.net.Host(client).Dial(f.t.Context(), f.baton.host+port)
	f.must(err)
	return wire.AskOnce(f.t.Context(), nc, req)
}

func (f *following) ask(req kmsg.Request) kmsg.Response {
	f.t.Helper()
	resp, err := f.try(":9092", req)
	f.must(err)
	return resp
}

func (f *following) tryDelete(topic string) (code int16) {
	f.t.Helper()
	return f.ask(oldDeletion(topic)).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode
}

func oldDeletion(topic string) *kmsg.DeleteTopicsRequest {
	return &kmsg.DeleteTopicsRequest{Version: 3, TopicNames: []string{topic}, TimeoutMillis: answerWithin}
}

// authorize restarts brokers with an authorizer that decides like allows, and with more settings.
func (f *following) authorize(allows func(simbroker.Access) bool, settings map[string]string, ids ...int32) {
	for _, id := range ids {
		f.advised().rebuild(id, func(o *simbroker.Options) {
			o.Disk, o.Allows, o.Configs = f.brokers[id].Disk(), allows, merged(settings, "authorizer.class.name", aclAuthorizer)
		})
		time.Sleep(5 * time.Second)
	}
}
