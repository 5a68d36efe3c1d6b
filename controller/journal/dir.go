package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// Origin identifies a journal by the Baton's id and the time at which its process started it. Each process starts a new
// journal, so that no entry number is used twice, even if the disk has lost entries.
type Origin struct {
	Baton int32
	Start int64 // Unix milliseconds
}

// String returns the name of the journal's directory.
func (o Origin) String() string { return fmt.Sprintf("%d-%d", o.Baton, o.Start) }

// ParseOrigin is the inverse of String.
func ParseOrigin(s string) (Origin, error) {
	id, start, ok := strings.Cut(s, "-")
	baton, err := strconv.ParseInt(id, 10, 32)
	at, err2 := strconv.ParseInt(start, 10, 64)
	o := Origin{int32(baton), at}
	if !ok || err != nil || err2 != nil || o.String() != s {
		return Origin{}, fmt.Errorf("invalid journal name %q: expected BATON-MILLISECONDS", s)
	}
	return o, nil
}

const (
	suffix = ".log"
	// maxSegments limits the number of files for this Baton's journals, and for copies: a process that restarts again and
	// again leaves a small file each time.
	maxSegments = 100
	minSegment  = 64 << 10
)

// directory is journal.dir. Half of its space is for this Baton's journals, half for copies of other Batons' journals. A
// journal is a directory, named after its Origin. Its segments are files, named after the number of their first record.
type directory struct {
	path string
	self int32
	max  int64 // bytes of each half

	mu         sync.Mutex      // protects the following fields; held while segments are removed
	own, shown string          // see SetCluster
	active     map[Origin]bool // journals that are being written, so their last segment is not removed
	ends       map[Origin]end  // other Batons ask for them every few seconds, and a segment has megabytes
}

// end is the number of a journal's last readable record, as long as its last segment stays the same.
type end struct {
	segment segment
	last    uint64
}

type segment struct {
	origin Origin
	first  uint64
	size   int64
}

func (d *directory) dir(o Origin) string { return filepath.Join(d.path, o.String()) }

func (d *directory) file(s segment) string {
	return filepath.Join(d.dir(s.origin), fmt.Sprintf("%020d%s", s.first, suffix))
}

// prepare creates the directory. It returns an error if other users can write to it.
//
// Whenever Kubernetes mounts a volume for a pod with an fsGroup, it gives everything on it to that group of the process, with permission to
// write. Baton takes that permission from its own directory. The top directory of the volume belongs to root, and stays as it is.
func (d *directory) prepare() error {
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(d.path)
	if err != nil {
		return err
	}
	const byGroup, byAll = 0o020, 0o002
	mode, owner := info.Mode(), info.Sys().(*syscall.Stat_t)
	switch {
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", d.path)
	case mode&(byGroup|byAll) == 0:
		return nil
	case mode&byAll != 0 || !inGroup(int(owner.Gid)):
	case int(owner.Uid) == os.Geteuid():
		return os.Chmod(d.path, mode&^byGroup)
	case owner.Uid == 0:
		return nil
	}
	return fmt.Errorf("%s is writable for other users (mode %v): set journal.dir to a directory below it", d.path, mode.Perm())
}

// inGroup reports whether this process is a member of a group.
func inGroup(id int) bool {
	groups, _ := os.Getgroups() // without them, fewer directories are accepted
	return id == os.Getegid() || slices.Contains(groups, id)
}

// origins returns the journals in the directory, oldest first.
func (d *directory) origins() ([]Origin, error) {
	entries, err := os.ReadDir(d.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var out []Origin
	for _, e := range entries {
		if o, err := ParseOrigin(e.Name()); err == nil && e.IsDir() {
			out = append(out, o)
		}
	}
	slices.SortFunc(out, func(a, b Origin) int { return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Baton, b.Baton)) })
	return out, nil
}

// segments returns the segments of a journal, oldest first, or none if the journal does not exist.
func (d *directory) segments(o Origin) ([]segment, error) {
	entries, err := os.ReadDir(d.dir(o))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var out []segment
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), suffix)
		first, err := strconv.ParseUint(name, 10, 64)
		if !ok || err != nil {
			continue
		}
		if info, err := e.Info(); err == nil {
			out = append(out, segment{o, first, info.Size()})
		}
	}
	slices.SortFunc(out, func(a, b segment) int { return cmp.Compare(a.first, b.first) })
	return out, nil
}

// segmentsOf returns the segments of the journals that are wanted, oldest first.
func (d *directory) segmentsOf(wanted func(Origin) bool) (all []segment, _ error) {
	origins, err := d.origins()
	for _, o := range origins {
		if wanted(o) {
			ss, err := d.segments(o)
			if err != nil {
				return nil, err
			}
			all = append(all, ss...)
		}
	}
	return all, err
}

func anyOrigin(Origin) bool { return true }

// prune removes the oldest segments until room more bytes fit, and returns the size of the others. With own, it works on
// this Baton's journals, otherwise on the copies. It keeps the last segment of a journal that is being written.
func (d *directory) prune(own bool, room int64) (size int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all, err := d.segmentsOf(func(o Origin) bool { return (o.Baton == d.self) == own })
	if err != nil {
		return 0, err
	}
	remaining := map[Origin]int{}
	for _, s := range all {
		remaining[s.origin]++
		size += s.size
	}
	count := len(all)
	for _, s := range all {
		if size+room <= d.max && count <= maxSegments {
			break
		}
		if d.active[s.origin] && remaining[s.origin] == 1 {
			continue
		}
		if err := os.Remove(d.file(s)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return size, err
		}
		size, count, remaining[s.origin] = size-s.size, count-1, remaining[s.origin]-1
		if remaining[s.origin] == 0 {
			_ = os.Remove(d.clusterFile(s.origin))
			_ = os.Remove(d.dir(s.origin)) // fails if it has other files, which stay
			delete(d.ends, s.origin)
		}
	}
	return size, nil
}

// read calls f with each record of a journal, starting with number from, until f returns false. It skips segments that are
// removed meanwhile.
func (d *directory) read(o Origin, from uint64, f func(seq uint64, text, line []byte) bool) (damaged int, err error) {
	ss, err := d.segments(o)
	if err != nil {
		return 0, err
	}
	more := true
	for i, s := range ss {
		if i+1 < len(ss) && ss[i+1].first <= from {
			continue
		}
		bad, err := d.scan(s, func(seq uint64, text, line []byte) bool {
			if seq >= from {
				more = f(seq, text, line)
			}
			return more
		})
		damaged += bad
		if err != nil || !more {
			return damaged, err
		}
	}
	return damaged, nil
}

// scan calls f with each record of a segment until f returns false. A segment that was removed meanwhile has none.
func (d *directory) scan(s segment, f func(seq uint64, text, line []byte) bool) (damaged int, err error) {
	file, err := os.Open(d.file(s))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer file.Close() //nolint:errcheck // read only
	_, damaged, err = scan(file, f)
	return damaged, err
}

// bounds returns the numbers of the first and the last readable record, 0 if there is none.
func (d *directory) bounds(o Origin) (first, last uint64, err error) {
	ss, err := d.segments(o)
	if len(ss) == 0 || err != nil {
		return 0, 0, err
	}
	if last, err = d.lastRecord(ss); err == nil {
		_, err = d.read(o, 0, func(seq uint64, _, _ []byte) bool { first = seq; return false })
	}
	return first, last, err
}

// lastRecord returns the number of the last readable record in the segments of a journal.
func (d *directory) lastRecord(ss []segment) (last uint64, err error) {
	newest := ss[len(ss)-1]
	d.mu.Lock()
	known := d.ends[newest.origin]
	d.mu.Unlock()
	if known.segment == newest {
		return known.last, nil
	}
	for i := len(ss) - 1; i >= 0 && last == 0; i-- {
		if _, err = d.read(newest.origin, ss[i].first, func(seq uint64, _, _ []byte) bool { last = seq; return true }); err != nil {
			return 0, err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ends[newest.origin] = end{newest, last}
	return last, nil
}

// sizes returns the size of this Baton's journals and that of the copies, in bytes.
func (d *directory) sizes() (own, copies int64, err error) {
	all, err := d.segmentsOf(anyOrigin)
	for _, s := range all {
		if s.origin.Baton == d.self {
			own += s.size
		} else {
			copies += s.size
		}
	}
	return own, copies, err
}
