package main

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/go-zookeeper/zk"

	"baton/internal/phrase"
)

// shape is a kind of cluster.
type shape struct {
	name string
	// grow returns the figures of the cluster for 1 or growth. Only one of partitions and brokers grows, because each broker has to be sent
	// each change.
	grow    func(size, times int) (partitions, perTopic, brokers int)
	offline int32 // of the brokers; the last ones
	journal bool  // it is filled before the rows run
}

var shapes = []shape{
	{name: "many-topics", grow: moreTopics(2, 6)},
	{name: "large-topics", grow: func(size, times int) (int, int, int) { return size * times, size * times / 5, 6 }}, // a znode has 1 MB
	{name: "many-brokers", grow: func(size, times int) (int, int, int) { return size * growth, 20, 20 * times }},
	{name: "sick", grow: moreTopics(20, 10), offline: 3},
	{name: "full-journal", grow: moreTopics(20, 6), journal: true},
}

func moreTopics(perTopic, brokers int) func(size, times int) (int, int, int) {
	return func(size, times int) (int, int, int) { return size * times, perTopic, brokers }
}

type cluster struct {
	shape
	size   int
	online int32 // the brokers from 1 on
	topics []topic
}

type topic struct {
	name       string
	id         [16]byte
	partitions []partition
}

type partition struct {
	replicas, isr []int32
	leader        int32
	bytes         int64
}

// cluster makes one in which a tenth of the leaders are not the preferred ones.
func (sh shape) cluster(small, times int, seed uint64) *cluster {
	random := rand.New(rand.NewPCG(seed, 0))
	size, perTopic, brokers := sh.grow(small, times)
	c := &cluster{shape: sh, size: size, online: int32(brokers) - sh.offline}
	for n := range size / perTopic {
		t := topic{name: fmt.Sprint("topic-", n, "x")} // a name that ends in a number could be taken for a partition
		binary.BigEndian.PutUint64(t.id[:], uint64(n+1))
		for range perTopic {
			t.partitions = append(t.partitions, c.newPartition(random, brokers))
		}
		c.topics = append(c.topics, t)
	}
	return c
}

func (c *cluster) newPartition(random *rand.Rand, brokers int) partition {
	p := partition{bytes: int64(random.ExpFloat64() * 1e7), leader: -1}
	for _, i := range random.Perm(brokers)[:3] {
		p.replicas = append(p.replicas, int32(i)+1)
	}
	switch p.isr = slices.DeleteFunc(slices.Clone(p.replicas), func(id int32) bool { return id > c.online }); {
	case len(p.isr) == 0:
		p.isr = p.replicas[:1]
	case random.IntN(10) == 0:
		p.leader = p.isr[len(p.isr)-1]
	default:
		p.leader = p.isr[0]
	}
	return p
}

// each calls f for all partitions.
func (c *cluster) each(f func(t *topic, number int32, p *partition)) {
	for i := range c.topics {
		for n := range c.topics[i].partitions {
			f(&c.topics[i], int32(n), &c.topics[i].partitions[n])
		}
	}
}

const clusterID = "Y29zdHMtb2YtZWFjaC1yb3c"

// creations collects znodes for few multis.
type creations []any

func (all *creations) add(path, data string) {
	*all = append(*all, &zk.CreateRequest{Path: path, Data: []byte(data), Acl: zk.WorldACL(zk.PermAll)})
}

func (all *creations) write(conn *zk.Conn) error {
	for ops := range slices.Chunk(*all, 500) {
		if _, err := conn.Multi(ops...); err != nil {
			return err
		}
	}
	return nil
}

func createRoot(conn *zk.Conn) error {
	var all creations
	for _, path := range []string{"/brokers", "/brokers/ids", "/brokers/topics", "/config", "/config/topics", "/cluster"} {
		all.add(path, "")
	}
	all.add("/cluster/id", fmt.Sprintf(`{"version":"1","id":%q}`, clusterID))
	all.add("/controller_epoch", "1")
	return all.write(conn)
}

func (c *cluster) createTopics(conn *zk.Conn) error {
	var all creations
	for _, t := range c.topics {
		replicas, path := map[int][]int32{}, "/brokers/topics/"+t.name
		for n, p := range t.partitions {
			replicas[n] = p.replicas
		}
		assignment, err := json.Marshal(replicas)
		if err != nil {
			return err
		}
		all.add(path, fmt.Sprintf(`{"version":3,"topic_id":%q,"partitions":%s}`, base64.RawURLEncoding.EncodeToString(t.id[:]), assignment))
		all.add(path+"/partitions", "")
		all.add("/config/topics/"+t.name, `{"version":1,"config":{"retention.ms":"86400000"}}`)
		for n, p := range t.partitions {
			all.add(fmt.Sprint(path, "/partitions/", n), "")
			all.add(fmt.Sprint(path, "/partitions/", n, "/state"),
				fmt.Sprintf(`{"controller_epoch":1,"leader":%d,"version":1,"leader_epoch":0,"isr":[%s]}`, p.leader, phrase.IDs(p.isr)))
		}
	}
	return all.write(conn)
}
