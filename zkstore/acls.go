package zkstore

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"baton/internal/auth/acl"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

const (
	// aclsOfBatch limits a request for ACLs. Most have less than a kilobyte; a pattern for thousands of users has hundreds.
	aclsOfBatch = 100
	// aclPoll is how often the lists of changes are read without an event, in case a watch did not report one.
	aclPoll = 30 * time.Second
)

// WatchACLs reads all ACLs and passes them to changed, then follows their changes, until ctx or the session ends. It also returns if the
// server refuses to list the ACLs. It calls changed from one goroutine. all: the znodes are all there are.
//
// reading is called with true when a change was reported that is not read yet, and with false when all are. It must not block, and
// may be nil.
//
// ACLs are not watched one by one. After each change of a pattern's entries, Kafka creates a znode that names the pattern, in one of two
// directories, and brokers delete it after a quarter of an hour. All ACLs are read again if such a znode may have been missed.
func (rd *Reader) WatchACLs(ctx context.Context, changed func(all bool, znodes []acl.Znode), reading func(bool)) error {
	if reading == nil {
		reading = func(bool) {}
	}
	w := &aclWatch{tree: rd.tree, changed: changed, reading: reading, wake: make(chan struct{}, 1), due: aclReads{all: true}}
	for i, path := range aclChangeDirs {
		w.dirs[i] = aclChanges{path: path, last: -1}
	}
	defer rd.tree.Conn.Subscribe(w.event)()
	return rd.tree.Conn.WatchLoop(ctx, w.wake, aclPoll, func(polled bool) error {
		err := w.read(ctx, w.takeDue(polled))
		w.mu.Lock()
		defer w.mu.Unlock()
		if err == nil && w.due == (aclReads{}) {
			reading(false)
		}
		return err
	})
}

var aclChangeDirs = [2]string{acl.LiteralChanges, acl.PrefixedChanges}

// aclWatch is the state of WatchACLs. Every change that an event has reported is passed on, is being read, or is in due.
type aclWatch struct {
	tree    *access.Tree
	changed func(all bool, znodes []acl.Znode)
	reading func(bool)    // called with mu held
	dirs    [2]aclChanges // as in aclChangeDirs; only the goroutine of WatchACLs uses them
	wake    chan struct{}

	mu  sync.Mutex
	due aclReads // whenever it is not zero, wake has been signalled
}

// aclChanges is a directory of change znodes.
type aclChanges struct {
	path    string
	created int64           // zxid; 0: it does not exist
	seen    map[string]bool // the names in the last list
	last    int64           // the highest sequence number in the lists, -1: none
}

// aclReads are the reads that events have made necessary.
type aclReads struct {
	all    bool    // all ACLs, because changes may have been missed
	polled bool    // the lists of changes, without an event
	lists  [2]bool // the list of changes in a directory
}

// event must not block.
func (w *aclWatch) event(ev client.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch i := slices.Index(aclChangeDirs[:], ev.Path); {
	case ev.Type == client.Reconnected: // reconnected
		w.due.all = true
	case i < 0:
		return
	case ev.Type == jute.EventChildrenChanged:
		w.due.lists[i] = true
		w.reading(true)
	case ev.Type == jute.EventDataChanged: // brokers do not write to it, but the watch has to be set again
		w.due.polled = true
	default: // the directory was created or deleted
		w.due.all = true
	}
	client.Signal(w.wake)
}

func (w *aclWatch) takeDue(polled bool) aclReads {
	w.mu.Lock()
	defer w.mu.Unlock()
	due := w.due
	w.due, due.polled = aclReads{}, due.polled || polled
	return due
}

// read does the reads that are due, and passes on the ACLs of the patterns that new change znodes name, or all ACLs if a change may have been missed.
func (w *aclWatch) read(ctx context.Context, due aclReads) error {
	var paths []string // of new change znodes
	for i := range w.dirs {
		d := &w.dirs[i]
		if !due.all && !due.polled && !due.lists[i] {
			continue
		}
		created, missed, err := w.list(ctx, d, due.all || due.polled)
		if err != nil {
			return err
		}
		paths = append(paths, created...)
		due.all = due.all || missed
		if due.polled && (missed || len(created) > 0) {
			// A watch did not report the change, or is about to: set it again.
			w.tree.Conn.ForgetWatches(false, d.path)
			w.event(client.Event{Type: jute.EventChildrenChanged, Path: d.path})
		}
	}
	if due.all {
		return w.readAll(ctx)
	}
	patterns, missed, err := w.changedPatterns(ctx, paths)
	switch {
	case err != nil:
		return err
	case missed:
		return w.readAll(ctx)
	case len(patterns) == 0:
		return nil
	}
	znodes, err := w.entries(ctx, patterns)
	if err == nil {
		w.changed(false, znodes)
	}
	return err
}

// list reads the list of change znodes, watches it and returns the new ones. missed: there may have been others. With check, it also
// finds out whether the directory was created or deleted, and watches that.
func (w *aclWatch) list(ctx context.Context, d *aclChanges, check bool) (created []string, missed bool, err error) {
	if check {
		n, err := w.tree.Conn.Watch(ctx, d.path)
		if err != nil {
			return nil, false, err
		}
		if n.Stat.Czxid != d.created {
			d.created, d.seen, d.last, missed = n.Stat.Czxid, nil, -1, true
		}
	}
	if d.created == 0 {
		return nil, missed, nil // an event reports its creation
	}
	names, err := w.tree.Conn.WatchList(ctx, d.path)
	if err != nil {
		return nil, false, err
	}
	slices.Sort(names) // the names end with a sequence number of ten digits
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		seen[name] = true
		if d.seen[name] {
			continue
		}
		created = append(created, znode.ChildPath(d.path, name))
		if n, ok := sequenceNumber(name); ok {
			missed = missed || d.last >= 0 && n != d.last+1
			d.last = n
		}
	}
	d.seen = seen
	return created, missed, nil
}

func sequenceNumber(name string) (int64, bool) {
	n, err := strconv.ParseInt(name[strings.LastIndexByte(name, '_')+1:], 10, 64)
	return n, err == nil
}

// changedPatterns reads change znodes and returns the patterns that they name. missed: a pattern is not known, because a znode is
// unreadable or was deleted meanwhile.
func (w *aclWatch) changedPatterns(ctx context.Context, paths []string) (patterns []acl.Pattern, missed bool, err error) {
	found, errs := make([]acl.Pattern, len(paths)), make([]error, len(paths))
	err = w.tree.Conn.ReadMany(ctx, paths, aclsOfBatch, func(i int, n jute.Znode) {
		found[i], errs[i] = znode.Content(n, func(data []byte) (acl.Pattern, error) { return acl.ParseChange(paths[i], data) })
	})
	if err != nil {
		return nil, false, err
	}
	known := make(map[acl.Pattern]bool, len(found))
	for i, p := range found {
		if errs[i] != nil {
			w.tree.Log.Warn("cannot read which ACLs have changed, reading all", zap.Error(errs[i]))
		}
		if p == (acl.Pattern{}) {
			missed = true
		} else if !known[p] {
			known[p] = true
			patterns = append(patterns, p)
		}
	}
	return patterns, missed, nil
}

// readAll reads all ACLs.
func (w *aclWatch) readAll(ctx context.Context) error {
	var patterns []acl.Pattern
	for _, kind := range []acl.PatternType{acl.Literal, acl.Prefixed} {
		for _, t := range acl.ResourceTypes {
			names, err := w.tree.Children(ctx, acl.Directory(kind, t))
			if err != nil {
				return err
			}
			for _, name := range names {
				patterns = append(patterns, acl.Pattern{Type: t, PatternType: kind, Name: name})
			}
		}
	}
	znodes, err := w.entries(ctx, patterns)
	if err != nil {
		return err
	}
	w.changed(true, znodes)
	if len(patterns) < client.ManyReads {
		return nil
	}
	// The ACLs may have been read from a server that is ahead of the connected one, which would return older entries after the next change.
	return w.tree.Conn.CatchUp(ctx)
}

// entries reads the znodes of patterns.
func (w *aclWatch) entries(ctx context.Context, patterns []acl.Pattern) ([]acl.Znode, error) {
	znodes := make([]acl.Znode, len(patterns))
	err := w.tree.Conn.ReadMany(ctx, convert.All(patterns, acl.Pattern.Path), aclsOfBatch, func(i int, n jute.Znode) {
		znodes[i] = acl.Znode{Pattern: patterns[i], Data: bytes.Clone(n.Data), Err: n.Refused}
	})
	return znodes, err
}
