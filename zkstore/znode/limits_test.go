package znode

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"baton/cluster"
	"baton/cluster/quota"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
	"baton/zkstore/jute"
)

// Each content has one value that is replaced by values at the limits of what is valid, and by values beyond them.
func TestLimitsOfValues(t *testing.T) {
	state, broker, history, drained := checkBy(func(b []byte) (partition.State, error) { return DecodeState(b, 0) }),
		checkBy(DecodeBroker), checkBy(DecodeBrokerHistory), checkBy(DecodeDrained)
	block := checkBy(func(b []byte) (int64, error) { return NextBlock(b, 1) })
	topic := func(b []byte) error { _, _, err := DecodeTopic(b); return err }
	for _, c := range []struct {
		check                  func([]byte) error
		format, valid, invalid string
	}{
		{state, `{"controller_epoch":%s,"leader":0,"version":1,"leader_epoch":0,"isr":[0]}`, "0 999999999 2147483647", "-1 2147483648 01 -"},
		{state, `{"controller_epoch":0,"leader":%s,"version":1,"leader_epoch":0,"isr":[0]}`, "-1 0", "-2 1"},
		{state, `{"controller_epoch":0,"leader":0,"version":1,"leader_epoch":%s,"isr":[0]}`, "0 2147483646", "-1 2147483647"},
		{state, `{"controller_epoch":0,"leader":-1,"version":1,"leader_epoch":0,"isr":[]%s}`, `,"baton":{"isr":[0]}`,
			`,"baton":7 ,"baton":{} ,"a":1`},
		{state, `{"controller_epoch":0,"leader":0,"version":1,"leader_epoch":0,"isr":[]%s}`, ``, `,"baton":{"isr":[0]}`},
		{topic, `{"partitions":{"0":[1]}%s}`, `,"version":1 ,"version":3 ,"baton_replicas":2`, `,"version":0 ,"adding_replicas":{"-1":[1]} ,`},
		{broker, `{"version":1,"host":"h","port":%s}`, "1 65535", "0 65536"},
		{broker, `{"version":1,"host":%s,"port":1}`, `"h"`, `""`},
		{broker, `{"version":2,"endpoints":["%s"]}`, "SSL://h:65535 ssl://[::1]:1", "SSL ://h:1 SSL://h"},
		{history, `{"version":1,"offline":[%s,{"id":1}]}`, `{"id":0,"ms":0}`, `{"id":-1} {"ms":-1}`},
		{history, `{"version":1,"interrupted":[%s,{"id":1}]}`, `{"id":0,"began_ms":0,"ms":0}`, `{"id":-1} {"ms":-1} {"began_ms":4,"ms":5}`},
		{history, `{"version":1,"compared":[%s,{"id":1}]}`, `{"id":0,"known_ms":-1}`, `{"id":-1} {"awaited_ms":-2} {"acknowledged_ms":-2}`},
		{drained, `{"version":1,"brokers":[{"id":%s,"leaders_per_second":1}]}`, "0", "-1"},
		{block, `{"block_start":"%s","block_end":"9"}`, "0 9", "-1 10 x"},
		{block, `{"block_start":"0","block_end":"%s"}`, "0 9223372036854774807", "9223372036854774808"},
		{checkBy(DecodeLogDirEvent), `{"broker":%s}`, `0,"event":1`, `-1,"event":1 0,"event":2`},
		{checkBy(DecodeISRChange), `{"partitions":[{"topic":"t"%s}]}`, `,"partition":0`, `,"partition":-1 ,"a":1`},
		{checkBy(DecodeMinISR), configJSON(`"min.insync.replicas":"%s"`), "1 2147483647", "0 2147483648"},
		{checkBy(DecodeConfigChange), `{"version":%s,"entity_path":"a","entity_type":"a","entity_name":"a"}`, "1 2", "0 3"},
		{checkBy(func(b []byte) (*Registration, error) { return DecodeController(b, jute.Stat{}) }), `{"brokerid":%s}`, "0", "-1"},
		{checkBy(DecodeToken), `{"version":3,%s}`, `"maxTimestamp":1,"expiryTimestamp":1`, `"maxTimestamp":1 "expiryTimestamp":1`},
		{checkID, `%s`, `{"name":"a"}`, `{} []`},
		{checkBy(func(b []byte) (quota.Entity, error) { return QuotaEntity(string(b)) }), "/config/%s",
			"users/a clients/a users/a/clients/b", "ips/a users users/ users/a/b clients/a/b clients/a/clients/b users/a/x/b users/a/clients/b/c"},
	} {
		for values, valid := range map[string]bool{c.valid: true, c.invalid: false} {
			for value := range strings.FieldsSeq(values) {
				data := fmt.Sprintf(c.format, value)
				if err := c.check([]byte(data)); (err == nil) != valid {
					t.Errorf("%s: %v", data, err)
				}
			}
		}
	}
}

// Errors about znodes that can have credentials never quote them.
func TestErrorsHaveNoCredentials(t *testing.T) {
	for _, check := range []func([]byte) error{checkBy(DecodeConfig), checkBy(DecodeToken)} {
		for _, data := range []string{`{"secret`, `{"version":1,"config":["secret"]}`} {
			if err := check([]byte(data)); err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: %v", data, err)
			}
		}
	}
	_, err := DecodeConfig([]byte(`{"version":2}`))
	checkBad(t, "a later version", err, "found 2")
}

// Kafka's tools expect the random UUIDs of version 4.
func TestTopicIDsAreRandomUUIDs(t *testing.T) {
	seen := map[cluster.TopicID]bool{}
	for range 50 {
		id := FreshTopicID()
		if seen[id] || id[6]>>4 != 4 || id[8]>>6 != 2 {
			t.Fatalf("%x", id[:])
		}
		seen[id] = true
	}
}

func TestDrainedAreSortedAndDistinct(t *testing.T) {
	got, err := DecodeDrained(EncodeDrained([]api.DrainedBroker{{ID: 2, PerSecond: 1}, {ID: 1, PerSecond: 1}, {ID: 2, PerSecond: 1}}))
	if err != nil || len(got) != 2 || got[0].ID != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}

// Brokers store states in the same layout as Baton, so nearly all of them take the fast path.
func TestUsualStatesAreParsedFast(t *testing.T) {
	recovering := stateOf(0, 3, 0)
	recovering.Recovery, recovering.LeaderEpoch, recovering.ControllerEpoch = isr.Recovering, 0, 0
	for _, want := range []partition.State{stateOf(-1, 3, 2), stateOf(19, 3, 19, 999999999), recovering} {
		if got, ok := parseStateFast(EncodeState(want), 3); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, %t, want %+v", got, ok, want)
		}
	}
}

// A standby does not guess what an entry of another format, or a damaged one, means.
func TestEntriesThatCannotBeDecoded(t *testing.T) {
	w := NewEntry(1)
	w.Add(pid(1), new(stateOf(1, 2, 1, 2)))
	entry := w.Data
	bad := [][]byte{nil, append([]byte{EntryFormat + 1}, entry[1:]...), {EntryFormat, 0, 1, 0},
		{EntryFormat, 1, 't', 255, 255, 255, 255, 15, 0}}
	for n := 2; n < len(entry); n++ {
		bad = append(bad, entry[:n])
	}
	for _, data := range bad {
		if DecodeEntry(data, func(partition.ID, *partition.State) { t.Errorf("%v has a state", data) }) == nil {
			t.Errorf("%v is accepted", data)
		}
	}
}

// A registration of version 1 has a host and a port instead of listeners.
func TestOldestRegistration(t *testing.T) {
	b, err := DecodeBroker([]byte(`{"version":1,"host":"h","port":9}`))
	if want := []cluster.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 9}}; err != nil || !slices.Equal(b.Endpoints, want) {
		t.Errorf("%+v, %v", b, err)
	}
}

// A state that is cut short anywhere is invalid, and the error of one that lacks its ISR says what is missing.
func TestIncompleteStates(t *testing.T) {
	whole := EncodeState(stateOf(-1, 0, 12))
	for n := range whole {
		if _, err := DecodeState(whole[:n], 0); err == nil {
			t.Errorf("%s is valid", whole[:n])
		}
	}
	for rest, want := range map[string]string{`}`: `a key "isr"`, `,"isr":[]}`: "at least one id", `,"isr":[],"baton":7}`: `key "baton"`} {
		_, err := DecodeState([]byte(`{"controller_epoch":0,"leader":-1,"version":1,"leader_epoch":0`+rest), 0)
		checkBad(t, rest, err, want)
	}
}
