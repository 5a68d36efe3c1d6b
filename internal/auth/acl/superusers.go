package acl

// WithoutSuperUsers returns the same ACLs for a principal that is no super user any more.
func (a *ACLs) WithoutSuperUsers() *ACLs {
	next := *a
	next.superUsers = nil
	return &next
}

// unlistedTopic probably has no ACLs of its own.
const unlistedTopic = "baton-super-user-test"

// ForbiddenTopic returns the name of a topic on which a principal has all operations only if it is a super user. If the ACLs allow it
// everything on all topics, it returns any name.
func (a *ACLs) ForbiddenTopic(principal, host string) string {
	ordinary := a.WithoutSuperUsers()
	forbidden := func(name string) bool {
		return ordinary.AuthorizedOperations(principal, host, Resource{Type: Topic, Name: name}) != AllOperations(Topic)
	}
	if forbidden(unlistedTopic) {
		return unlistedTopic
	}
	for _, p := range a.types[Topic].prefixes {
		if forbidden(p.name) {
			return p.name
		}
	}
	for name := range a.types[Topic].literals {
		if forbidden(name) {
			return name
		}
	}
	return unlistedTopic
}
