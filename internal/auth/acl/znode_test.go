package acl

import (
	"encoding/json"
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func content(principal, permission, operation, host string) string {
	return `{"version":1,"acls":[{"principal":"` + principal + `","permissionType":"` + permission + `","operation":"` + operation + `","host":"` + host + `"}]}`
}

func TestParseEntries(t *testing.T) {
	p := Pattern{Topic, Prefixed, "orders"}
	for _, c := range []struct {
		name, data string
		want       []Entry
		unknown    string // a part of the only report
	}{
		{name: "no data"},
		{name: "no entries", data: `{"version":1,"acls":[]}`, want: []Entry{}},
		{name: "Kafka's", data: content("User:alice", "Allow", "Read", "*"), want: []Entry{{"User:alice", "*", Read, Allow}}},
		{name: "other case", data: content("User:alice", "DENY", "clusteraction", "*"), want: []Entry{{"User:alice", "*", ClusterAction, Deny}}},
		{name: "unknown operation", data: content("User:alice", "Allow", "CLUSTER_ACTION", "*"),
			want: []Entry{{"User:alice", "*", UnknownOperation, Allow}}, unknown: `entry 1 of 1 matches nothing: unknown operation "CLUSTER_ACTION"`},
		{name: "unknown permission", data: content("User:alice", "Perhaps", "Read", "*"),
			want: []Entry{{"User:alice", "*", Read, UnknownPermission}}, unknown: `unknown permissionType "Perhaps"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, unknown, err := ParseEntries(p, []byte(c.data))
			if err != nil || !reflect.DeepEqual(got, c.want) {
				t.Errorf("%v, %v, want %v", got, err, c.want)
			}
			if text := strings.Join(unknown, "\n"); (text == "") != (c.unknown == "") || !strings.Contains(text, c.unknown) {
				t.Errorf("unknown: %q, want %q", text, c.unknown)
			}
		})
	}
}

func TestUnreadableEntries(t *testing.T) {
	p := Pattern{Topic, Prefixed, "orders"}
	for data, want := range map[string]string{
		`{`:                         "invalid JSON",
		` `:                         "invalid JSON",
		`null`:                      "null instead of an object",
		`{"acls":[]}`:               "version is missing",
		`{"version":2,"acls":[]}`:   "version is 2",
		`{"version":"1","acls":[]}`: `version is "1"`,
		`{"version":1}`:             "acls is not a list",
		`{"version":1,"acls":null}`: "acls is not a list",
		`{"version":1,"acls":[3]}`:  "entry 1 of 1: invalid JSON",
		`{"version":1,"acls":[{"Principal":"U:a"}]}`: "principal is missing",
		content("alice", "Allow", "Read", "*"):       `invalid principal "alice"`,
		content("User:a", "Allow", "Any", "*"):       "operation Any",
		content("User:a", "Any", "Read", "*"):        "permissionType Any",
		content("User:\xff", "Allow", "Read", "*"):   "invalid UTF-8",
	} {
		entries, _, err := ParseEntries(p, []byte(data))
		if err == nil || entries != nil {
			t.Errorf("%s: accepted", data)
			continue
		}
		for _, part := range []string{want, "znode /kafka-acl-extended/prefixed/Topic/orders: ", `want {"version":1,`} {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%s: error %q does not contain %q", data, err, part)
			}
		}
	}
}

func TestUnreadableZnodeKeepsItsEntries(t *testing.T) {
	known, other := literal("known"), literal("other")
	a, problems := New(Settings{AllowEveryoneIfNoACLFound: true}).Update(Znode{Pattern: known, Data: []byte(content("User:a", "Allow", "Read", "*"))})
	if len(problems.Unreadable)+len(problems.Unknown) > 0 {
		t.Fatal(problems)
	}
	broken := []Znode{{Pattern: known, Data: []byte("{")}, {Pattern: other, Err: errors.New("no permission")}}
	updated, problems := a.Update(broken...)
	if len(problems.Unreadable) != 2 || !slices.Equal(problems.Patterns, []Pattern{known, other}) ||
		!strings.Contains(problems.Unreadable[1].Error(), "cannot read znode /kafka-acl/Topic/other: no permission") {
		t.Errorf("problems: %v", problems)
	}
	reloaded, _ := a.Reload(broken...)
	for _, a := range []*ACLs{updated, reloaded} {
		if !a.Decide("User:a", host, Read, Resource{Topic, "known"}) {
			t.Error("the last known entries were lost")
		}
		if a.Decide("User:a", host, Read, Resource{Topic, "other"}) {
			t.Error("a topic whose ACLs were never read is open")
		}
		if !a.Decide("User:a", host, Read, Resource{Topic, "third"}) {
			t.Error("a topic without ACLs was closed")
		}
	}
	if mended, _ := updated.Update(Znode{Pattern: other}); !mended.Decide("User:a", host, Read, Resource{Topic, "other"}) {
		t.Error("a deleted znode still denies")
	}
	if gone, _ := a.Reload(); gone.Entries(known) != nil {
		t.Error("Reload keeps entries whose znode does not exist")
	}
}

func TestParseChange(t *testing.T) {
	for data, want := range map[string]Pattern{
		"TOPIC:a:b":          {Topic, Literal, "a:b"},
		"Topic:a":            {Topic, Literal, "a"},
		"TRANSACTIONAL_ID:a": {TransactionalID, Literal, "a"},
		`{"version":1,"resourceType":"DELEGATION_TOKEN","name":"a","patternType":"PREFIXED"}`: {DelegationToken, Prefixed, "a"},
	} {
		if got, err := ParseChange("/x", []byte(data)); err != nil || got != want {
			t.Errorf("%s: %v, %v, want %v", data, got, err, want)
		}
	}
	for _, data := range []string{"", "TOPIC", "TOPIC:", "Thing:a", "ANY:a", "{", "{}", "TOPIC:\xff",
		`{"version":2,"resourceType":"TOPIC","name":"a","patternType":"PREFIXED"}`,
		`{"version":1,"resourceType":"TOPIC","name":"a","patternType":"MATCH"}`,
		`{"version":1,"resourceType":"TOPIC","patternType":"PREFIXED"}`} {
		if got, err := ParseChange("/kafka-acl-changes/acl_changes_1", []byte(data)); err == nil || !strings.Contains(err.Error(), "/kafka-acl-changes/acl_changes_1") {
			t.Errorf("%q: %v, %v", data, got, err)
		}
	}
}

func TestParseSuperUsers(t *testing.T) {
	for text, want := range map[string][]string{
		"": nil, ";;": nil, "User:a": {"User:a"}, " User:a ;User:CN=b,O=c;;": {"User:a", "User:CN=b,O=c"},
	} {
		if got, err := ParseSuperUsers(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"admin", "User:a;;User:b", ";User:a", "User:a; "} {
		if got, err := ParseSuperUsers(text); err == nil || !strings.Contains(err.Error(), "super.users") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestHostText(t *testing.T) {
	for address, want := range map[string]string{
		"10.0.0.1": "10.0.0.1", "::1": "0:0:0:0:0:0:0:1", "::ffff:10.0.0.1": "10.0.0.1",
		"2001:db8::a:0:1": "2001:db8:0:0:0:a:0:1", "fe80::1%3": "fe80:0:0:0:0:0:0:1%3",
	} {
		if got := HostText(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
	if got := HostText(netip.Addr{}); got != "" {
		t.Errorf("zero address: %q", got)
	}
}

// FuzzParseEntries holds the parser to what its callers rely on: entries can be decided with, and an error names the znode.
func FuzzParseEntries(f *testing.F) {
	for _, seed := range []string{"", "{", "null", `{"version":2,"acls":[]}`, `{"version":1,"acls":[null]}`, content("User:a", "Allow", "Read", "*"),
		content("User:*", "deny", "ALL", "0:0:0:0:0:0:0:1"), content("alice", "Any", "Any", ""), "TOPIC:a:b",
		`{"version":1,"resourceType":"TOPIC","name":"a","patternType":"PREFIXED"}`} {
		f.Add([]byte(seed))
	}
	p := literal("t")
	f.Fuzz(func(t *testing.T, data []byte) {
		if change, err := ParseChange("/x", data); (err == nil) != change.valid() {
			t.Errorf("change %v, %v", change, err)
		}
		entries, _, err := ParseEntries(p, data)
		if err != nil {
			if entries != nil || !strings.Contains(err.Error(), p.Path()) {
				t.Errorf("%v, %v", entries, err)
			}
			return
		}
		if len(data) > 0 && !json.Valid(data) {
			t.Error("accepted invalid JSON")
		}
		a := New(Settings{}).Apply(Change{p, entries})
		for _, e := range entries {
			if !isPrincipal(e.Principal) {
				t.Errorf("principal %q", e.Principal)
			}
			if e.Permission == Deny && e.Operation.valid() && a.Decide(e.Principal, e.Host, e.Operation, Resource{Topic, "t"}) {
				t.Errorf("%v does not deny", e)
			}
		}
	})
}

// The resources of an unreadable znode are known, until it is read or deleted.
func TestUnreadableResources(t *testing.T) {
	prefix := Pattern{Topic, Prefixed, "team-"}
	valid := []byte(content("User:a", "Allow", "Read", "*"))
	broken, _ := New(Settings{}).Reload(Znode{Pattern: prefix, Data: []byte("{")}, Znode{Pattern: literal("good"), Data: valid})
	later, _ := broken.With(Settings{}).Update(Znode{Pattern: literal("good")})
	mended, _ := later.Update(Znode{Pattern: prefix, Data: valid})
	deleted, _ := later.Reload()
	for name, c := range map[string]struct {
		acls *ACLs
		want bool
	}{"broken": {broken, true}, "after another change": {later, true}, "mended": {mended, false}, "deleted": {deleted, false}} {
		if c.acls.Unreadable(Resource{Topic, "team-1"}) != c.want || c.acls.AnyUnreadable(Topic) != c.want {
			t.Errorf("%s: want unreadable=%v", name, c.want)
		}
		if c.acls.Unreadable(Resource{Topic, "good"}) || c.acls.Unreadable(Resource{Group, "team-1"}) {
			t.Errorf("%s: other resources are unreadable", name)
		}
	}
}
