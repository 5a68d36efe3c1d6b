package history

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

// Transaction types of ZooKeeper's log that change znodes.
const (
	typeCreate          = 1
	typeDelete          = 2
	typeSetData         = 5
	typeMulti           = 14
	typeCreate2         = 15
	typeCreateContainer = 19
	typeDeleteContainer = 20
	typeCreateTTL       = 21
	typeCreateSession   = -10
	typeCloseSession    = -11
	typeError           = -1
)

// Op is what happened to a znode.
type Op string

// The operations.
const (
	Create Op = "create"
	Set    Op = "set"
	Delete Op = "delete"
)

// Change is one change of one znode. The changes of a multi share zxid and time.
type Change struct {
	Zxid      int64
	Time      time.Time // the ZooKeeper leader's clock
	Session   int64     // who did it
	Op        Op
	Path      string
	Data      []byte
	Version   int32    // after a Set
	Ephemeral bool     // of a Create
	ACL       []zk.ACL // of a Create
	Expired   bool     // of a Delete: the session ended, nobody deleted the znode
}

// transaction is one record of the log.
type transaction struct {
	zxid    int64
	time    time.Time
	session int64
	kind    int32
	changes []Change
}

// readDir reads all transaction logs of one server, in order. A later record of a zxid replaces an earlier one.
func readDir(dir string) (map[int64]transaction, error) {
	names, err := filepath.Glob(filepath.Join(dir, "log.*"))
	if err != nil {
		return nil, err
	}
	first := func(name string) int64 {
		n, _ := strconv.ParseInt(strings.TrimPrefix(filepath.Ext(name), "."), 16, 64)
		return n
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(first(a), first(b)) })
	all := map[int64]transaction{}
	for _, name := range names {
		if err := readLog(name, all); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return all, nil
}

const (
	logMagic  = "ZKLG"
	headSize  = 16 // magic, version, database id
	endOfEach = 'B'
	maxRecord = 64 << 20
)

// readLog reads one file up to its zero padding or to a record that is still being written.
func readLog(name string, into map[int64]transaction) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	r := bufio.NewReaderSize(f, 1<<20)
	head := make([]byte, headSize)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil // just created: nothing is in it yet
	}
	if string(head[:4]) != logMagic {
		if bytes.Count(head, []byte{0}) == headSize {
			return nil // preallocated, the header not yet flushed
		}
		return errors.New("not a transaction log")
	}
	for {
		record, err := nextRecord(r)
		if err != nil || record == nil {
			return err
		}
		t, err := parseTransaction(record)
		if err != nil {
			return err
		}
		into[t.zxid] = t
	}
}

// nextRecord returns nil at the end of what has been wholly written.
func nextRecord(r *bufio.Reader) ([]byte, error) {
	var head [12]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, nil
	}
	sum := binary.BigEndian.Uint64(head[:])
	size := binary.BigEndian.Uint32(head[8:])
	if size == 0 {
		return nil, nil
	}
	if size > maxRecord {
		return nil, fmt.Errorf("a record of %d bytes", size)
	}
	record := make([]byte, size+1)
	if _, err := io.ReadFull(r, record); err != nil {
		return nil, nil
	}
	if record[size] != endOfEach {
		return nil, nil
	}
	record = record[:size]
	if uint64(adler32.Checksum(record)) != sum {
		return nil, nil // half written: ZooKeeper itself stops here when it recovers
	}
	return record, nil
}

func parseTransaction(record []byte) (transaction, error) {
	d := jute.NewDecoder(record)
	t := transaction{session: d.Long()}
	d.Int() // cxid: the client's own counter
	t.zxid = d.Long()
	t.time = time.UnixMilli(d.Long())
	t.kind = d.Int()
	if d.Err() != nil {
		return t, d.Err()
	}
	err := t.parse(t.kind, d)
	if err != nil {
		err = fmt.Errorf("transaction %#x of type %d: %w", t.zxid, t.kind, err)
	}
	return t, err
}

// parse appends the changes of one transaction body. Bodies may be followed by more (a digest since 3.6), and kinds
// that change no znode are passed over.
func (t *transaction) parse(kind int32, d *jute.Decoder) error {
	c := Change{Zxid: t.zxid, Time: t.time, Session: t.session}
	switch kind {
	case typeCreate, typeCreate2, typeCreateContainer, typeCreateTTL:
		c.Op, c.Path, c.Data = Create, d.String(), d.Buffer()
		for _, a := range d.ACLs() {
			c.ACL = append(c.ACL, zk.ACL(a))
		}
		c.Ephemeral = (kind == typeCreate || kind == typeCreate2) && d.Bool()
	case typeDelete, typeDeleteContainer:
		c.Op, c.Path = Delete, d.String()
	case typeSetData:
		c.Op, c.Path, c.Data, c.Version = Set, d.String(), d.Buffer(), d.Int()
	case typeMulti:
		return t.parseMulti(d)
	default:
		return nil
	}
	t.changes = append(t.changes, c)
	return d.Err()
}

// parseMulti takes in all parts or none: a refused multi is logged too, with the parts before the failed one as they
// would have been.
func (t *transaction) parseMulti(d *jute.Decoder) error {
	n := d.Int()
	before := len(t.changes)
	for i := int32(0); i < n && d.Err() == nil; i++ {
		kind, body := d.Int(), d.Buffer()
		if d.Err() != nil {
			break
		}
		if kind == typeError {
			t.changes = t.changes[:before]
			return nil
		}
		if err := t.parse(kind, jute.NewDecoder(body)); err != nil {
			return err
		}
	}
	return d.Err()
}
