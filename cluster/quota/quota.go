// Package quota limits how many partitions per second a client may create and delete: the controller_mutation_rate
// quotas (KIP-599), as Kafka 3.9 applies them in ZooKeeper mode. The package is pure. The caller passes the time, in
// milliseconds of one clock.
package quota

// Client identifies the sender of a request: the principal's name, which is ANONYMOUS without authentication, and the
// client id, which is empty if the request has none.
type Client struct{ User, ID string }

// Entity is the quota entity that a limit applies to: a user, a client id, or a client id of a user.
type Entity struct{ User, Client Scope }

// Scope is one part of an entity. The zero value matches every name, and all of them share one limit.
type Scope struct {
	Kind Kind
	Name string // if Kind is Named
}

// Kind is the kind of a Scope.
type Kind uint8

// The kinds of a Scope. Default matches each name without a limit of its own, and each of them gets a separate token
// bucket.
const (
	Any Kind = iota
	Named
	Default
)

// NamedScope returns the scope that matches one name.
func NamedScope(name string) Scope { return Scope{Named, name} }

// Limiter holds the limits and a token bucket for each client that has one. Use New to create it.
type Limiter struct {
	limits  map[Entity]float64
	buckets map[Client]*bucket
	pruneAt int // remove unneeded buckets when there are this many
}

// New returns a limiter without limits.
func New() *Limiter {
	return &Limiter{limits: map[Entity]float64{}, buckets: map[Client]*bucket{}, pruneAt: minPrune}
}

// Set changes an entity's limit, in partitions per second. nil removes it. The tokens left in its buckets stay.
func (l *Limiter) Set(e Entity, rate *float64) {
	if rate == nil {
		delete(l.limits, e)
		return
	}
	l.limits[e] = *rate
}

// limit returns the most specific limit of a client, in Kafka's order of precedence, and the owner of the token
// bucket. A limit for a user has one bucket, whatever the client ids, and a limit for a client id has one bucket,
// whatever the users.
func (l *Limiter) limit(c Client) (rate float64, owner Client, ok bool) {
	user, id := NamedScope(c.User), NamedScope(c.ID)
	deflt := Scope{Kind: Default}
	for _, e := range [...]Entity{
		{user, id}, {user, deflt}, {User: user},
		{deflt, id}, {deflt, deflt}, {User: deflt},
		{Client: id}, {Client: deflt},
	} {
		if rate, ok = l.limits[e]; !ok {
			continue
		}
		if e.User.Kind != Any {
			owner.User = c.User
		}
		if e.Client.Kind != Any {
			owner.ID = c.ID
		}
		return rate, owner, true
	}
	return 0, owner, false
}

// Charge takes tokens for partitions from the client's bucket. A strict client is refused, and not charged, while the
// bucket is below zero. Other clients are always served, and have to wait afterwards if the bucket is below zero.
// waitMS is the time until it is not, in milliseconds. window is the capacity of a bucket, as the number of
// milliseconds in which it fills.
func (l *Limiter) Charge(now, window int64, c Client, strict bool, partitions int) (waitMS int64, ok bool) {
	rate, owner, limited := l.limit(c)
	if !limited {
		return 0, true
	}
	b := l.buckets[owner]
	if b == nil {
		l.prune(now, window)
		b = &bucket{tokens: rate * seconds(window), refilledAt: now}
		l.buckets[owner] = b
	}
	b.lastClient = c
	b.refill(now, window, rate)
	if strict && b.tokens < 0 {
		return b.waitMS(rate), false
	}
	b.tokens -= float64(partitions)
	if strict || b.tokens >= 0 {
		return 0, true
	}
	return b.waitMS(rate), true
}
