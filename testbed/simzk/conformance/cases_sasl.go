package conformance

import (
	"bytes"
	"slices"

	"baton/zkstore/jute"
	"baton/zkstore/jute/digestmd5"
)

// Users can log in to every server that the cases run on: passwords by names.
var Users = map[string]string{"kafka": "secret", "other": "secret"}

// sasl sends one message of a login and returns the answer.
func (r *Raw) sasl(token []byte) ([]byte, jute.Code) {
	r.Helper()
	h, body, err := r.Reply(r.Send(jute.OpSASL, &jute.SASLToken{Token: token}))
	if err != nil {
		r.Fatal("sasl:", err)
	}
	var answer jute.SASLToken
	d := jute.NewDecoder(body)
	if answer.Decode(d); d.Err() != nil || len(d.Rest()) != 0 || h.Zxid != 0 {
		r.Errorf("sasl: header %+v, %v, %d bytes left over", h, d.Err(), len(d.Rest()))
	}
	return answer.Token, h.Err
}

// login does a whole exchange.
func (r *Raw) login(user, password string) jute.Code {
	r.Helper()
	challenge, c := r.sasl([]byte{})
	r.ok(c)
	response, proof, err := digestmd5.Respond(challenge, user, password, digestmd5.NewNonce())
	if err != nil {
		r.Fatal(err)
	}
	answer, c := r.sasl(response)
	if c == jute.OK {
		equal(r, "proof", string(answer), string(proof))
	} else {
		equal(r, "token with an error", answer == nil, true)
	}
	return c
}

var saslCases = []Case{
	inTwoSessions("sasl login", func(e *Env, r, o *Raw) {
		r.ok(r.login("kafka", "secret"))
		r.ok(r.createWith(e.path("x"), auth, world(jute.PermRead)))
		got, c := o.acl(e.path("x"))
		o.ok(c)
		equal(e, "acl", slices.Equal(got, []jute.ACL{{Perms: 31, Scheme: "sasl", ID: "kafka"}, world(jute.PermRead)}), true)
		o.want(code(o.set(e.path("x"), "", -1)), jute.NoAuth)
		o.ok(o.login("other", "secret"))
		o.want(code(o.set(e.path("x"), "", -1)), jute.NoAuth)
		r.ok(code(r.set(e.path("x"), "", -1)))
	}),
	inSession("sasl wrong password", func(e *Env, r *Raw) {
		r.want(r.login("kafka", "wrong"), jute.AuthFailed)
		r.wantClosed()
	}),
	inSession("sasl unknown user", func(e *Env, r *Raw) {
		r.want(r.login("nobody", ""), jute.AuthFailed)
		r.wantClosed()
	}),
	inSession("sasl first message with content", func(e *Env, r *Raw) {
		challenge, c := r.sasl([]byte("x"))
		r.ok(c)
		equal(e, "challenge", bytes.HasPrefix(challenge, []byte("realm=")), true)
	}),
	inSession("sasl second login on a connection", func(e *Env, r *Raw) {
		r.ok(r.login("kafka", "secret"))
		r.want(code(r.sasl([]byte{})), jute.AuthFailed)
		r.wantClosed()
	}),
	inSession("sasl and digest identities together", func(e *Env, r *Raw) {
		r.ok(r.login("kafka", "secret"))
		r.ok(r.auth("digest", "alice:secret"))
		r.ok(r.createWith(e.path("x"), auth))
		got, _ := r.acl(e.path("x"))
		schemes := []string{}
		for _, a := range got {
			schemes = append(schemes, a.Scheme)
		}
		slices.Sort(schemes)
		equalLists(e, "schemes", schemes, "digest", "sasl")
	}),
	inSession("sasl ids in an acl", func(e *Env, r *Raw) {
		for id, want := range map[string]jute.Code{"kafka": jute.OK, "a/b": jute.OK, "a/b@R": jute.OK, "a@R": jute.OK, "": jute.OK, "a@b@c": jute.InvalidACL,
			"a/b/c@R": jute.InvalidACL} {
			if c := r.createWith(e.path("x"), jute.ACL{Perms: 31, Scheme: "sasl", ID: id}); c != want {
				e.Errorf("%q: %v, want %v", id, c, want)
			} else if c == jute.OK {
				r.ok(r.del(e.path("x"), -1))
			}
		}
	}),
}
