package kerberos

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// maxFile limits a keytab, a ticket cache or a part of krb5.conf, so that a wrong path fails instead of filling the memory.
const maxFile = 4 << 20

// files is where krb5.conf and what it includes are read from.
type files interface {
	read(path string) ([]byte, error)
	// list returns the names of the files in a directory, sorted.
	list(dir string) ([]string, error)
}

type disk struct{}

func (disk) read(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would wait
		return nil, fmt.Errorf("%s: expected a file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	data, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err == nil && len(data) > maxFile {
		return nil, fmt.Errorf("%s: expected at most %d bytes", path, maxFile)
	}
	return data, err
}

func (disk) list(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(dir, e.Name())); err != nil || !info.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// fields reads the big-endian fields of a keytab or a ticket cache. After the end of the data, short is true and all fields are zero.
type fields struct {
	rest  []byte
	short bool
}

func (f *fields) bytes(n int64) []byte {
	if f.short || n > int64(len(f.rest)) {
		f.short, f.rest = true, nil
		return nil
	}
	out := f.rest[:n:n]
	f.rest = f.rest[n:]
	return out
}

// number reads an unsigned number of at most four bytes.
func (f *fields) number(size int) int64 {
	var b [4]byte
	copy(b[4-size:], f.bytes(int64(size)))
	return int64(binary.BigEndian.Uint32(b[:]))
}

// counted reads bytes that follow their number, which has size bytes.
func (f *fields) counted(size int) []byte { return f.bytes(f.number(size)) }

// name reads the number of parts, the realm and the parts of a principal.
func (f *fields) name(size int) (n Name) {
	parts := f.number(size)
	n.Realm = string(f.counted(size))
	for ; parts > 0 && !f.short; parts-- {
		n.Parts = append(n.Parts, string(f.counted(size)))
	}
	return n
}
