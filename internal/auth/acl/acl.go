// Package acl decides which principal may do what, with the ACLs that Kafka's AclAuthorizer keeps in ZooKeeper.
//
// ACLs is an immutable value: a reader decides with the one that it holds, and a change returns a new one. What cannot be
// decided is denied.
package acl

import (
	"slices"
	"strings"
)

// ResourceType is the type of a resource, with Kafka's code.
type ResourceType int8

// The types of resources that can have ACLs.
const (
	UnknownResourceType ResourceType = 0
	Topic               ResourceType = 2
	Group               ResourceType = 3
	Cluster             ResourceType = 4
	TransactionalID     ResourceType = 5
	DelegationToken     ResourceType = 6
	User                ResourceType = 7
)

// ClusterName is the name of the only resource of type Cluster.
const ClusterName = "kafka-cluster"

// ResourceTypes lists the types in the order of their codes.
var ResourceTypes = []ResourceType{Topic, Group, Cluster, TransactionalID, DelegationToken, User}

var resourceTypeNames = [...]string{"Unknown", "Any", "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"}

// String returns the name that znodes have.
func (t ResourceType) String() string { return nameOf(resourceTypeNames[:], int8(t)) }

func (t ResourceType) valid() bool { return t >= Topic && t <= User }

// PatternType says how the name of a pattern is compared with the name of a resource, with Kafka's code.
type PatternType int8

// The pattern types that ACLs are stored with.
const (
	UnknownPatternType PatternType = 0
	Literal            PatternType = 3
	Prefixed           PatternType = 4
)

var patternTypeNames = [...]string{"Unknown", "Any", "Match", "Literal", "Prefixed"}

func (t PatternType) String() string { return nameOf(patternTypeNames[:], int8(t)) }

// Operation is what a request does with a resource, with Kafka's code.
type Operation int8

// The operations. All stands for every operation in an entry.
const (
	UnknownOperation Operation = 0
	anyOperation     Operation = 1
	All              Operation = 2
	Read             Operation = 3
	Write            Operation = 4
	Create           Operation = 5
	Delete           Operation = 6
	Alter            Operation = 7
	Describe         Operation = 8
	ClusterAction    Operation = 9
	DescribeConfigs  Operation = 10
	AlterConfigs     Operation = 11
	IdempotentWrite  Operation = 12
	CreateTokens     Operation = 13
	DescribeTokens   Operation = 14
)

const operations = int(DescribeTokens) + 1

var operationNames = [operations]string{"Unknown", "Any", "All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction",
	"DescribeConfigs", "AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens"}

func (o Operation) String() string { return nameOf(operationNames[:], int8(o)) }

func (o Operation) valid() bool { return o >= All && o <= DescribeTokens }

// Permission says whether an entry allows or denies, with Kafka's code.
type Permission int8

// The permissions.
const (
	UnknownPermission Permission = 0
	anyPermission     Permission = 1
	Deny              Permission = 2
	Allow             Permission = 3
)

var permissionNames = [...]string{"Unknown", "Any", "Deny", "Allow"}

func (p Permission) String() string { return nameOf(permissionNames[:], int8(p)) }

func nameOf(names []string, code int8) string {
	if code < 0 || int(code) >= len(names) {
		code = 0
	}
	return names[code]
}

// codeOf compares names in any case, as Kafka does. It returns 0, Unknown, for other names.
func codeOf(names []string, name string) int8 {
	if code := slices.Index(names, name); code >= 0 {
		return int8(code)
	}
	name = strings.ToUpper(name)
	for code, n := range names {
		if strings.ToUpper(n) == name {
			return int8(code)
		}
	}
	return 0
}

// Resource is what a client uses. Its name is always literal.
type Resource struct {
	Type ResourceType
	Name string
}

// ClusterResource is the cluster itself.
var ClusterResource = Resource{Cluster, ClusterName}

// Wildcard is the name of the literal pattern that stands for every resource of its type.
const Wildcard = "*"

// Pattern is what the entries of one znode apply to.
type Pattern struct {
	Type        ResourceType
	PatternType PatternType
	Name        string
}

func (p Pattern) valid() bool {
	return p.Type.valid() && (p.PatternType == Literal || p.PatternType == Prefixed) && p.Name != ""
}

// EveryPrincipal and EveryHost are the only wildcards of entries. Both are compared as text: "User:a*" is a user's name.
const (
	EveryPrincipal = "User:*"
	EveryHost      = "*"
)

// Entry allows or denies an operation to a principal from a host.
type Entry struct {
	Principal  string // Type:name
	Host       string // an address as HostText writes it, or EveryHost
	Operation  Operation
	Permission Permission
}

// DenyEveryone returns the entries of a pattern whose own entries cannot be read.
func DenyEveryone() []Entry { return []Entry{{EveryPrincipal, EveryHost, All, Deny}} }
