package coresim

import (
	"maps"
	"slices"

	"baton/controller/api"
	"baton/testbed/judge"
)

// In a run with users, clients set and remove SCRAM credentials. Each user of a request gets one result, and nothing invalid is stored.

func (s *sim) withUsers() {
	s.zk.users = map[string]map[string]string{}
	s.addFaults((*sim).alterScram)
}

// alterScram sends a request of which some parts may be invalid.
func (s *sim) alterScram() {
	b := pick(&s.r, s.batons)
	if !b.up {
		return
	}
	var body api.AlterScram
	for range 1 + s.r.n(3) {
		user, mechanism := pick(&s.r, []string{"ann", "ann", "bob", "bob", ""}), pick(&s.r, []api.ScramMechanism{1, 1, 2, 2, 3})
		if s.r.chance(30) {
			body.Deletions = append(body.Deletions, api.ScramDeletion{User: user, Mechanism: mechanism})
			continue
		}
		id := s.freshID()
		body.Upsertions = append(body.Upsertions, api.ScramUpsertion{User: user, Mechanism: mechanism,
			Iterations: pick(&s.r, []int32{4096, 4096, 8192, 16384, 1, 20_000}), Salt: id[:8], Salted: id[8:]})
	}
	s.callBaton(b, body, func(r api.ReplyBody) { s.checkScram(body, r) })
}

func (s *sim) checkScram(body api.AlterScram, r api.ReplyBody) {
	reply, ok := r.(api.AlterScramReply)
	if ok && !slices.EqualFunc(reply.Users, body.Users(), func(u api.ScramUser, name string) bool { return u.User == name }) {
		s.failf(judge.C, "the users %q are answered with %+v", body.Users(), reply.Users)
	}
}

func (z *zookeeper) alterUser(r api.Result, w api.AlterUser) api.Result {
	if _, invalid := w.Set[""]; invalid || w.User == "" || slices.Contains(w.Remove, "") {
		z.s.failf(judge.A, "a Baton writes an invalid credential: %+v", w)
	}
	config := map[string]string{}
	maps.Copy(config, z.users[w.User])
	for _, key := range w.Remove {
		if config[key] == "" {
			z.s.mark("credential-missing")
			r.Outcome = api.Conflict
			return r
		}
		delete(config, key)
	}
	maps.Copy(config, w.Set)
	z.s.mark("credential-written")
	z.users[w.User], r.Written = config, true
	z.tick()
	return r
}
