package acl

import "slices"

// impliedBy has, for each operation, those whose Allow entries allow it. Deny entries do not extend to other operations.
var impliedBy = func() (m [operations]mask) {
	for o := range m {
		m[o] = bit(Operation(o))
	}
	m[Describe] |= bit(Read) | bit(Write) | bit(Delete) | bit(Alter)
	m[DescribeConfigs] |= bit(AlterConfigs)
	return m
}()

// verdict is what the entries that apply to a resource say of a principal on a host.
type verdict struct {
	found       bool // there are entries, for whomever they are
	allow, deny mask
}

func (v *verdict) add(p *patternACLs, principal, host string) {
	if p == nil {
		return
	}
	v.found = true
	allow, deny := p.match(principal, host)
	v.allow |= allow
	v.deny |= deny
}

func (v *verdict) allows(o Operation, allowEveryone bool) bool {
	if !v.found {
		return allowEveryone
	}
	return v.deny&bit(o) == 0 && v.allow&impliedBy[o] != 0
}

// match returns the operations that the pattern allows and denies to a principal on a host.
func (p *patternACLs) match(principal, host string) (allow, deny mask) {
	for i := range p.everyone {
		if r := &p.everyone[i]; r.host == EveryHost || r.host == host {
			allow |= r.allow
			deny |= r.deny
		}
	}
	low, high := 0, len(p.rules)
	for low < high {
		middle := int(uint(low+high) >> 1)
		if p.rules[middle].principal < principal {
			low = middle + 1
		} else {
			high = middle
		}
	}
	for ; low < len(p.rules) && p.rules[low].principal == principal; low++ {
		if r := &p.rules[low]; r.host == EveryHost || r.host == host {
			allow |= r.allow
			deny |= r.deny
		}
	}
	return allow, deny
}

func (t *typeACLs) verdict(principal, host, name string) (v verdict) {
	v.add(t.wildcard, principal, host)
	if name != Wildcard {
		v.add(t.literals[name], principal, host)
	}
	for i := t.longestPrefix(name); i >= 0; i = t.prefixes[i].parent {
		v.add(t.prefixes[i].acls, principal, host)
	}
	return v
}

// IsSuperUser reports whether super.users names the principal.
func (a *ACLs) IsSuperUser(principal string) bool {
	if a == nil {
		return false
	}
	_, ok := a.superUsers[principal]
	return ok
}

// decidable reports whether the ACLs can be applied to a request at all.
func (a *ACLs) decidable(principal, host string, t ResourceType) bool {
	return a != nil && isPrincipal(principal) && host != "" && t.valid()
}

// Decide reports whether a principal (Type:name) on a host (HostText) may do an operation on a resource. It does not allocate.
func (a *ACLs) Decide(principal, host string, o Operation, r Resource) bool {
	if a.IsSuperUser(principal) {
		return true
	}
	if !a.decidable(principal, host, r.Type) || !o.valid() || r.Name == "" {
		return false
	}
	v := a.types[r.Type].verdict(principal, host, r.Name)
	return v.allows(o, a.allowEveryone) || a.allowsBroker(principal, o, r.Type, v)
}

func (a *ACLs) allowsBroker(principal string, o Operation, t ResourceType, v verdict) bool {
	return o == ClusterAction && t == Cluster && v.deny&bit(o) == 0 && slices.Contains(a.brokers, principal)
}

// AnyResource reports whether the principal may do the operation on at least one resource of the type. InitProducerId asks
// for Write on any topic.
//
// As in Kafka, this has rules of its own. Only entries of the operation itself and of All count. With
// allow.everyone.if.no.acl.found, everything is allowed that a Deny entry for * does not deny. An Allow entry counts unless a Deny
// entry for the same literal name, or for a prefix of its name, covers it.
func (a *ACLs) AnyResource(principal, host string, o Operation, rt ResourceType) bool {
	if a.IsSuperUser(principal) {
		return true
	}
	if !a.decidable(principal, host, rt) || !o.valid() {
		return false
	}
	t := &a.types[rt]
	if t.wildcard != nil {
		allow, deny := t.wildcard.match(principal, host)
		if deny&bit(o) != 0 {
			return false
		}
		if allow&bit(o) != 0 {
			return true
		}
	}
	return a.allowEveryone || t.allowsAny(t.usage[principal], principal, host, o) || t.allowsAny(t.usage[EveryPrincipal], principal, host, o)
}

func (t *typeACLs) allowsAny(u *usage, principal, host string, o Operation) bool {
	if u == nil || u.allow[o] == 0 {
		return false
	}
	for p := range u.patterns {
		if allow, deny := p.match(principal, host); allow&bit(o) == 0 || deny&bit(o) != 0 && p.pattern.PatternType == Literal {
			continue
		}
		if !t.prefixDenies(principal, host, o, p.pattern.Name) {
			return true
		}
	}
	return false
}

func (t *typeACLs) prefixDenies(principal, host string, o Operation, name string) bool {
	for i := t.longestPrefix(name); i >= 0; i = t.prefixes[i].parent {
		if _, deny := t.prefixes[i].acls.match(principal, host); deny&bit(o) != 0 {
			return true
		}
	}
	return false
}

// Decider decides one operation of one principal on many resources of one type.
type Decider struct {
	acls            *ACLs
	principal, host string
	operation       Operation
	resourceType    ResourceType
	same, allowed   bool // whether the result is the same for all names, and which one it is
}

// Decider returns a Decider, which finds out first whether the result depends on the name. Metadata responses need a decision for
// each topic.
func (a *ACLs) Decider(principal, host string, o Operation, rt ResourceType) Decider {
	d := Decider{acls: a, principal: principal, host: host, operation: o, resourceType: rt}
	d.same, d.allowed = a.sameForAll(principal, host, o, rt)
	return d
}

// Allows is Decide for a name.
func (d *Decider) Allows(name string) bool {
	if d.same {
		return d.allowed && (name != "" || d.acls.IsSuperUser(d.principal))
	}
	return d.acls.Decide(d.principal, d.host, d.operation, Resource{d.resourceType, name})
}

// AllowsAll reports whether Allows is true for every name.
func (d *Decider) AllowsAll() bool { return d.same && d.allowed }

func (a *ACLs) sameForAll(principal, host string, o Operation, rt ResourceType) (same, allowed bool) {
	if a.IsSuperUser(principal) {
		return true, true
	}
	if !a.decidable(principal, host, rt) || !o.valid() {
		return true, false
	}
	t := &a.types[rt]
	if len(t.literals) == 0 && len(t.prefixes) == 0 {
		return true, a.allowEveryone
	}
	var v verdict
	v.add(t.wildcard, principal, host)
	if v.deny&bit(o) != 0 {
		return true, false
	}
	mine, everyones := t.usage[principal], t.usage[EveryPrincipal]
	if v.allow&impliedBy[o] != 0 {
		return !mine.denies(o) && !everyones.denies(o), true
	}
	// Without entries for *, names without any ACLs are allowed to everyone.
	return (v.found || !a.allowEveryone) && !mine.allows(o) && !everyones.allows(o), false
}

func (u *usage) denies(o Operation) bool { return u != nil && u.deny[o] > 0 }

func (u *usage) allows(o Operation) bool {
	if u == nil {
		return false
	}
	for other, n := range u.allow {
		if n > 0 && impliedBy[o]&bit(Operation(other)) != 0 {
			return true
		}
	}
	return false
}
