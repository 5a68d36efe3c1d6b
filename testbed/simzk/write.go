package simzk

import (
	"fmt"
	"slices"

	"baton/zkstore/jute"
)

// writeRequest is a write of a connection, with its transaction.
type writeRequest struct {
	c   *conn
	t   *tree
	txn *Txn
}

// prepare validates an operation and returns its change. The checks have the same order as in ZooKeeper, because the client gets the first error.
func (w *writeRequest) prepare(op jute.Op, r jute.Record) (Change, jute.Code) {
	switch r := r.(type) {
	case *jute.CreateRequest:
		return w.create(op, r)
	case *jute.PathVersionRequest:
		if op == jute.OpCheck {
			_, code := w.existing(r.Path, jute.PermRead, r.Version)
			return Change{}, code
		}
		return w.delete(r)
	case *jute.SetDataRequest:
		return w.setData(r)
	case *jute.SetACLRequest:
		return w.setACL(r)
	}
	return Change{}, jute.MarshallingError
}

func (w *writeRequest) create(op jute.Op, r *jute.CreateRequest) (Change, jute.Code) {
	switch {
	case r.Flags < 0 || r.Flags > jute.FlagTTLSequential:
		return Change{}, jute.BadArguments
	case r.Flags >= jute.FlagTTL:
		return Change{}, jute.Unimplemented // like ZooKeeper without extendedTypesEnabled
	case r.HasTTL && r.TTL >= 0:
		return Change{}, jute.BadArguments
	case !hasParent(r.Path):
		return Change{}, jute.BadArguments
	}
	acl, code := w.c.fixACL(r.ACL)
	if code != jute.OK {
		return Change{}, code
	}
	p := w.t.get(pathBeforeLastSlash(r.Path))
	if p == nil {
		return Change{}, jute.NoNode
	}
	if !w.c.allowed(p.acl, jute.PermCreate) {
		return Change{}, jute.NoAuth
	}
	path := r.Path
	ephemeral := r.Flags == jute.FlagEphemeral || r.Flags == jute.FlagEphemeral|jute.FlagSequence
	if r.Flags&jute.FlagSequence != 0 {
		path = fmt.Sprintf("%s%010d", path, p.creates)
	}
	switch {
	case !validPath(path):
		return Change{}, jute.BadArguments
	case w.t.get(path) != nil:
		return Change{}, jute.NodeExists
	case p.ephemeral():
		return Change{}, jute.NoChildrenForEphemerals
	}
	c := Change{Op: jute.OpCreate, Path: path, Data: slices.Clone(r.Data), ACL: acl}
	switch {
	case op == jute.OpCreateContainer:
		c.Owner = containerOwner
	case ephemeral:
		c.Owner = w.txn.Session
	}
	return c, jute.OK
}

func (w *writeRequest) delete(r *jute.PathVersionRequest) (Change, jute.Code) {
	if !hasParent(r.Path) || slices.Contains(builtIn, r.Path) {
		return Change{}, jute.BadArguments
	}
	p, n := w.t.get(pathBeforeLastSlash(r.Path)), w.t.get(r.Path)
	switch {
	case p == nil:
		return Change{}, jute.NoNode
	case !w.c.allowed(p.acl, jute.PermDelete):
		return Change{}, jute.NoAuth
	case n == nil:
		return Change{}, jute.NoNode
	case r.Version != -1 && r.Version != n.version:
		return Change{}, jute.BadVersion
	case len(n.children) > 0:
		return Change{}, jute.NotEmpty
	}
	return Change{Op: jute.OpDelete, Path: r.Path}, jute.OK
}

// existing returns a znode if the connection has a permission for it and the version matches. With PermAdmin, that is the version of the ACL.
func (w *writeRequest) existing(path string, perm, version int32) (*znode, jute.Code) {
	if !validPath(path) {
		return nil, jute.BadArguments
	}
	n := w.t.get(path)
	if n == nil {
		return nil, jute.NoNode
	}
	current := n.version
	if perm == jute.PermAdmin {
		current = n.aversion
	}
	switch {
	case !w.c.allowed(n.acl, perm):
		return nil, jute.NoAuth
	case version != -1 && version != current:
		return nil, jute.BadVersion
	}
	return n, jute.OK
}

func (w *writeRequest) setData(r *jute.SetDataRequest) (Change, jute.Code) {
	n, code := w.existing(r.Path, jute.PermWrite, r.Version)
	if code != jute.OK {
		return Change{}, code
	}
	return Change{Op: jute.OpSetData, Path: r.Path, Data: slices.Clone(r.Data), Version: n.version + 1}, jute.OK
}

func (w *writeRequest) setACL(r *jute.SetACLRequest) (Change, jute.Code) {
	if !validPath(r.Path) {
		return Change{}, jute.BadArguments
	}
	acl, code := w.c.fixACL(r.ACL)
	if code != jute.OK {
		return Change{}, code
	}
	n, code := w.existing(r.Path, jute.PermAdmin, r.Version)
	if code != jute.OK {
		return Change{}, code
	}
	return Change{Op: jute.OpSetACL, Path: r.Path, ACL: acl, Version: n.aversion + 1}, jute.OK
}

// result returns the response to an operation after its change.
func (w *writeRequest) result(op jute.Op, c *Change) jute.Record {
	switch op {
	case jute.OpCreate:
		return &jute.PathResponse{Path: c.Path}
	case jute.OpCreate2, jute.OpCreateContainer, jute.OpCreateTTL:
		return &jute.PathStatResponse{Path: c.Path, Stat: w.t.nodes[c.Path].stat()}
	case jute.OpSetData, jute.OpSetACL:
		s := w.t.nodes[c.Path].stat()
		return &s
	}
	return nil
}

// single executes an operation outside of a multi.
func (w *writeRequest) single(op jute.Op, r jute.Record) (jute.Record, jute.Code) {
	c, code := w.prepare(op, r)
	if code != jute.OK {
		return nil, code
	}
	w.txn.Changes = append(w.txn.Changes, c)
	w.t.change(w.txn, &w.txn.Changes[0])
	return w.result(op, &w.txn.Changes[0]), jute.OK
}

// multi executes operations in their order. If one fails, the previous ones are undone. The response then has no error code, but a result for each
// operation. ok is false.
func (w *writeRequest) multi(r *jute.MultiRequest) (rsp *jute.MultiResponse, ok bool) {
	out := &jute.MultiResponse{}
	var undo []undoRecord
	for i, o := range r.Ops {
		c, code := w.prepare(o.Op, o.Request)
		if code != jute.OK {
			for _, s := range slices.Backward(undo) {
				w.t.undo(s)
			}
			w.txn.Changes, w.txn.Checks = nil, nil
			return failedMulti(len(r.Ops), i, code), false
		}
		if o.Op == jute.OpCheck {
			r := o.Request.(*jute.PathVersionRequest)
			w.txn.Checks = append(w.txn.Checks, Check{r.Path, r.Version})
			out.Results = append(out.Results, jute.MultiResult{Op: o.Op})
			continue
		}
		undo = append(undo, w.t.saveForUndo(&c))
		w.t.change(w.txn, &c)
		w.txn.Changes = append(w.txn.Changes, c)
		kind := o.Op
		if kind == jute.OpCreateContainer || kind == jute.OpCreateTTL {
			kind = jute.OpCreate2 // its result has a Stat
		}
		out.Results = append(out.Results, jute.MultiResult{Op: kind, Response: w.result(kind, &c)})
	}
	return out, true
}

func failedMulti(n, at int, code jute.Code) *jute.MultiResponse {
	out := &jute.MultiResponse{}
	for i := range n {
		err := jute.OK
		switch {
		case i == at:
			err = code
		case i > at:
			err = jute.RuntimeInconsistency
		}
		out.Results = append(out.Results, jute.MultiResult{Op: jute.OpError, Err: err})
	}
	return out
}

// countReads counts the reads. A multi must have none, and a multiRead nothing else.
func countReads(r *jute.MultiRequest) (n int) {
	for _, o := range r.Ops {
		if o.Op == jute.OpGetData || o.Op == jute.OpGetChildren {
			n++
		}
	}
	return n
}

// validMulti rejects unknown create flags, and those that need a TTL if there is none. ZooKeeper does this while it decodes the request.
func validMulti(r *jute.MultiRequest) bool {
	return !slices.ContainsFunc(r.Ops, func(o jute.MultiOp) bool {
		c, ok := o.Request.(*jute.CreateRequest)
		return ok && (c.Flags < 0 || c.Flags > jute.FlagTTLSequential || !c.HasTTL && c.Flags >= jute.FlagTTL)
	})
}
