package conformance

import (
	"fmt"
	"slices"

	"baton/zkstore/jute"
)

func mCreate(path string, flags int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCreate, Request: &jute.CreateRequest{Path: path, Data: []byte{}, ACL: jute.WorldACL(), Flags: flags}}
}

func mCreate2(path string) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCreate2, Request: &jute.CreateRequest{Path: path, ACL: jute.WorldACL()}}
}

func mContainer(path string) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCreateContainer, Request: &jute.CreateRequest{Path: path, ACL: jute.WorldACL(), Flags: 4}}
}

func mDelete(path string, v int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpDelete, Request: &jute.PathVersionRequest{Path: path, Version: v}}
}

func mSet(path, data string, v int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpSetData, Request: &jute.SetDataRequest{Path: path, Data: []byte(data), Version: v}}
}

func mCheck(path string, v int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCheck, Request: &jute.PathVersionRequest{Path: path, Version: v}}
}

// results returns the results of a multi as text, without Stats.
func results(rs []jute.MultiResult) []string {
	var out []string
	for _, r := range rs {
		s := r.Op.String()
		switch rsp := r.Response.(type) {
		case *jute.PathResponse:
			s += " " + rsp.Path
		case *jute.PathStatResponse:
			s += " " + rsp.Path
		}
		if r.Op == jute.OpError {
			s = fmt.Sprint(int(r.Err))
		}
		out = append(out, s)
	}
	return out
}

// failingMulti is a case in which a multi fails with these codes and must not change anything.
func failingMulti(name string, want []jute.Code, ops func(e *Env) []jute.MultiOp) Case {
	return inSession("multi "+name, func(e *Env, r *Raw) {
		r.ok(r.create(e.path("a"), "a", 0))
		root, a := r.stat(e.Root), r.stat(e.path("a"))
		zxid := r.Zxid
		var codes []string
		for _, c := range want {
			codes = append(codes, fmt.Sprint(int(c)))
		}
		equalLists(e, "results", results(r.multi(ops(e)...)), codes...)
		equal(e, "zxid", r.Zxid, zxid+1)
		equal(e, "the root's stat", r.stat(e.Root), root)
		equal(e, "a's stat", r.stat(e.path("a")), a)
		d, _ := r.get(e.path("a"), false)
		equal(e, "a's data", string(d.Data), "a")
		p, _ := r.created(e.path("s"), "", 2)
		equal(e, "the next number", p, e.path("s0000000001"))
	})
}

func multiCases() []Case {
	ok, ri := jute.OK, jute.RuntimeInconsistency
	cases := []Case{
		failingMulti("whose first fails", []jute.Code{jute.NoNode, ri, ri}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mCheck(e.path("no"), 0), mCreate(e.path("b"), 0), mSet(e.path("a"), "x", -1)}
		}),
		failingMulti("whose last fails", []jute.Code{ok, ok, ok, jute.BadVersion}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mCreate(e.path("b"), 0), mSet(e.path("a"), "x", 0), mCreate(e.path("b/c"), 1), mCheck(e.path("a"), 0)}
		}),
		failingMulti("whose middle fails", []jute.Code{ok, jute.NodeExists, ri}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mDelete(e.path("a"), -1), mCreate(e.Root, 0), mCreate(e.path("c"), 0)}
		}),
		failingMulti("that creates twice", []jute.Code{ok, jute.NodeExists}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mCreate(e.path("b"), 0), mCreate(e.path("b"), 0)}
		}),
		failingMulti("that deletes twice", []jute.Code{ok, jute.NoNode}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mDelete(e.path("a"), -1), mDelete(e.path("a"), -1)}
		}),
		failingMulti("that deletes what it gave a child", []jute.Code{ok, jute.NotEmpty}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mCreate(e.path("a/b"), 0), mDelete(e.path("a"), -1)}
		}),
		failingMulti("that creates below its own ephemeral", []jute.Code{ok, jute.NoChildrenForEphemerals}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mCreate(e.path("b"), 1), mCreate(e.path("b/c"), 0)}
		}),
		failingMulti("with a bad path", []jute.Code{ok, jute.BadArguments}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mCreate(e.path("b"), 2), mCreate("bad", 0)}
		}),
		failingMulti("with a TTL node", []jute.Code{ok, jute.Unimplemented}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mCreate(e.path("b"), 0), {Op: jute.OpCreateTTL,
				Request: &jute.CreateRequest{Path: e.path("c"), ACL: jute.WorldACL(), Flags: 5, HasTTL: true, TTL: 9}}}
		}),
		failingMulti("that deletes and creates again, then fails", []jute.Code{ok, ok, ok, jute.BadVersion}, func(e *Env) []jute.MultiOp {
			return []jute.MultiOp{mDelete(e.path("a"), 0), mCreate(e.path("a"), 1), mSet(e.path("a"), "z", 0), mCheck(e.path("a"), 0)}
		}),
	}
	return append(cases, multiMoreCases...)
}

var multiMoreCases = []Case{
	inSession("multi of nothing", func(e *Env, r *Raw) {
		r.setOK(e.Root, "")
		zxid := r.Zxid
		equal(e, "results", len(r.multi()), 0)
		equal(e, "zxid", r.Zxid, zxid+1)
	}),
	inSession("multi of all kinds", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("gone"), "", 0))
		rs := r.multi(mCheck(e.Root, 0), mCreate(e.path("a"), 0), mCreate(e.path("s"), 2),
			mSet(e.path("a"), "xy", 0), mDelete(e.path("gone"), 0))
		equalLists(e, "results", results(rs), "check", "create "+e.path("a"), "create "+e.path("s0000000002"), "setData", "delete")
		equal(e, "the Stat of setData", *rs[3].Response.(*jute.Stat), r.stat(e.path("a")))
	}),
	{Name: "multi with create2", Min: v38, Run: dialed(func(e *Env, r *Raw) {
		rs := r.multi(mCreate2(e.path("b")))
		equalLists(e, "results", results(rs), "create2 "+e.path("b"))
		if e.Failed() {
			return
		}
		equal(e, "the Stat", rs[0].Response.(*jute.PathStatResponse).Stat, r.stat(e.path("b")))
	}), Older: dialed(func(e *Env, r *Raw) {
		equalLists(e, "results", results(r.multi(mCreate2(e.path("b")))), "create "+e.path("b")) // without a Stat
	})},
	inSession("multi has one zxid", func(e *Env, r *Raw) {
		r.multi(mCreate(e.path("a"), 0), mCreate(e.path("b"), 0), mSet(e.path("a"), "x", -1), mSet(e.Root, "", -1))
		a, b, root := r.stat(e.path("a")), r.stat(e.path("b")), r.stat(e.Root)
		for _, z := range []int64{a.Czxid, a.Mzxid, b.Czxid, root.Mzxid, root.Pzxid} {
			equal(e, "zxid", z, r.Zxid)
		}
		equal(e, "cversion", root.Cversion, 2)
	}),
	inSession("multi sees its own changes", func(e *Env, r *Raw) {
		rs := r.multi(mCreate(e.path("a"), 0), mSet(e.path("a"), "1", 0), mSet(e.path("a"), "2", 1), mCheck(e.path("a"), 2),
			mCreate(e.path("a/b"), 0), mDelete(e.path("a/b"), 0), mDelete(e.path("a"), 2), mCreate(e.path("a"), 0))
		equal(e, "results", len(rs), 8)
		equal(e, "version", r.stat(e.path("a")).Version, 0)
		equal(e, "cversion", r.stat(e.Root).Cversion, 3)
	}),
	inSession("multi sets twice: the first result is of then", func(e *Env, r *Raw) {
		rs := r.multi(mSet(e.Root, "1", -1), mSet(e.Root, "22", -1))
		if len(rs) != 2 {
			e.Fatal(rs)
		}
		equal(e, "version", rs[0].Response.(*jute.Stat).Version, 1)
		equal(e, "length", rs[0].Response.(*jute.Stat).DataLength, 1)
		equal(e, "version", rs[1].Response.(*jute.Stat).Version, 2)
	}),
	inSession("multi with sequentials", func(e *Env, r *Raw) {
		equalLists(e, "results", results(r.multi(mCreate(e.path("s"), 2), mCreate(e.path("s"), 3), mCreate(e.path("t"), 2))),
			"create "+e.path("s0000000000"), "create "+e.path("s0000000001"), "create "+e.path("t0000000002"))
	}),
	inSession("multi with a container", func(e *Env, r *Raw) {
		equalLists(e, "results", results(r.multi(mContainer(e.path("c")))), "create2 "+e.path("c"))
	}),
	inTwoSessions("multi fires watches in its order, before its reply", func(e *Env, r, o *Raw) {
		r.ok(r.create(e.path("b"), "", 0))
		r.watchData(e.path("b"))
		r.watchExists(e.path("a"))
		r.watchChildren(e.Root)
		r.watchData(e.Root)
		want := []string{"data changed " + e.Root, "created " + e.path("a"), "children changed " + e.Root, "deleted " + e.path("b")}
		o.multi(mSet(e.Root, "", -1), mCreate(e.path("a"), 0), mDelete(e.path("b"), -1))
		r.wantEvents(want...)
	}),
	inSession("multi that fails fires nothing", func(e *Env, r *Raw) {
		r.watchExists(e.path("a"))
		r.watchChildren(e.Root)
		r.multi(mCreate(e.path("a"), 0), mCheck(e.Root, 9))
		r.wantEvents()
		r.ok(r.create(e.path("a"), "", 0))
		r.wantEvents("created "+e.path("a"), "children changed "+e.Root)
	}),
	inTwoSessions("multi that fails leaves ephemerals to their session", func(e *Env, r, o *Raw) {
		r.ok(r.create(e.path("x"), "", 1))
		r.multi(mDelete(e.path("x"), 0), mCreate(e.path("y"), 1), mCreate(e.path("x"), 0), mCheck(e.Root, 9))
		equal(e, "owner", r.stat(e.path("x")).EphemeralOwner, r.Session.SessionID)
		o.ok(o.create(e.path("y"), "", 0))
		r.ok(r.do(jute.OpCloseSession, nil, nil))
		c, _ := o.children(e.Root, false)
		equalLists(e, "children", c, "y")
	}),
	inSession("multi with check of any version", func(e *Env, r *Raw) {
		equalLists(e, "results", results(r.multi(mCheck(e.Root, -1))), "check")
		equalLists(e, "results", results(r.multi(mCheck(e.path("x"), -1))), "-101")
		equalLists(e, "results", results(r.multi(mCheck("x", -1))), "-8")
	}),
	inSession("multi with reads is refused", func(e *Env, r *Raw) {
		read := jute.MultiOp{Op: jute.OpGetData, Request: &jute.PathWatchRequest{Path: e.Root}}
		r.want(r.do(jute.OpMulti, &jute.MultiRequest{Ops: []jute.MultiOp{mSet(e.Root, "x", -1), read}}, nil), jute.MarshallingError)
		r.want(r.do(jute.OpMulti, &jute.MultiRequest{Ops: []jute.MultiOp{read}}, nil), jute.MarshallingError)
		equal(e, "version", r.stat(e.Root).Version, 0)
	}),
	{Name: "multi with flags that are none is refused", Min: v38, Older: dialed(func(e *Env, r *Raw) {
		equalLists(e, "results", results(r.multi(mCreate(e.path("a"), 9))), "-8")
	}), Run: dialed(func(e *Env, r *Raw) {
		r.want(r.do(jute.OpMulti, &jute.MultiRequest{Ops: []jute.MultiOp{mCreate(e.path("a"), 9)}}, nil), jute.MarshallingError)
	})},
	inSession("multi with a flag that needs a TTL is refused", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpMulti, &jute.MultiRequest{Ops: []jute.MultiOp{mCreate(e.path("a"), 5)}}, nil), jute.MarshallingError)
	}),
	inSession("multi with setACL is refused", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpMulti, &jute.MultiRequest{Ops: []jute.MultiOp{{Op: jute.OpSetACL, Request: &jute.SetACLRequest{Path: e.Root}}}}, nil),
			jute.MarshallingError)
	}),
	inSession("multi of a thousand", func(e *Env, r *Raw) {
		var ops []jute.MultiOp
		for i := range 1000 {
			ops = append(ops, mCreate(e.path(fmt.Sprint("n", i)), 0))
		}
		equal(e, "results", len(r.multi(ops...)), 1000)
		equal(e, "children", r.stat(e.Root).NumChildren, 1000)
		slices.Reverse(ops)
		for i, o := range ops {
			ops[i] = mDelete(o.Request.(*jute.CreateRequest).Path, 0)
		}
		r.multi(ops...)
		equal(e, "cversion", r.stat(e.Root).Cversion, 2000)
	}),
}

func multiReadCases() []Case {
	get := func(path string) jute.MultiOp {
		return jute.MultiOp{Op: jute.OpGetData, Request: &jute.PathWatchRequest{Path: path, Watch: true}}
	}
	kids := func(path string) jute.MultiOp {
		return jute.MultiOp{Op: jute.OpGetChildren, Request: &jute.PathWatchRequest{Path: path}}
	}
	read := func(name string, run func(e *Env, r *Raw)) Case {
		return Case{Name: "multiRead " + name, Min: v36, Op: jute.OpMultiRead, Body: &jute.MultiRequest{}, Run: dialed(run)}
	}
	return []Case{
		read("of data and children", func(e *Env, r *Raw) {
			r.ok(r.create(e.path("a"), "data", 0))
			zxid := r.Zxid
			var rsp jute.MultiResponse
			r.ok(r.do(jute.OpMultiRead, &jute.MultiRequest{Ops: []jute.MultiOp{get(e.path("a")), kids(e.Root)}}, &rsp))
			equal(e, "zxid", r.Zxid, zxid)
			equalLists(e, "results", results(rsp.Results), "getData", "getChildren")
			d := rsp.Results[0].Response.(*jute.DataResponse)
			equal(e, "data", string(d.Data), "data")
			equal(e, "stat", d.Stat, r.stat(e.path("a")))
			equalLists(e, "children", rsp.Results[1].Response.(*jute.StringsResponse).Strings, "a")
		}),
		read("goes on after a failure", func(e *Env, r *Raw) {
			var rsp jute.MultiResponse
			r.ok(r.do(jute.OpMultiRead, &jute.MultiRequest{Ops: []jute.MultiOp{get(e.path("a")), kids(e.path("b")), get(e.Root)}}, &rsp))
			equalLists(e, "results", results(rsp.Results), "-101", "-101", "getData")
		}),
		read("of nothing", func(e *Env, r *Raw) {
			r.ok(r.do(jute.OpMultiRead, &jute.MultiRequest{}, &jute.MultiResponse{}))
		}),
		read("with a read and a write is refused", func(e *Env, r *Raw) {
			r.want(r.do(jute.OpMultiRead, &jute.MultiRequest{Ops: []jute.MultiOp{get(e.Root), mSet(e.Root, "", -1)}}, nil), jute.MarshallingError)
			equal(e, "version", r.stat(e.Root).Version, 0)
		}),
		read("with a write is refused, with no results", func(e *Env, r *Raw) {
			h, body, err := r.Reply(r.Send(jute.OpMultiRead, &jute.MultiRequest{Ops: []jute.MultiOp{mSet(e.Root, "", -1)}}))
			var rsp jute.MultiResponse
			if err == nil {
				err = jute.Unmarshal(body, &rsp)
			}
			r.want(h.Err, jute.MarshallingError)
			must(e, err)
			equal(e, "results", len(rsp.Results), 0)
			equal(e, "version", r.stat(e.Root).Version, 0)
		}),
		read("sets no watches", func(e *Env, r *Raw) {
			var rsp jute.MultiResponse
			r.ok(r.do(jute.OpMultiRead, &jute.MultiRequest{Ops: []jute.MultiOp{get(e.Root)}}, &rsp))
			r.setOK(e.Root, "")
			r.wantEvents()
		}),
	}
}
