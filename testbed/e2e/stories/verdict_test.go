package stories

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// TestVerdictAgrees causes 30 random failures of brokers and ZooKeeper servers, several at a time. An operator does nothing but the first step, again and
// again. Before each step, the page, status, the metrics and kafka-topics have the same numbers. After it, what it promised has happened.
func TestVerdictAgrees(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // it takes about ten minutes
	s := begin(t, kafka.Options{ZooKeepers: 3, DataBytes: 1, Overrides: map[string]string{"auto.leader.rebalance.enable": "false"}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	s.ctx = ctx
	for topic, x := range verdictTopics {
		s.must(s.cluster.CreateTopic(ctx, topic, 6, x.replicas, "min.insync.replicas", strconv.Itoa(x.minISR)))
		s.write(3, topic)
	}
	sets := map[string]string{"zookeeper.session.timeout.ms": id(int(ensembleSession.Milliseconds())), "log.comparison.wait.ms": "10000"} // the operator starts one broker at a time
	batons := []*batonproc.Baton{s.baton(batonproc.Options{Sets: sets})}
	s.leads(batons[0])
	batons = append(batons, s.baton(batonproc.Options{ID: secondID, Sets: sets}))
	o := operator{s, batons}
	random := rand.New(rand.NewPCG(29, 1))
	for failures := 0; failures < 30; {
		brokers, servers := random.Perm(3)[:random.IntN(3)], random.Perm(3)[:[]int{0, 0, 1, 1, 2}[random.IntN(5)]]
		for _, i := range brokers {
			b := s.cluster.Broker(i + 1)
			if random.IntN(3) == 0 {
				s.must(b.Terminate(ctx))
			} else {
				s.must(b.Kill())
			}
			s.must(b.WaitGone(ctx))
		}
		for _, i := range servers {
			s.must(s.cluster.ZooKeeper.Servers[i].Kill())
		}
		failures += len(brokers) + len(servers)
		t.Logf("%d failures so far", failures)
		o.repair(len(brokers), len(servers))
	}
}

var verdictTopics = map[string]struct{ replicas, minISR int }{"orders": {3, 2}, "strict": {3, 3}, "ledger": {2, 1}, "single": {1, 1}}

type operator struct {
	*story
	batons []*batonproc.Baton
}

// repair follows the first steps until all is well. So many brokers and ZooKeeper servers are offline.
func (o operator) repair(brokers, servers int) {
	promised := func(verdict.Counts) bool { return true }
	for {
		want := ""
		switch {
		case servers > 1:
			want = "zookeeper-offline"
		case brokers > 0:
			want = "brokers-offline"
		case servers > 0:
			want = "zookeeper-server"
		}
		var r verdict.Report
		ctx, cancel := context.WithTimeout(o.ctx, 3*time.Minute)
		o.must(kafka.Eventually(ctx, "the verdict "+want, func(ctx context.Context) (bool, error) {
			var err error
			if r, err = o.page(ctx); err != nil || !settledOn(&r, want, brokers, servers) || !promised(r.Counts) {
				return false, fmt.Errorf("%+v, %w", r.Causes, err)
			}
			if servers <= 1 {
				err = o.agree(ctx, r)
			}
			return err == nil, err
		}))
		cancel()
		o.Logf("%s. %s %s %+v", r.Headline, r.Summary, r.Advice, r.Counts)
		var broker int
		if want == "" {
			return
		} else if n, _ := fmt.Sscanf(r.Advice, "Start broker %d", &broker); n == 1 {
			o.back(broker)
			brokers--
			before, gain := r.Counts, r.Causes[0].Start[0]
			promised = func(c verdict.Counts) bool {
				return c.Offline == before.Offline-gain.Leaders && c.UnderMinISR <= before.UnderMinISR-gain.Writes
			}
			continue
		}
		all := o.cluster.ZooKeeper.Servers
		o.must(all[slices.IndexFunc(all, func(z *kafka.ZooKeeperServer) bool { return strings.Contains(r.Advice, z.Addr()) })].Start())
		servers--
	}
}

// settledOn reports whether a report begins with a kind of cause, and has found everything that is offline.
func settledOn(r *verdict.Report, kind string, brokers, servers int) bool {
	if len(r.Causes) == 0 {
		return kind == "" && r.Severity == verdict.OK
	}
	if kind == "" {
		return false
	}
	for _, z := range r.Control.ZooKeeper {
		if z.Offline {
			servers--
		}
	}
	return r.Causes[0].Kind == kind && servers == 0 && (kind == "zookeeper-offline" || r.Counts.Brokers == 3-brokers && r.Kinds["catching-up"] == "")
}

func (o operator) page(ctx context.Context) (r verdict.Report, err error) {
	_, body, err := o.batons[1].Get(ctx, "/api/v1/problems?limit=0")
	err = errors.Join(err, json.Unmarshal([]byte(body), &r))
	return r, err
}

var describedPartition = regexp.MustCompile(`Topic: (\S+)\s+Partition: \d+\s+Leader: (\S+)\s+Replicas: (\S+)\s+Isr: ?([\d,]*)`)

// agree compares a report with the other sources.
func (o operator) agree(ctx context.Context, r verdict.Report) error {
	var online []string
	for _, b := range o.cluster.Brokers {
		if b.Running() {
			online = append(online, b.Addr())
		}
	}
	want := verdict.Counts{Topics: len(verdictTopics), Brokers: len(online), KnownBrokers: 3}
	leaders, replicas := map[string]int{}, map[string]int{}
	for _, m := range describedPartition.FindAllStringSubmatch(o.tool(o.cluster.Via(online...).Topics, 0, "--describe"), -1) {
		all, inSync, offline := strings.Split(m[3], ","), len(strings.Split(m[4], ",")), m[2] == "none" || m[2] == "-1"
		under := inSync < verdictTopics[m[1]].minISR
		for n, is := range map[*int]bool{&want.Partitions: true, &want.Offline: offline, &want.UnderMinISR: under, &want.RejectWrites: under && !offline,
			&want.UnderReplicated: inSync < len(all), &want.NotPreferred: m[2] != all[0]} {
			if is {
				*n++
			}
		}
		leaders[m[2]]++
		for _, b := range all {
			replicas[b]++
		}
	}
	if r.Counts != want || slices.ContainsFunc(r.Brokers, func(b verdict.Load) bool {
		return b.Leaders != leaders[strconv.Itoa(int(b.ID))] || b.Replicas != replicas[strconv.Itoa(int(b.ID))]
	}) {
		return fmt.Errorf("the page has %+v %+v, kafka-topics %+v %v %v", r.Counts, r.Brokers, want, leaders, replicas)
	}
	active := o.batons[r.Controller.ID-batonproc.FirstID]
	var st admin.Status
	o.must(json.Unmarshal([]byte(o.cliOut(active, "status", "-o", "json")), &st))
	if st.Counts == nil || *st.Counts != *admin.CountsOf(&r) || st.Verdict == nil || st.Verdict.Summary != r.Summary || st.Verdict.Advice != r.Advice {
		return fmt.Errorf("the page has %+v, status %+v %+v", r, st.Counts, st.Verdict)
	}
	_, metrics, err := active.Get(ctx, "/metrics")
	for name, n := range map[string]int{"globaltopiccount": want.Topics, "globalpartitioncount": want.Partitions, "offlinepartitionscount": want.Offline, "activebrokercount": want.Brokers,
		"preferredreplicaimbalancecount": want.NotPreferred, "baton_under_replicated_partitions": want.UnderReplicated, "baton_under_min_isr_partitions": want.UnderMinISR} {
		if !strings.Contains(metrics, fmt.Sprintf("%s %d\n", name, n)) {
			err = errors.Join(err, fmt.Errorf("the metric %s is not %d", name, n))
		}
	}
	return err
}
