package scenario

import (
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"

	"github.com/cockroachdb/datadriven"
)

// given is the parsed input of a command.
type given struct {
	brokers    []cluster.Broker
	badBrokers []api.Bad
	badIDs     []int32
	topics     []api.TopicRead
	states     []api.StateRead
	legacy     api.LegacyReassignments
	history    *api.BrokerHistory
}

func (w *World) parse() given {
	var in given
	for _, line := range w.input {
		f := strings.Fields(line)
		switch f[0] {
		case "broker":
			for _, b := range f[1:] {
				in.brokers = append(in.brokers, w.parseBroker(b))
			}
		case "bad-broker":
			in.badBrokers = append(in.badBrokers, api.Bad{Path: "/brokers/ids/" + f[1], Reason: strings.Join(f[2:], " ")})
			in.badIDs = append(in.badIDs, int32(w.parseNum(f[1])))
		case "topic":
			in.topics = append(in.topics, w.parseTopic(f[1:]))
		case "bad-topic":
			in.topics = append(in.topics, api.TopicRead{Name: f[1], Bad: strings.Join(f[2:], " ")})
		case "state":
			in.states = append(in.states, w.parseState(f[1:]))
		case "legacy":
			in.legacy = w.parseLegacy(f[1:])
		case "history":
			in.history = w.parseHistory(f[1:])
		default:
			w.T.Fatalf("input line %q", line)
		}
	}
	w.input = nil
	return in
}

// parseBroker parses ID@EPOCH[/PORT][:RACK].
func (w *World) parseBroker(s string) cluster.Broker {
	id, rest, ok := strings.Cut(s, "@")
	if !ok {
		w.T.Fatalf("broker %q is not ID@EPOCH", s)
	}
	rest, rack, racked := strings.Cut(rest, ":")
	czxid, port, _ := strings.Cut(rest, "/")
	b := cluster.Broker{ID: int32(w.parseNum(id)), Epoch: epoch.Broker(w.parseNum(czxid)), Rack: rack, HasRack: racked}
	if port != "" {
		b.Endpoints = []cluster.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: int32(w.parseNum(port))}}
	}
	return b
}

func (w *World) parseID(s string) partition.ID {
	i := strings.LastIndex(s, "-")
	return partition.ID{Topic: s[:i], Number: int32(w.parseNum(s[i+1:]))}
}

// parseTopic parses NAME [id=N] [version=N] [zxid=N] [created=N] [wanted=N] [without-reassignments] : 1,2,3 2,3,1
func (w *World) parseTopic(f []string) api.TopicRead {
	t := api.TopicRead{Name: f[0], FreshID: cluster.TopicID{99}}
	lists := false
	for _, x := range f[1:] {
		key, v, _ := strings.Cut(x, "=")
		switch {
		case x == ":":
			lists = true
		case lists:
			n := int32(len(t.Partitions))
			t.Partitions = append(t.Partitions, api.PartitionRead{Number: n, Assignment: w.parseAssignment(x)})
		case key == "id":
			t.ID = cluster.TopicID{byte(w.parseNum(v))}
		case key == "version":
			t.Version = int32(w.parseNum(v))
		case key == "zxid":
			t.Zxid = w.parseNum(v)
		case key == "wanted":
			t.Wanted = int(w.parseNum(v))
		case key == "created":
			t.Created = w.parseNum(v)
		case key == "without-reassignments":
			t.WithoutReassignments = true
		default:
			w.T.Fatalf("topic: %q", x)
		}
	}
	return t
}

// parseAssignment parses REPLICAS[+ADDING][-REMOVING]
func (w *World) parseAssignment(s string) partition.Assignment {
	s, removing, _ := strings.Cut(s, "-")
	s, adding, _ := strings.Cut(s, "+")
	return partition.Assignment{Replicas: w.list(s), Adding: w.list(adding), Removing: w.list(removing)}
}

// parseLegacy parses version=N zxid=N : t-0=1,2 … invalid=REASON
func (w *World) parseLegacy(f []string) api.LegacyReassignments {
	r := api.LegacyReassignments{Exists: true}
	entries := false
	for _, x := range f {
		key, v, _ := strings.Cut(x, "=")
		switch {
		case key == "invalid":
			r.Invalid = append(r.Invalid, v)
		case x == ":":
			entries = true
		case entries:
			r.Items = append(r.Items, api.Reassignment{ID: w.parseID(key), Replicas: w.list(v)})
		case key == "version":
			r.Version = int32(w.parseNum(v))
		case key == "zxid":
			r.Zxid = w.parseNum(v)
		default:
			w.T.Fatalf("legacy: %q", x)
		}
	}
	return r
}

// parseState parses t-0 leader=1 epoch=0 isr=1,2 version=0 [by=4] [zxid=N], t-0 absent, or t-0 bad REASON.
func (w *World) parseState(f []string) api.StateRead {
	s := api.StateRead{ID: w.parseID(f[0]), Exists: true, Zxid: 50}
	s.State.ControllerEpoch = 4
	for i, x := range f[1:] {
		key, v, _ := strings.Cut(x, "=")
		switch key {
		case "absent":
			s.Exists = false
		case "bad":
			s.Bad = strings.Join(f[i+2:], " ")
			return s
		case "damaged":
			s.State.Damaged = new(isr.Set(w.list(v)))
		case "recovering":
			s.State.Recovery = isr.Recovering
		case "lost":
			s.State.LostRecords = true
		case "leader":
			s.State.Leader = int32(w.parseNum(v))
		case "epoch":
			s.State.LeaderEpoch = epoch.Leader(w.parseNum(v))
		case "isr":
			s.State.ISR = w.list(v)
		case "version":
			s.State.PartitionEpoch = epoch.Partition(w.parseNum(v))
		case "by":
			s.State.ControllerEpoch = epoch.Controller(w.parseNum(v))
		case "zxid":
			s.Zxid = w.parseNum(v)
		case "age":
			s.Age = api.Millis(w.parseNum(v))
		default:
			w.T.Fatalf("state: %q", x)
		}
	}
	return s
}

// parseHistory parses [by=4] [age=MS] [seen=MS] offline=ID/MS registered=ID/MS copy=PARTITION/ID/VERSION. That copy was
// never in sync up to that version of the state.
func (w *World) parseHistory(f []string) *api.BrokerHistory {
	h := &api.BrokerHistory{ControllerEpoch: 4}
	for _, x := range f {
		key, v, _ := strings.Cut(x, "=")
		id, ms, _ := strings.Cut(v, "/")
		switch key {
		case "by":
			h.ControllerEpoch = epoch.Controller(w.parseNum(v))
		case "age":
			h.Age = api.Millis(w.parseNum(v))
		case "seen":
			h.Seen = api.Millis(w.parseNum(v))
		case "offline":
			h.Offline = append(h.Offline, api.BrokerSince{ID: int32(w.parseNum(id)), For: api.Millis(w.parseNum(ms))})
		case "copy":
			broker, version, _ := strings.Cut(ms, "/")
			copies := []int32{int32(w.parseNum(broker))}
			h.Incomplete = append(h.Incomplete, api.IncompleteReplicas{ID: w.parseID(id), Copies: copies, NeverInSync: copies,
				UpTo: epoch.Partition(w.parseNum(version))})
		case "registered":
			h.Registered = append(h.Registered, api.BrokerSince{ID: int32(w.parseNum(id)), For: api.Millis(w.parseNum(ms))})
		default:
			w.T.Fatalf("history: %q", x)
		}
	}
	return h
}

// Claimed returns what a claim reads of a cluster, which is given in the form of the scenario files.
func Claimed(t *testing.T, lines ...string) api.Claimed {
	w := &World{T: t, input: lines, args: &arguments{&datadriven.TestData{}, map[string]bool{}}}
	return w.claimed()
}
