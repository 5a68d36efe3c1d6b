package conformance

import (
	"slices"
	"time"

	"baton/zkstore/jute"
)

var statCases = []Case{
	inSession("stat of a new node", func(e *Env, r *Raw) {
		from := time.Now().Add(-time.Minute).UnixMilli()
		r.ok(r.create(e.path("x"), "abc", 0))
		made := r.Zxid
		st := r.stat(e.path("x"))
		if st.Ctime < from || st.Ctime > time.Now().Add(time.Minute).UnixMilli() {
			e.Errorf("ctime %d", st.Ctime)
		}
		equal(e, "stat", st, jute.Stat{Czxid: made, Mzxid: made, Pzxid: made, Ctime: st.Ctime, Mtime: st.Ctime, DataLength: 3})
	}),
	inSession("stat after setData", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		before := r.stat(e.path("x"))
		st, _ := r.set(e.path("x"), "ab", 0)
		want := before
		want.Mzxid, want.Mtime, want.Version, want.DataLength = r.Zxid, st.Mtime, 1, 2
		equal(e, "stat", st, want)
		equal(e, "as read", r.stat(e.path("x")), want)
	}),
	inSession("stat of the parent after create and delete", func(e *Env, r *Raw) {
		before := r.stat(e.Root)
		r.ok(r.create(e.path("x"), "", 0))
		want := before
		want.Pzxid, want.Cversion, want.NumChildren = r.Zxid, 1, 1
		equal(e, "after create", r.stat(e.Root), want)
		r.ok(r.del(e.path("x"), 0))
		want.Pzxid, want.Cversion, want.NumChildren = r.Zxid, 2, 0
		equal(e, "after delete", r.stat(e.Root), want)
	}),
	inSession("stat of a grandparent does not change", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		before := r.stat(e.Root)
		r.ok(r.create(e.path("x/y"), "", 0))
		r.setOK(e.path("x"), "z")
		equal(e, "stat", r.stat(e.Root), before)
	}),
	inSession("stat after setACL", func(e *Env, r *Raw) {
		want := r.stat(e.Root)
		var st jute.Stat
		r.ok(r.do(jute.OpSetACL, &jute.SetACLRequest{Path: e.Root, ACL: jute.WorldACL(), Version: 0}, &st))
		want.Aversion = 1
		equal(e, "stat", st, want)
	}),
	inSession("zxids of writes count by one", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		first := r.Zxid
		r.setOK(e.path("x"), "")
		equal(e, "set", r.Zxid, first+1)
		r.ok(r.del(e.path("x"), -1))
		equal(e, "delete", r.Zxid, first+2)
	}),
	inSession("zxids of reads are that of the last write", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		first := r.Zxid
		r.readZxid(e.path("x"))
		equal(e, "get", r.Zxid, first)
		r.want(code(r.get(e.path("y"), false)), jute.NoNode)
		equal(e, "get of nothing", r.Zxid, first)
		var p jute.PathResponse
		r.ok(r.do(jute.OpSync, &jute.PathRequest{Path: e.Root}, &p))
		equal(e, "sync", r.Zxid, first)
	}),
	inSession("a failed write has a zxid", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 0))
		first := r.Zxid
		r.want(r.create(e.path("x"), "", 0), jute.NodeExists)
		equal(e, "failed", r.Zxid, first+1)
		r.want(r.del("bad", 0), jute.BadArguments)
		equal(e, "bad", r.Zxid, first+2)
	}),
	inSession("a session has a zxid", func(e *Env, r *Raw) {
		r.setOK(e.Root, "")
		first := r.Zxid
		o := e.Dial()
		o.readZxid(e.Root)
		equal(e, "begun", o.Zxid, first+1)
		o.ok(o.do(jute.OpCloseSession, nil, nil))
		equal(e, "closed", o.Zxid, first+2)
	}),
	inSession("ephemeralOwner", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 1))
		equal(e, "owner", r.stat(e.path("x")).EphemeralOwner, r.Session.SessionID)
	}),
}

var readCases = []Case{
	inSession("reads of nothing", func(e *Env, r *Raw) {
		for _, op := range []jute.Op{jute.OpExists, jute.OpGetData, jute.OpGetChildren, jute.OpGetChildren2} {
			r.want(r.do(op, &jute.PathWatchRequest{Path: e.path("x")}, nil), jute.NoNode)
			r.want(r.do(op, &jute.PathWatchRequest{Path: "x"}, nil), jute.NoNode)
			r.want(r.do(op, &jute.PathWatchRequest{Path: e.Root + "/"}, nil), jute.NoNode)
		}
		r.want(r.do(jute.OpGetACL, &jute.PathRequest{Path: e.path("x")}, nil), jute.NoNode)
	}),
	inSession("read of the empty path is the root", func(e *Env, r *Raw) {
		r.ok(code(r.get("", false)))
	}),
	inSession("exists with a zero byte", func(e *Env, r *Raw) {
		r.want(code(r.exists(e.path("a\x00"), false)), jute.BadArguments)
		r.want(code(r.get(e.path("a\x00"), false)), jute.NoNode)
	}),
	inSession("getChildren and getChildren2", func(e *Env, r *Raw) {
		var one jute.StringsResponse
		r.ok(r.do(jute.OpGetChildren, &jute.PathWatchRequest{Path: e.Root}, &one))
		equal(e, "none", len(one.Strings), 0)
		equal(e, "not null", one.Strings != nil, true)
		r.ok(r.create(e.path("x"), "", 0))
		r.ok(r.do(jute.OpGetChildren, &jute.PathWatchRequest{Path: e.Root}, &one))
		equalLists(e, "children", one.Strings, "x")
		var two jute.ChildrenResponse
		r.ok(r.do(jute.OpGetChildren2, &jute.PathWatchRequest{Path: e.Root}, &two))
		equalLists(e, "children", two.Children, "x")
		equal(e, "stat", two.Stat, r.stat(e.Root))
	}),
	inSession("children of the root", func(e *Env, r *Raw) {
		names, c := r.children("/zookeeper", false)
		r.ok(c)
		equalLists(e, "children", names, "config", "quota")
	}),
	inSession("sync answers with its path", func(e *Env, r *Raw) {
		var p jute.PathResponse
		r.ok(r.do(jute.OpSync, &jute.PathRequest{Path: e.path("nothing")}, &p))
		equal(e, "path", p.Path, e.path("nothing"))
	}),
	{Name: "getAllChildrenNumber", Min: v36, Op: jute.OpGetAllChildrenNumber, Body: &jute.PathRequest{Path: "/"}, Run: dialed(func(e *Env, r *Raw) {
		for _, p := range []string{"/a", "/a/b", "/a/b/c", "/d", "/ab"} {
			r.ok(r.create(e.Root+p, "", 0))
		}
		for p, want := range map[string]int32{"": 5, "/a": 2, "/d": 0} {
			var n jute.IntResponse
			r.ok(r.do(jute.OpGetAllChildrenNumber, &jute.PathRequest{Path: e.Root + p}, &n))
			equal(e, "below "+p, n.Value, want)
		}
		r.want(r.do(jute.OpGetAllChildrenNumber, &jute.PathRequest{Path: e.path("x")}, nil), jute.NoNode)
		var n, z jute.IntResponse
		r.ok(r.do(jute.OpGetAllChildrenNumber, &jute.PathRequest{Path: "/"}, &n))
		r.ok(r.do(jute.OpGetAllChildrenNumber, &jute.PathRequest{Path: "/zookeeper"}, &z))
		equal(e, "below /zookeeper", z.Value, 2)
		equal(e, "below the root", n.Value >= 9, true)
	})},
	{Name: "getEphemerals", Min: v36, Op: jute.OpGetEphemerals, Body: &jute.GetEphemeralsRequest{}, Run: dialed(func(e *Env, r *Raw) {
		r.ok(r.create(e.path("a"), "", 0))
		for _, p := range []string{"/a/x", "/ab", "/c"} {
			r.ok(r.create(e.Root+p, "", 1))
		}
		o := e.Dial()
		o.ok(o.create(e.path("other"), "", 1))
		ask := func(prefix *string, want ...string) {
			e.Helper()
			var rsp jute.StringsResponse
			r.ok(r.do(jute.OpGetEphemerals, &jute.GetEphemeralsRequest{Prefix: prefix}, &rsp))
			equalLists(e, "ephemerals", sorted(rsp.Strings), want...)
		}
		all := []string{e.path("a/x"), e.path("ab"), e.path("c")}
		root, some := "/", e.path("a")
		ask(nil, all...)
		ask(&root, all...)
		ask(&some, all[:2]...)
	})},
	{Name: "whoAmI", Min: v37, Op: jute.OpWhoAmI, Run: dialed(func(e *Env, r *Raw) {
		var w jute.WhoAmIResponse
		r.ok(r.do(jute.OpWhoAmI, nil, &w))
		equal(e, "one", len(w.Clients), 1)
		equal(e, "ip", w.Clients[0], jute.ClientInfo{Scheme: "ip", User: "127.0.0.1"})
		r.ok(r.auth("digest", "alice:secret"))
		r.ok(r.do(jute.OpWhoAmI, nil, &w))
		equal(e, "two", len(w.Clients), 2)
		equal(e, "digest", slices.Contains(w.Clients, jute.ClientInfo{Scheme: "digest", User: "alice"}), true)
	})},
	{Name: "reconfig is disabled", Min: v353, Run: dialed(func(e *Env, r *Raw) {
		r.want(r.do(jute.OpReconfig, &reconfig{}, nil), jute.ReconfigDisabled)
		r.setOK(e.Root, "the connection lives")
	})},
}

// reconfig is a request for dynamic reconfiguration without changes.
type reconfig struct{}

func (*reconfig) Append(b []byte) []byte {
	return jute.AppendLong(jute.AppendString(jute.AppendString(jute.AppendString(b, ""), ""), ""), -1)
}
func (*reconfig) Decode(*jute.Decoder) {}
