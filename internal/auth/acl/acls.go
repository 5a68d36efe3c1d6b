package acl

import (
	"maps"
	"slices"
	"strings"
)

// ACLs is an immutable set of ACLs with the settings of the authorizer. It may be used by any number of goroutines. A nil
// *ACLs and the zero value deny everything.
type ACLs struct {
	superUsers    map[string]struct{}
	allowEveryone bool
	brokers       []string
	types         [User + 1]typeACLs
	// unreadable has an entry for each pattern whose znode could not be read the last time. It is nil before the first read.
	unreadable *ACLs
}

// typeACLs are the ACLs of one resource type.
type typeACLs struct {
	literals map[string]*patternACLs
	prefixes []prefix          // sorted by name
	usage    map[string]*usage // by principal
	wildcard *patternACLs      // of the literal pattern *, which is in literals, too
}

// prefix is a prefixed pattern. Its parent is the index of the longest other prefix that its name begins with, or -1: the
// prefixes of a name are one of them and its parents.
type prefix struct {
	name   string
	parent int
	acls   *patternACLs
}

// patternACLs are the entries of one pattern.
type patternACLs struct {
	pattern  Pattern
	entries  []Entry
	everyone []rule // for User:*
	rules    []rule // for other principals, sorted by principal
}

// mask is a set of operations. The code of an operation is its bit.
type mask uint16

const everyOperation mask = 1<<operations - 1<<All

func bit(o Operation) mask { return 1 << o }

// rule is all that a pattern's entries say of a principal on a host.
type rule struct {
	principal, host string
	allow, deny     mask
}

// usage is where the ACLs of a type name a principal. It answers questions about all resources of the type.
type usage struct {
	patterns map[*patternACLs]struct{}
	// How many patterns, without the literal *, allow or deny an operation from some host.
	allow, deny [operations]int32
}

// New returns settings without ACLs.
func New(s Settings) *ACLs { return (&ACLs{}).With(s) }

// With returns the same ACLs with other settings.
func (a *ACLs) With(s Settings) *ACLs {
	next := *a
	next.allowEveryone, next.brokers = s.AllowEveryoneIfNoACLFound, s.Brokers
	next.superUsers = make(map[string]struct{}, len(s.SuperUsers))
	for _, u := range s.SuperUsers {
		next.superUsers[u] = struct{}{}
	}
	return &next
}

// Change gives a pattern new entries. A pattern without entries has no ACLs.
type Change struct {
	Pattern Pattern
	Entries []Entry
}

// Apply returns ACLs in which the pattern of each change has its entries instead of those it had.
// It copies the indexes of a resource type once, so many changes should come together.
// It ignores patterns of an unknown type, as no resource matches them.
func (a *ACLs) Apply(changes ...Change) *ACLs {
	next := *a
	var edits [User + 1]*edit
	for _, c := range changes {
		if !c.Pattern.valid() {
			continue
		}
		if edits[c.Pattern.Type] == nil {
			edits[c.Pattern.Type] = newEdit(&a.types[c.Pattern.Type])
		}
		edits[c.Pattern.Type].replace(c)
	}
	for t, e := range edits {
		if e != nil {
			next.types[t] = e.finish()
		}
	}
	return &next
}

// Entries returns the entries of a pattern, which the caller must not change.
func (a *ACLs) Entries(p Pattern) []Entry {
	if found := a.find(p); found != nil {
		return found.entries
	}
	return nil
}

func (a *ACLs) find(p Pattern) *patternACLs {
	if !p.valid() {
		return nil
	}
	t := &a.types[p.Type]
	if p.PatternType == Literal {
		return t.literals[p.Name]
	}
	if i, ok := t.searchPrefix(p.Name); ok {
		return t.prefixes[i].acls
	}
	return nil
}

// searchPrefix returns the index of the first prefix that is not less than the name, and whether it is equal.
func (t *typeACLs) searchPrefix(name string) (int, bool) {
	low, high := 0, len(t.prefixes)
	for low < high {
		middle := int(uint(low+high) >> 1)
		if t.prefixes[middle].name < name {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, low < len(t.prefixes) && t.prefixes[low].name == name
}

// longestPrefix returns the index of the longest prefix that the name begins with, or -1. The greatest prefix that is not
// greater than the name is that one, or begins with it.
func (t *typeACLs) longestPrefix(name string) int {
	i, equal := t.searchPrefix(name)
	if equal {
		return i
	}
	for i--; i >= 0 && !strings.HasPrefix(name, t.prefixes[i].name); {
		i = t.prefixes[i].parent
	}
	return i
}

// edit is a copy of a type's ACLs that is being changed.
type edit struct {
	typeACLs
	prefixed map[string]*patternACLs
	copied   map[string]bool // principals whose usage belongs to this copy
}

func newEdit(t *typeACLs) *edit {
	e := &edit{typeACLs: *t, prefixed: make(map[string]*patternACLs, len(t.prefixes)), copied: map[string]bool{}}
	if e.literals = maps.Clone(t.literals); e.literals == nil {
		e.literals = map[string]*patternACLs{}
	}
	if e.usage = maps.Clone(t.usage); e.usage == nil {
		e.usage = map[string]*usage{}
	}
	for _, p := range t.prefixes {
		e.prefixed[p.name] = p.acls
	}
	return e
}

func (e *edit) replace(c Change) {
	in := e.literals
	if c.Pattern.PatternType == Prefixed {
		in = e.prefixed
	}
	if old := in[c.Pattern.Name]; old != nil {
		e.count(old, -1)
		delete(in, c.Pattern.Name)
	}
	if len(c.Entries) > 0 {
		acls := compile(c)
		e.count(acls, 1)
		in[c.Pattern.Name] = acls
	}
}

// count adds a pattern to the usage of its principals, or removes it.
func (e *edit) count(p *patternACLs, by int32) {
	e.countRules(p, p.everyone, by)
	for from := 0; from < len(p.rules); {
		to := from + 1
		for to < len(p.rules) && p.rules[to].principal == p.rules[from].principal {
			to++
		}
		e.countRules(p, p.rules[from:to], by)
		from = to
	}
}

// countRules does it for the rules of one principal.
func (e *edit) countRules(p *patternACLs, rules []rule, by int32) {
	if len(rules) == 0 {
		return
	}
	u := e.usageOf(rules[0].principal)
	if by > 0 {
		u.patterns[p] = struct{}{}
	} else if delete(u.patterns, p); len(u.patterns) == 0 {
		delete(e.usage, rules[0].principal)
		delete(e.copied, rules[0].principal)
		return
	}
	if p.isWildcard() {
		return
	}
	var allow, deny mask
	for _, r := range rules {
		allow |= r.allow
		deny |= r.deny
	}
	for o := range operations {
		u.allow[o] += by * int32(allow>>o&1)
		u.deny[o] += by * int32(deny>>o&1)
	}
}

func (e *edit) usageOf(principal string) *usage {
	u := e.usage[principal]
	switch {
	case u == nil:
		u = &usage{patterns: map[*patternACLs]struct{}{}}
	case e.copied[principal]:
		return u
	default:
		u = &usage{maps.Clone(u.patterns), u.allow, u.deny}
	}
	e.usage[principal], e.copied[principal] = u, true
	return u
}

func (e *edit) finish() typeACLs {
	t := e.typeACLs
	t.wildcard = t.literals[Wildcard]
	t.prefixes = make([]prefix, 0, len(e.prefixed))
	for _, name := range slices.Sorted(maps.Keys(e.prefixed)) {
		parent := len(t.prefixes) - 1
		for parent >= 0 && !strings.HasPrefix(name, t.prefixes[parent].name) {
			parent = t.prefixes[parent].parent
		}
		t.prefixes = append(t.prefixes, prefix{name, parent, e.prefixed[name]})
	}
	return t
}

func (p *patternACLs) isWildcard() bool {
	return p.pattern.PatternType == Literal && p.pattern.Name == Wildcard
}

// compile merges the entries that have the same principal and host.
func compile(c Change) *patternACLs {
	p := &patternACLs{pattern: c.Pattern, entries: slices.Clone(c.Entries)}
	type key struct{ principal, host string }
	at := make(map[key]int, len(c.Entries))
	var rules []rule
	for _, e := range c.Entries {
		if !e.Operation.valid() || e.Permission != Allow && e.Permission != Deny {
			continue // it matches nothing
		}
		k := key{e.Principal, e.Host}
		i, ok := at[k]
		if !ok {
			i = len(rules)
			at[k], rules = i, append(rules, rule{principal: e.Principal, host: e.Host})
		}
		m := bit(e.Operation)
		if e.Operation == All {
			m = everyOperation
		}
		if e.Permission == Allow {
			rules[i].allow |= m
		} else {
			rules[i].deny |= m
		}
	}
	for _, r := range rules {
		if r.principal == EveryPrincipal {
			p.everyone = append(p.everyone, r)
		} else {
			p.rules = append(p.rules, r)
		}
	}
	slices.SortStableFunc(p.rules, func(a, b rule) int { return strings.Compare(a.principal, b.principal) })
	return p
}
