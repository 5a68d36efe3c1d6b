package clients

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

// scramMechanisms are the mechanisms that brokers support: the key in /config/users/<user>, and the hash function.
var scramMechanisms = map[api.ScramMechanism]struct {
	name string
	hash func() hash.Hash
}{
	1: {"SCRAM-SHA-256", sha256.New},
	2: {"SCRAM-SHA-512", sha512.New},
}

const (
	minScramIterations = 4096
	maxScramIterations = 16384
)

// ScramChanges is the open AlterScram calls.
type ScramChanges struct {
	base
	calls []*scramCall
}

// scramCall is one call that is not answered yet.
type scramCall struct {
	token uint64
	reply api.AlterScramReply // a user has REQUEST_TIMED_OUT until the result of the write
	open  int                 // users whose credentials are being written
}

// Alter checks each user in Kafka's order: first for invalid credentials, then for duplicates. Whether a credential to remove exists
// is checked by the write. All changes of one user are applied, or none.
func (sc *ScramChanges) Alter(token uint64, b api.AlterScram) {
	c := &scramCall{token: token}
	refused := scramRefusals(b)
	writes := scramWrites(b)
	for _, user := range b.Users() {
		r := api.ScramUser{User: user, Err: kerr.RequestTimedOut}
		if no := refused[user]; no != nil {
			r.Err, r.Message = no.Code, no.Text
			delete(writes, user)
		}
		c.reply.Users = append(c.reply.Users, r)
	}
	c.open = len(writes)
	if c.open == 0 {
		sc.env.Reply(token, c.reply)
		return
	}
	sc.calls = append(sc.calls, c)
	for i, r := range c.reply.Users {
		if w, ok := writes[r.User]; ok {
			sc.env.Write(w, func(res api.Result) { sc.written(c, i, res) })
		}
	}
}

// written handles the result for the user at index i, and answers the call after the last one. The errors are Kafka's.
func (sc *ScramChanges) written(c *scramCall, i int, w api.Result) {
	r := &c.reply.Users[i]
	switch w.Outcome {
	case api.Applied:
		r.Err = nil
	case api.Conflict:
		r.Err, r.Message = kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist"
	case api.Failed:
		r.Err = kerr.UnknownServerError
		sc.env.Note(api.Note{Kind: api.NoteWriteFailed, Broker: -1, Text: fmt.Sprintf("credentials of user %q: %s", r.User, w.Reason)})
	}
	c.open--
	if c.open == 0 {
		sc.calls = slices.DeleteFunc(sc.calls, func(other *scramCall) bool { return other == c })
		sc.env.Reply(c.token, c.reply)
	}
}

// EndCalls answers the calls that may have changed a credential, because the term ends. The others get NOT_CONTROLLER, and are repeated.
func (sc *ScramChanges) EndCalls(unwritten bool) {
	for _, c := range sc.calls {
		if !unwritten || slices.ContainsFunc(c.reply.Users, func(u api.ScramUser) bool { return u.Err == nil }) {
			sc.env.Reply(c.token, c.reply)
		}
	}
}

// scramRefusals returns the error of each user whose part of the request is invalid. The messages are Kafka's. As in Kafka, a later error
// of a user replaces an earlier one, and a duplicate counts only without another error.
func scramRefusals(b api.AlterScram) map[string]*kernel.Rejection {
	out := map[string]*kernel.Rejection{}
	named := func(user string, mechanism api.ScramMechanism) bool {
		if user == "" {
			out[user] = kernel.Refuse(kerr.UnacceptableCredential, "Username must not be empty")
			return false
		}
		if _, ok := scramMechanisms[mechanism]; !ok {
			out[user] = kernel.Refuse(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
			return false
		}
		return true
	}
	for _, d := range b.Deletions {
		named(d.User, d.Mechanism)
	}
	for _, u := range b.Upsertions {
		switch ok := named(u.User, u.Mechanism); {
		case ok && u.Iterations > maxScramIterations:
			out[u.User] = kernel.Refuse(kerr.UnacceptableCredential, "Too many iterations")
		case ok && u.Iterations < minScramIterations:
			out[u.User] = kernel.Refuse(kerr.UnacceptableCredential, "Too few iterations")
		}
	}
	type pair struct {
		user      string
		mechanism api.ScramMechanism
	}
	seen := map[pair]bool{}
	once := func(p pair) {
		if seen[p] && out[p.user] == nil {
			out[p.user] = kernel.Refuse(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
		}
		seen[p] = true
	}
	for _, d := range b.Deletions {
		once(pair{d.User, d.Mechanism})
	}
	for _, u := range b.Upsertions {
		once(pair{u.User, u.Mechanism})
	}
	return out
}

// scramWrites returns one write for each user, including users with errors. The caller has to drop those. One write makes all changes of a
// user atomic.
func scramWrites(b api.AlterScram) map[string]api.AlterUser {
	out := map[string]api.AlterUser{}
	for _, d := range b.Deletions {
		w := out[d.User]
		w.User, w.Remove = d.User, append(w.Remove, scramMechanisms[d.Mechanism].name)
		out[d.User] = w
	}
	for _, u := range b.Upsertions {
		w := out[u.User]
		if w.Set == nil {
			w.Set = map[string]string{}
		}
		if mech, ok := scramMechanisms[u.Mechanism]; ok {
			w.Set[mech.name] = credential(mech.hash, u)
		}
		w.User = u.User
		out[u.User] = w
	}
	return out
}

// credential returns what brokers store of a password: the stored key and the server key of RFC 5802.
func credential(h func() hash.Hash, u api.ScramUpsertion) string {
	key := func(name string) []byte {
		mac := hmac.New(h, u.Salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored := h()
	stored.Write(key("Client Key"))
	text := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("salt=%s,stored_key=%s,server_key=%s,iterations=%d", text(u.Salt), text(stored.Sum(nil)), text(key("Server Key")),
		u.Iterations)
}
