package acl

//tier:background The package has no goroutines and no clock.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

const host = "10.0.0.1"

func allow(principal string, o Operation) Entry { return Entry{principal, EveryHost, o, Allow} }
func deny(principal string, o Operation) Entry  { return Entry{principal, EveryHost, o, Deny} }

func literal(name string) Pattern  { return Pattern{Topic, Literal, name} }
func prefixed(name string) Pattern { return Pattern{Topic, Prefixed, name} }

func TestDecide(t *testing.T) {
	const alice = "User:alice"
	orders := Resource{Topic, "orders"}
	for _, c := range []struct {
		name     string
		settings Settings
		changes  []Change
		// What alice may do with the topic orders.
		principal string
		operation Operation
		want      bool
	}{
		{name: "no ACLs", operation: Read},
		{name: "no ACLs, everyone is allowed", settings: Settings{AllowEveryoneIfNoACLFound: true}, operation: Read, want: true},
		{name: "somebody else's ACLs", settings: Settings{AllowEveryoneIfNoACLFound: true},
			changes: []Change{{literal("orders"), []Entry{allow("User:bob", Read)}}}, operation: Read},
		{name: "an unknown operation is an ACL, too", settings: Settings{AllowEveryoneIfNoACLFound: true},
			changes: []Change{{literal("orders"), []Entry{allow(alice, UnknownOperation)}}}, operation: Read},
		{name: "super user", settings: Settings{SuperUsers: []string{alice}},
			changes: []Change{{literal("orders"), DenyEveryone()}}, operation: Read, want: true},
		{name: "Deny for a prefix, Allow for the name",
			changes: []Change{{prefixed("o"), []Entry{deny(alice, Read)}}, {literal("orders"), []Entry{allow(alice, Read)}}}, operation: Read},
		{name: "Read allows Describe", changes: []Change{{literal("orders"), []Entry{allow(alice, Read)}}}, operation: Describe, want: true},
		{name: "Deny of Read does not deny Describe",
			changes: []Change{{literal("*"), []Entry{allow(alice, All), deny(alice, Read)}}}, operation: Describe, want: true},
		{name: "User:* is no pattern", changes: []Change{{literal("orders"), []Entry{allow("User:al*", Read)}}}, operation: Read},
		{name: "every principal", changes: []Change{{literal("orders"), []Entry{allow(EveryPrincipal, Read)}}}, operation: Read, want: true},
		{name: "not a principal", principal: "alice", changes: []Change{{literal("*"), []Entry{allow(EveryPrincipal, All)}}}, operation: Read},
		{name: "not an operation", changes: []Change{{literal("*"), []Entry{allow(EveryPrincipal, All)}}}, operation: 99},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.principal == "" {
				c.principal = alice
			}
			if got := New(c.settings).Apply(c.changes...).Decide(c.principal, host, c.operation, orders); got != c.want {
				t.Errorf("%v, want %v", got, c.want)
			}
		})
	}
}

func TestNoACLsDenyEverything(t *testing.T) {
	for _, a := range []*ACLs{nil, {}} {
		d := a.Decider("User:a", host, Read, Topic)
		if a.Decide("User:a", host, Read, Resource{Topic, "t"}) || a.AnyResource("User:a", host, Write, Topic) || d.Allows("t") ||
			a.AuthorizedOperations("User:a", host, ClusterResource) != 0 {
			t.Errorf("%v allows something", a)
		}
	}
	a := New(Settings{AllowEveryoneIfNoACLFound: true})
	if a.Decide("User:a", "", Read, Resource{Topic, "t"}) || a.Decide("User:a", host, Read, Resource{9, "t"}) || a.Decide("User:a", host, Read, Resource{Topic, ""}) {
		t.Error("a request without host, type or name was allowed")
	}
}

// TestRandom compares all ways to decide, after random changes, with the rules applied to a plain list of entries. testbed/e2e/javacheck
// compares them with Kafka.
func TestRandom(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	names := []string{"*", "a", "ab", "abc", "abd", "b", "a*"}
	principals := []string{"User:a", "User:b", EveryPrincipal}
	settings := Settings{SuperUsers: []string{"User:root"}}
	a, all := New(settings), map[Pattern][]Entry{}
	for i := range 20000 {
		if i%200 == 0 {
			settings.AllowEveryoneIfNoACLFound = !settings.AllowEveryoneIfNoACLFound
			a, all = New(settings), map[Pattern][]Entry{}
		}
		var changes []Change
		for range 1 + r.IntN(3) {
			c := Change{Pattern: Pattern{Topic, Literal + PatternType(r.IntN(2)), names[r.IntN(len(names))]}}
			for range r.IntN(3) {
				c.Entries = append(c.Entries, Entry{principals[r.IntN(3)], []string{"*", host}[r.IntN(2)], All + Operation(r.IntN(13)), Deny + Permission(min(r.IntN(4), 1))})
			}
			changes = append(changes, c)
			all[c.Pattern] = c.Entries
		}
		before, old := a, fmt.Sprint(a.types[Topic].usage[EveryPrincipal])
		a = a.Apply(changes...)
		if now := fmt.Sprint(before.types[Topic].usage[EveryPrincipal]); now != old {
			t.Fatalf("a change reached the ACLs before it: %s, was %s", now, old)
		}
		client := []string{host, "10.0.0.2"}[r.IntN(2)]
		principal, o := principals[r.IntN(2)], All+Operation(r.IntN(13))
		d := a.Decider(principal, client, o, Topic)
		for _, name := range append(names, "abcd", "z") {
			want := naive(all, settings.AllowEveryoneIfNoACLFound, principal, client, o, name)
			if got := a.Decide(principal, client, o, Resource{Topic, name}); got != want {
				t.Fatalf("step %d: Decide(%s %s %s %s) = %v, want %v: %v", i, principal, client, o, name, got, want, all)
			}
			if got := d.Allows(name); got != want {
				t.Fatalf("step %d: Decider(%s %s %s).Allows(%s) = %v, want %v (%+v): %v", i, principal, client, o, name, got, want, d, all)
			}
			field := a.AuthorizedOperations(principal, client, Resource{Topic, name})
			if supported := AllOperations(Topic)>>o&1 == 1; field>>o&1 == 1 != (want && supported) {
				t.Fatalf("step %d: authorized operations %b, but %s is %v", i, field, o, want)
			}
		}
	}
}

func naive(all map[Pattern][]Entry, allowEveryone bool, principal, client string, o Operation, name string) bool {
	found, allowed := false, false
	for p, entries := range all {
		if p.Name != name && (p.PatternType != Literal || p.Name != "*") && (p.PatternType != Prefixed || !strings.HasPrefix(name, p.Name)) {
			continue
		}
		for _, e := range entries {
			found = true
			if e.Principal != principal && e.Principal != EveryPrincipal || e.Host != client && e.Host != EveryHost {
				continue
			}
			same := e.Operation == o || e.Operation == All
			if e.Permission == Deny && same {
				return false
			}
			implied := o == Describe && (e.Operation == Read || e.Operation == Write || e.Operation == Delete || e.Operation == Alter) ||
				o == DescribeConfigs && e.Operation == AlterConfigs
			allowed = allowed || e.Permission == Allow && (same || implied)
		}
	}
	return allowed || !found && allowEveryone
}

func TestAnyResource(t *testing.T) {
	const alice = "User:alice"
	write := []Entry{allow(alice, Write)}
	noWrite := []Entry{deny(alice, Write)}
	for _, c := range []struct {
		name     string
		everyone bool
		changes  []Change
		want     bool
	}{
		{name: "no ACLs"},
		{name: "no ACLs, everyone is allowed", everyone: true, want: true},
		{name: "* denied, everyone is allowed", everyone: true, changes: []Change{{literal("*"), noWrite}}},
		{name: "a name denied, everyone is allowed", everyone: true, changes: []Change{{literal("a"), noWrite}}, want: true},
		{name: "one name", changes: []Change{{literal("a"), write}}, want: true},
		{name: "a denied prefix covers it", changes: []Change{{literal("ab"), write}, {prefixed("a"), noWrite}}},
		{name: "a denied prefix covers a prefix", changes: []Change{{prefixed("ab"), write}, {prefixed("a"), noWrite}}},
		{name: "a denied name covers itself", changes: []Change{{literal("a"), append(noWrite, write...)}}},
		{name: "a denied name does not cover a prefix", changes: []Change{{prefixed("a"), write}, {literal("a"), noWrite}}, want: true},
		{name: "nothing covers *", changes: []Change{{literal("*"), write}, {prefixed("*"), noWrite}}, want: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := New(Settings{AllowEveryoneIfNoACLFound: c.everyone}).Apply(c.changes...)
			if got := a.AnyResource(alice, host, Write, Topic); got != c.want {
				t.Errorf("%v, want %v", got, c.want)
			}
		})
	}
}

func TestAuthorizedOperations(t *testing.T) {
	// Without an authorizer, Kafka 3.9 returns these fields.
	for rt, want := range map[ResourceType]int32{Topic: 3576, Group: 328, Cluster: 8096, UnknownResourceType: 0} {
		if got := AllOperations(rt); got != want {
			t.Errorf("%s: %d, want %d", rt, got, want)
		}
	}
	a := New(Settings{SuperUsers: []string{"User:root"}}).Apply(Change{literal("t"), []Entry{allow("User:a", Read)}})
	if got, want := a.AuthorizedOperations("User:a", host, Resource{Topic, "t"}), int32(1<<Read|1<<Describe); got != want {
		t.Errorf("%b, want %b", got, want)
	}
	if got := a.AuthorizedOperations("User:root", host, Resource{Topic, "t"}); got != AllOperations(Topic) {
		t.Errorf("super user: %b", got)
	}
}

func TestDecideDoesNotAllocate(t *testing.T) {
	a, names := large(1000)
	if n := testing.AllocsPerRun(100, func() {
		a.Decide("User:u7", host, Describe, Resource{Topic, names[7]})
		a.AnyResource("User:u7", host, Write, Topic)
		d := a.Decider("User:u7", host, Describe, Topic)
		d.Allows(names[8])
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// large returns ACLs of n topics with three entries each, and n/10 prefixes.
func large(n int) (*ACLs, []string) {
	changes, names := make([]Change, 0, n*11/10), make([]string, n)
	for i := range n {
		names[i] = fmt.Sprintf("team%d.topic%d", i%(n/10), i)
		user := fmt.Sprintf("User:u%d", i%100)
		changes = append(changes, Change{literal(names[i]), []Entry{allow(user, Read), allow(user, Write), allow("User:monitor", Describe)}})
	}
	for i := range n / 10 {
		changes = append(changes, Change{prefixed(fmt.Sprintf("team%d.", i)), []Entry{allow(fmt.Sprintf("User:team%d", i), All)}})
	}
	changes = append(changes, Change{literal("*"), []Entry{allow("User:admin", All)}})
	return New(Settings{SuperUsers: []string{"User:root"}}).Apply(changes...), names
}

func BenchmarkDecide(b *testing.B) {
	a, names := large(10000)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		a.Decide("User:u7", host, Describe, Resource{Topic, names[i%len(names)]})
	}
}

// BenchmarkMetadata decides for a thousand topics, as a Metadata response needs it.
func BenchmarkMetadata(b *testing.B) {
	a, names := large(10000)
	for _, user := range []string{"User:u7", "User:team3", "User:admin", "User:nobody", "User:root"} {
		b.Run(user[len("User:"):], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				d := a.Decider(user, host, Describe, Topic)
				for _, name := range names[:1000] {
					d.Allows(name)
				}
			}
		})
	}
}

func BenchmarkAnyResource(b *testing.B) {
	a, _ := large(10000)
	b.ReportAllocs()
	for b.Loop() {
		a.AnyResource("User:u7", host, Write, Topic)
	}
}

func BenchmarkReplace(b *testing.B) {
	a, names := large(10000)
	entries := []Entry{allow("User:u7", Read)}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		a = a.Apply(Change{literal(names[i%len(names)]), entries})
	}
}

func BenchmarkLoad(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		large(10000)
	}
}
