package acl

// supported has the operations that each resource type can have.
var supported = [User + 1][]Operation{
	Topic:           {Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs},
	Group:           {Read, Delete, Describe},
	Cluster:         {Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, Alter, Describe},
	TransactionalID: {Describe, Write},
	DelegationToken: {Describe},
	User:            {CreateTokens, DescribeTokens},
}

// OperationsNotRequested is the field of authorized operations if the client did not request them.
const OperationsNotRequested int32 = -1 << 31

// AllOperations returns the field of authorized operations of a cluster without an authorizer. The code of an operation is its bit.
func AllOperations(t ResourceType) (field int32) {
	if t.valid() {
		for _, o := range supported[t] {
			field |= 1 << o
		}
	}
	return field
}

// AuthorizedOperations returns the operations that the principal may do on the resource, among those of its type, as Metadata and
// DescribeCluster responses have them.
func (a *ACLs) AuthorizedOperations(principal, host string, r Resource) (field int32) {
	if a.IsSuperUser(principal) {
		return AllOperations(r.Type)
	}
	if !a.decidable(principal, host, r.Type) || r.Name == "" {
		return 0
	}
	v := a.types[r.Type].verdict(principal, host, r.Name)
	for _, o := range supported[r.Type] {
		if v.allows(o, a.allowEveryone) || a.allowsBroker(principal, o, r.Type, v) {
			field |= 1 << o
		}
	}
	return field
}
