package conformance

import (
	"fmt"
	"strings"

	"baton/zkstore/jute"
)

var (
	v353 = Version{3, 5, 3}
	v36  = Version{3, 6, 0}
	v37  = Version{3, 7, 0}
	v38  = Version{3, 8, 0}
	v384 = Version{3, 8, 4}
)

// createFails is a case in which a create fails.
func createFails(name string, want jute.Code, flags int32, path func(e *Env) string) Case {
	return inSession("create "+name, func(e *Env, r *Raw) {
		r.want(r.create(path(e), "", flags), want)
	})
}

func literal(p string) func(*Env) string { return func(*Env) string { return p } }

func below(p string) func(*Env) string { return func(e *Env) string { return e.Root + p } }

var createCases = []Case{
	createFails("of what exists", jute.NodeExists, 0, below("")),
	createFails("of the root", jute.NodeExists, 0, literal("/")),
	createFails("of the root as an ephemeral", jute.NodeExists, 1, literal("/")),
	createFails("without a parent", jute.NoNode, 0, below("/no/child")),
	createFails("of an empty path", jute.BadArguments, 0, literal("")),
	createFails("of a relative path", jute.BadArguments, 0, literal("relative")),
	createFails("of a relative path with a parent", jute.NoNode, 0, literal("relative/child")),
	createFails("of a path with a slash at its end", jute.BadArguments, 0, below("/")),
	createFails("of a path with an empty name and no parent", jute.NoNode, 0, below("//x")),
	createFails("of the name dot", jute.BadArguments, 0, below("/.")),
	createFails("of the name dot dot", jute.BadArguments, 0, below("/..")),
	createFails("of a name with a control character", jute.BadArguments, 0, below("/a\x01b")),
	createFails("of a name with a zero byte", jute.BadArguments, 0, below("/a\x00b")),
	createFails("of a name with DEL", jute.BadArguments, 0, below("/a\x7fb")),
	createFails("of a name with C1 control", jute.BadArguments, 0, below("/a\u0085b")),
	createFails("of a name in the private area", jute.BadArguments, 0, below("/\ue000")),
	createFails("of a name with a special character", jute.BadArguments, 0, below("/\ufff0")),
	createFails("of a name beyond the basic plane", jute.BadArguments, 0, below("/\U0001f600")),
	createFails("with a negative flag", jute.BadArguments, -1, below("/x")),
	createFails("with a flag that is none", jute.BadArguments, 7, below("/x")),
	createFails("with a TTL flag", jute.Unimplemented, 5, below("/x")),
	createFails("with a sequential TTL flag", jute.Unimplemented, 6, below("/x")),
	inSession("create and read back", func(e *Env, r *Raw) {
		p, c := r.created(e.path("x"), "data", 0)
		r.ok(c)
		equal(e, "path", p, e.path("x"))
		d, c := r.get(p, false)
		r.ok(c)
		equal(e, "data", string(d.Data), "data")
		equal(e, "length", d.Stat.DataLength, 4)
	}),
	inSession("create with a name of letters of the world", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("żółć-日本語"), "", 0))
		c, _ := r.children(e.Root, false)
		equalLists(e, "children", c, "żółć-日本語")
	}),
	inSession("create with names that only begin with dots", func(e *Env, r *Raw) {
		for _, n := range []string{"...", ".a", "..a", "a..", "a.b"} {
			r.ok(r.create(e.path(n), "", 0))
		}
	}),
	inSession("create with null data", func(e *Env, r *Raw) {
		r.ok(r.do(jute.OpCreate, &jute.CreateRequest{Path: e.path("x"), ACL: jute.WorldACL()}, &jute.PathResponse{}))
		d, c := r.get(e.path("x"), false)
		r.ok(c)
		equal(e, "null", d.Data == nil, true)
	}),
	inSession("create with empty data", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		d, _ := r.get(e.path("x"), false)
		equal(e, "empty, not null", d.Data != nil && len(d.Data) == 0, true)
	}),
	inSession("create below an ephemeral", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 1))
		r.want(r.create(e.path("x/y"), "", 0), jute.NoChildrenForEphemerals)
	}),
	inSession("create without an ACL", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreate, &jute.CreateRequest{Path: e.path("x"), ACL: []jute.ACL{}}, nil), jute.InvalidACL)
	}),
	{Name: "create with a null ACL", Min: v36, Run: dialed(func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreate, &jute.CreateRequest{Path: e.path("x")}, nil), jute.InvalidACL)
	}), Older: dialed(func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreate, &jute.CreateRequest{Path: e.path("x")}, nil), jute.MarshallingError)
	})},
	inSession("create says BadArguments before InvalidACL", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreate, &jute.CreateRequest{Path: "x"}, nil), jute.BadArguments)
	}),
	inSession("create says InvalidACL before NoNode", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreate, &jute.CreateRequest{Path: e.path("no/x"), ACL: []jute.ACL{}}, nil), jute.InvalidACL)
	}),
}

var createKindCases = []Case{
	inSession("create sequential counts creations", func(e *Env, r *Raw) {
		p, _ := r.created(e.path("s-"), "", 2)
		equal(e, "first", p, e.path("s-0000000000"))
		r.ok(r.create(e.path("other"), "", 0))
		r.ok(r.del(e.path("other"), -1))
		p, _ = r.created(e.path("t-"), "", 2)
		equal(e, "after another was created and deleted", p, e.path("t-0000000002"))
	}),
	inSession("create sequential with no name", func(e *Env, r *Raw) {
		p, c := r.created(e.Root+"/", "", 2)
		r.ok(c)
		equal(e, "path", p, e.path("0000000000"))
	}),
	inSession("create sequential ephemeral", func(e *Env, r *Raw) {
		p, c := r.created(e.path("e-"), "", 3)
		r.ok(c)
		equal(e, "owner", r.stat(p).EphemeralOwner, r.Session.SessionID)
	}),
	inSession("create sequential survives a failed create", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("a"), "", 0))
		r.want(r.create(e.path("a"), "", 0), jute.NodeExists)
		p, _ := r.created(e.path("s"), "", 2)
		equal(e, "path", p, e.path("s0000000001"))
	}),
	inSession("create2 returns the Stat", func(e *Env, r *Raw) {
		var rsp jute.PathStatResponse
		r.ok(r.do(jute.OpCreate2, &jute.CreateRequest{Path: e.path("x"), Data: []byte("abc"), ACL: jute.WorldACL()}, &rsp))
		equal(e, "stat", rsp.Stat, r.stat(e.path("x")))
		equal(e, "length", rsp.Stat.DataLength, 3)
	}),
	inSession("create2 of an ephemeral sequential", func(e *Env, r *Raw) {
		var rsp jute.PathStatResponse
		r.ok(r.do(jute.OpCreate2, &jute.CreateRequest{Path: e.path("x"), ACL: jute.WorldACL(), Flags: 3}, &rsp))
		equal(e, "path", rsp.Path, e.path("x0000000000"))
		equal(e, "owner", rsp.Stat.EphemeralOwner, r.Session.SessionID)
	}),
	inSession("create2 that fails has no body", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreate2, &jute.CreateRequest{Path: e.Root, ACL: jute.WorldACL()}, nil), jute.NodeExists)
	}),
	inSession("container", func(e *Env, r *Raw) {
		var rsp jute.PathStatResponse
		r.ok(r.do(jute.OpCreateContainer, &jute.CreateRequest{Path: e.path("c"), ACL: jute.WorldACL(), Flags: 4}, &rsp))
		equal(e, "owner", rsp.Stat.EphemeralOwner, 0) // clients do not see that it is a container
		r.ok(r.create(e.path("c/x"), "", 0))
	}),
	inSession("container without children stays until it has had some", func(e *Env, r *Raw) {
		for _, n := range []string{"never", "once"} {
			r.ok(r.do(jute.OpCreateContainer, &jute.CreateRequest{Path: e.path(n), ACL: jute.WorldACL(), Flags: 4}, &jute.PathStatResponse{}))
		}
		r.ok(code(r.exists(e.path("once"), true)))
		r.ok(r.create(e.path("once/x"), "", 0))
		r.ok(r.del(e.path("once/x"), -1))
		r.awaitEvents(1)
		equalLists(e, "events", r.Seen, "deleted "+e.path("once"))
		r.ok(code(r.exists(e.path("never"), false)))
	}),
	inSession("create with the container flag only is plain", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("c"), "", 4))
		equal(e, "owner", r.stat(e.path("c")).EphemeralOwner, 0)
	}),
	{Name: "createTTL is not enabled", Min: v353, Run: dialed(func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreateTTL, &jute.CreateRequest{Path: e.path("x"), ACL: jute.WorldACL(), Flags: 5, HasTTL: true, TTL: 1000}, nil), jute.Unimplemented)
	})},
	inSession("createTTL with a flag that has none", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpCreateTTL, &jute.CreateRequest{Path: e.path("x"), ACL: jute.WorldACL(), HasTTL: true, TTL: 1000}, nil), jute.BadArguments)
	}),
}

var nodeCases = []Case{
	inSession("delete", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		r.ok(r.del(e.path("x"), 0))
		r.want(code(r.exists(e.path("x"), false)), jute.NoNode)
	}),
	inSession("delete of nothing", func(e *Env, r *Raw) {
		r.want(r.del(e.path("x"), -1), jute.NoNode)
		r.want(r.del(e.path("x/y"), -1), jute.NoNode)
	}),
	inSession("delete of another version", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		r.want(r.del(e.path("x"), 1), jute.BadVersion)
		r.want(r.del(e.path("x"), -2), jute.BadVersion)
		r.ok(r.del(e.path("x"), -1))
	}),
	inSession("delete with children", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		r.want(r.del(e.Root, 0), jute.NotEmpty)
	}),
	inSession("delete says BadVersion before NotEmpty", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		r.want(r.del(e.Root, 5), jute.BadVersion)
	}),
	inSession("delete of special nodes", func(e *Env, r *Raw) {
		for _, p := range []string{"/", "/zookeeper", "/zookeeper/quota"} {
			r.want(r.del(p, -1), jute.BadArguments)
		}
	}),
	inSession("delete of a relative path", func(e *Env, r *Raw) {
		r.want(r.del("x", -1), jute.BadArguments)
		r.want(r.del("", -1), jute.BadArguments)
	}),
	inSession("delete of a path with a slash at its end", func(e *Env, r *Raw) {
		r.want(r.del(e.Root+"/", -1), jute.NoNode)
	}),
	inSession("setData counts versions", func(e *Env, r *Raw) {
		for i := range int32(3) {
			st, c := r.set(e.Root, strings.Repeat("x", int(i)), i)
			r.ok(c)
			equal(e, "version", st.Version, i+1)
			equal(e, "length", st.DataLength, i)
		}
		r.want(code(r.set(e.Root, "", 2)), jute.BadVersion)
	}),
	inSession("setData of nothing", func(e *Env, r *Raw) {
		r.want(code(r.set(e.path("x"), "", -1)), jute.NoNode)
	}),
	inSession("setData of bad paths", func(e *Env, r *Raw) {
		for _, p := range []string{"", "x", e.Root + "/", e.Root + "//x", e.path("."), e.path("a\x00")} {
			r.want(code(r.set(p, "", -1)), jute.BadArguments)
		}
	}),
	inSession("setData to null", func(e *Env, r *Raw) {
		var st jute.Stat
		r.ok(r.do(jute.OpSetData, &jute.SetDataRequest{Path: e.Root, Version: -1}, &st))
		equal(e, "length", st.DataLength, 0)
		d, _ := r.get(e.Root, false)
		equal(e, "null", d.Data == nil, true)
	}),
	inSession("setData of the root", func(e *Env, r *Raw) {
		before := r.stat("/").Version
		st, c := r.set("/", "x", before)
		r.ok(c)
		equal(e, "version", st.Version, before+1)
		r.setOK("/", "")
	}),
	inSession("setData with equal data is a change", func(e *Env, r *Raw) {
		before := r.stat(e.Root)
		r.setOK(e.Root, "root")
		after := r.stat(e.Root)
		equal(e, "versions apart", after.Version-before.Version, 1)
		equal(e, "mzxid moved", after.Mzxid > before.Mzxid, true)
	}),
	inSession("delete and create begins anew", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		r.setOK(e.path("x"), "y")
		before := r.stat(e.path("x"))
		r.ok(r.del(e.path("x"), 1))
		r.ok(r.create(e.path("x"), "", 0))
		after := r.stat(e.path("x"))
		equal(e, "version", after.Version, 0)
		equal(e, "czxid moved", after.Czxid > before.Czxid, true)
	}),
	inSession("large data", func(e *Env, r *Raw) {
		big := strings.Repeat("x", 900_000)
		r.ok(r.create(e.path("x"), big, 0))
		d, c := r.get(e.path("x"), false)
		r.ok(c)
		equal(e, "equal", string(d.Data) == big, true)
	}),
	inSession("many children", func(e *Env, r *Raw) {
		var want []string
		for i := range 300 {
			want = append(want, fmt.Sprintf("n%03d", i))
			r.ok(r.create(e.path(want[i]), "", 0))
		}
		got, c := r.children(e.Root, false)
		r.ok(c)
		equalLists(e, "children", got, want...)
	}),
}
