package acl

// AllowsEveryone reports whether everyone may use a resource without ACLs.
func (a *ACLs) AllowsEveryone() bool { return a != nil && a.allowEveryone }

// WithoutEveryone returns the same ACLs, with which only super users may use a resource without ACLs.
func (a *ACLs) WithoutEveryone() *ACLs {
	next := *a
	next.allowEveryone = false
	return &next
}

// Unprotected returns a topic, the cluster or a group without ACLs, on which a broker's decision shows whether it allows everyone. ok is
// false if there is none.
func (a *ACLs) Unprotected() (_ Resource, ok bool) {
	const name, other = "baton-no-acl-test", "-baton-no-acl-test" // a prefixed pattern can match only one of them
	for _, r := range []Resource{{Topic, name}, {Topic, other}, ClusterResource, {Group, name}, {Group, other}} {
		if !a.types[r.Type].verdict("", "", r.Name).found && !a.Unreadable(r) {
			return r, true
		}
	}
	return Resource{}, false
}
