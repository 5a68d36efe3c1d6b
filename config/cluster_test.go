package config

import (
	"fmt"
	"testing"
)

func TestWhichValueCounts(t *testing.T) {
	const own, hidden = "node.id=2000001\nzookeeper.connect=zk:2181\nlisteners=PLAINTEXT://h:1\n", "hidden"
	for name, c := range map[string]struct {
		key, inFile string
		brokers     []string
		want        string
		differs     bool
	}{
		"the brokers overrule the file":       {MinISRKey, "3", []string{"2", "2"}, "2", false},
		"the highest number, not text":        {"num.partitions", "", []string{"9", "10", "2"}, "10", true},
		"off beats on":                        {UncleanKey, "", []string{"true", "false", "true"}, "false", true},
		"the file allows nothing":             {UncleanKey, "true", []string{"false"}, "false", false},
		"the file forbids":                    {"delete.topic.enable", "false", []string{"true"}, "false", true},
		"the file forbids no tiered storage":  {"remote.log.storage.system.enable", "false", []string{"true"}, "true", false},
		"compaction beats deletion":           {"log.cleanup.policy", "", []string{"delete", "compact"}, "compact", false},
		"the file stands for hiding brokers":  {MinISRKey, "3", []string{hidden, hidden}, "3", false},
		"and for one of them":                 {MinISRKey, "3", []string{"2", hidden}, "3", false},
		"a default stands for none":           {"offsets.topic.num.partitions", "", []string{"4", hidden}, "4", false},
		"a value that is none counts as none": {"num.partitions", "", []string{"many", "3"}, "3", false},
	} {
		text := own
		if c.inFile != "" {
			text += c.key + "=" + c.inFile
		}
		var answers []Answer
		for i, value := range c.brokers {
			answers = append(answers, Answer{Broker: int32(i)})
			if value != hidden {
				answers[i].Values = map[string]string{c.key: value}
			}
		}
		cl := mustParse(t, text).Cluster(answers)
		if got := cl.Value(c.key); got != c.want || len(cl.Differences) > 0 != c.differs {
			t.Errorf("%s: %s is %s, want %s; the differences are %v", name, c.key, got, c.want, cl.Differences)
		}
	}
}

func TestABrokersFileForbidsNothing(t *testing.T) {
	c, _, err := besideBroker(t, "zookeeper.connect=zk:2181\ndelete.topic.enable=false\n", "node.id=2000001\nlisteners=PLAINTEXT://h:1\n")
	if err != nil {
		t.Fatal(err)
	}
	allowing, hiding := []Answer{{Values: map[string]string{"delete.topic.enable": "true"}}}, []Answer{{}}
	if got := fmt.Sprint(c.Cluster(allowing).DeleteTopic, c.Cluster(hiding).DeleteTopic, c.Unstated()); got != "true false []" {
		t.Errorf("deletions beside a broker that allows them, beside one that hides its settings, and the unstated settings: %s", got)
	}
}
