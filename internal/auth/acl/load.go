package acl

import "fmt"

// Znode is a pattern with the content of its znode. A znode that does not exist has no data.
type Znode struct {
	Pattern Pattern
	Data    []byte
	// Err is why the znode could not be read. It counts as unreadable content.
	Err error
}

// Problems are what Update and Reload could not use.
type Problems struct {
	Unknown    []string  // entries that match nothing
	Unreadable []error   // znodes whose last known entries were kept, or whose resources are denied to all but super users
	Patterns   []Pattern // of the unreadable znodes, in the same order
}

// Update returns the ACLs after the given znodes were read.
func (a *ACLs) Update(znodes ...Znode) (*ACLs, Problems) {
	changes, problems := a.read(znodes)
	return a.Apply(changes...).noteUnreadable(znodes, problems), problems
}

// Reload returns the ACLs after all znodes were read: patterns that are not among them have no ACLs.
func (a *ACLs) Reload(znodes ...Znode) (*ACLs, Problems) {
	changes, problems := a.read(znodes)
	empty := &ACLs{superUsers: a.superUsers, allowEveryone: a.allowEveryone, brokers: a.brokers}
	return empty.Apply(changes...).noteUnreadable(znodes, problems), problems
}

// noteUnreadable records which of the znodes could not be read, in a value that is not shared yet.
func (a *ACLs) noteUnreadable(znodes []Znode, problems Problems) *ACLs {
	var changes []Change
	if a.unreadable == nil {
		a.unreadable = &ACLs{}
	}
	for _, z := range znodes {
		if a.unreadable.find(z.Pattern) != nil {
			changes = append(changes, Change{Pattern: z.Pattern})
		}
	}
	for _, p := range problems.Patterns {
		changes = append(changes, Change{p, DenyEveryone()})
	}
	a.unreadable = a.unreadable.Apply(changes...)
	return a
}

// Unreadable reports whether a znode that applies to the resource could not be read. The brokers may then allow what Decide denies.
func (a *ACLs) Unreadable(r Resource) bool {
	return a.AnyUnreadable(r.Type) && a.unreadable.types[r.Type].verdict("", "", r.Name).found
}

// AnyUnreadable is Unreadable for at least one resource of a type.
func (a *ACLs) AnyUnreadable(t ResourceType) bool {
	return a != nil && a.unreadable != nil && t.valid() && len(a.unreadable.types[t].usage) > 0
}

func (a *ACLs) read(znodes []Znode) ([]Change, Problems) {
	var problems Problems
	changes := make([]Change, 0, len(znodes))
	for _, z := range znodes {
		entries, unknown, err := z.parse()
		if err != nil {
			problems.Unreadable, problems.Patterns = append(problems.Unreadable, err), append(problems.Patterns, z.Pattern)
			if entries = a.Entries(z.Pattern); len(entries) == 0 {
				entries = DenyEveryone()
			}
		}
		problems.Unknown = append(problems.Unknown, unknown...)
		changes = append(changes, Change{z.Pattern, entries})
	}
	return changes, problems
}

func (z *Znode) parse() (entries []Entry, unknown []string, err error) {
	if z.Err != nil {
		return nil, nil, fmt.Errorf("cannot read znode %s: %w", z.Pattern.Path(), z.Err)
	}
	return ParseEntries(z.Pattern, z.Data)
}
