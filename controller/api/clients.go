package api

import (
	"baton/cluster/quota"
	"baton/epoch"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Caller is the client of a call to which a quota on controller_mutation_rate may apply. While the client is over its quota, a Strict call
// is rejected; any other only gets a throttle time.
type Caller struct {
	quota.Client
	Strict bool
}

// QuotasChanged reports quotas on controller_mutation_rate that were read from /config/users and /config/clients.
type QuotasChanged struct {
	Read []QuotaRead
	Bad  []Bad // all quota znodes that cannot be parsed; their last valid quotas stay in force
}

func (QuotasChanged) event() {}

// QuotaRead is an entity's quota in partitions per second, nil if it has none.
type QuotaRead struct {
	Entity quota.Entity
	Rate   *float64
}

// AllocateProducerIDs (API key 67): a broker requests the next block of producer ids.
type AllocateProducerIDs struct {
	Broker      int32
	BrokerEpoch epoch.Broker
}

func (AllocateProducerIDs) call() {}

// AllocateProducerIDsReply has the block.
type AllocateProducerIDsReply struct {
	Err    *kerr.Error
	Start  int64
	Length int32
}

func (AllocateProducerIDsReply) reply() {}

// NextProducerIDs allocates the next block of 1000 ids in /latest_producer_id_block.
type NextProducerIDs struct {
	Broker int32
	// AboveClock: the block begins above a floor that grows with time, because the znode may be from a backup.
	AboveClock bool
}

func (NextProducerIDs) write() {}

// AlterUser changes some keys of /config/users/<user>, and notifies the brokers. If a key to remove does not exist, the result is a
// Conflict, and nothing is changed.
type AlterUser struct {
	User   string
	Remove []string
	Set    map[string]string
}

func (AlterUser) write() {}

// ScramMechanism is the number of a mechanism in requests (KIP-554).
type ScramMechanism int8

// AlterScram (API 51) removes and sets credentials of users.
type AlterScram struct {
	Deletions  []ScramDeletion
	Upsertions []ScramUpsertion
}

func (AlterScram) call() {}

// Users lists all users in the request, each once.
func (b AlterScram) Users() []string {
	var out []string
	seen := map[string]bool{}
	add := func(user string) {
		if !seen[user] {
			seen[user] = true
			out = append(out, user)
		}
	}
	for _, d := range b.Deletions {
		add(d.User)
	}
	for _, u := range b.Upsertions {
		add(u.User)
	}
	return out
}

// ScramDeletion removes a user's credential.
type ScramDeletion struct {
	User      string
	Mechanism ScramMechanism
}

// ScramUpsertion sets a user's credential. Clients send the salted hash of the password instead of the password: Salted.
type ScramUpsertion struct {
	User         string
	Mechanism    ScramMechanism
	Iterations   int32
	Salt, Salted []byte
}

// AlterScramReply has one entry for each user of the request, in the order of their first mention, deletions before upsertions.
type AlterScramReply struct{ Users []ScramUser }

func (AlterScramReply) reply() {}

// ScramUser is the result for one user. Message explains Err, and may be empty.
type ScramUser struct {
	User    string
	Err     *kerr.Error
	Message string
}
