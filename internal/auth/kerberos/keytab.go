package kerberos

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/types"

	"baton/internal/phrase"
)

// serviceKey is an entry of a keytab.
type serviceKey struct {
	name    Name
	version int64 // 0: any
	key     types.EncryptionKey
}

// keytab is the content of a keytab file. It does not change after it was read.
type keytab []serviceKey

func parseKeytab(data []byte) (keys keytab, _ error) {
	file := fields{rest: data}
	if file.number(2) != 0x0502 {
		return nil, errors.New("not a keytab: it does not begin with the bytes 05 02")
	}
	for len(file.rest) > 0 {
		at, size := len(data)-len(file.rest), int64(int32(file.number(4)))
		if size == 0 && !file.short {
			break // the rest is reserved space
		}
		entry := fields{rest: file.bytes(max(size, -size))}
		if size > 0 { // otherwise the entry was removed
			keys = append(keys, parseKey(&entry))
		}
		if file.short || entry.short {
			return nil, fmt.Errorf("not a keytab: the entry at byte %d is incomplete", at)
		}
	}
	return keys, nil
}

func parseKey(entry *fields) serviceKey {
	k := serviceKey{name: entry.name(2)}
	entry.bytes(8) // the type of the name, and when the entry was written
	k.version = entry.number(1)
	k.key = types.EncryptionKey{KeyType: int32(entry.number(2)), KeyValue: entry.counted(2)}
	if len(entry.rest) >= 4 {
		if long := entry.number(4); long != 0 {
			k.version = long
		}
	}
	return k
}

// of returns the keys of a principal. The case counts only if the keytab has the exact name, because for MIT's KDC, each spelling is
// another principal.
func (k keytab) of(name Name) keytab {
	same := name.matches
	if slices.ContainsFunc(k, func(e serviceKey) bool { return e.name.equal(name) }) {
		same = name.equal
	}
	return slices.DeleteFunc(slices.Clone(k), func(e serviceKey) bool { return !same(e.name) })
}

// find returns the key with a type and a version. Like Java, it returns the newest one of the type if none has that version: keytabs for Active Directory
// often have a wrong one. ok is false if there is no key of the type.
func (k keytab) find(kind int32, version int64) (found serviceKey, ok bool) {
	for _, e := range k {
		switch {
		case e.key.KeyType != kind:
		case e.version == version && version != 0:
			return e, true
		case !ok || e.version >= found.version:
			found, ok = e, true
		}
	}
	return found, ok
}

// keytabFile reads a keytab again when it has changed, so that new keys need no restart.
type keytabFile struct {
	path string

	mu   sync.Mutex
	keys keytab      // as last read without an error
	info os.FileInfo // of the file before that read; nil: there was none
	at   time.Time   // of that read
	err  error       // of the last attempt
}

// keysOf returns at least one key of a principal. If the file cannot be read any more, they are from before: it may just be being replaced.
func (f *keytabFile) keysOf(name Name) (keytab, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refresh(); f.info == nil {
		return nil, f.err
	}
	keys := f.keys.of(name)
	if len(keys) == 0 {
		return nil, &Error{Text: fmt.Sprintf("the keytab %s has no key of %s", f.path, name),
			Fix: fmt.Sprintf("compare the option principal of Krb5LoginModule with `klist -kt %s`, or %s",
				phrase.Quote(f.path), exportCommand(name, f.path))}
	}
	return keys, nil
}

// refresh reads the file if it has changed; f.mu is held.
func (f *keytabFile) refresh() {
	info, err := os.Stat(f.path)
	if err == nil && f.err == nil && f.info != nil && os.SameFile(info, f.info) && info.ModTime().Equal(f.info.ModTime()) && info.Size() == f.info.Size() {
		return
	}
	var data []byte
	var keys keytab
	if err == nil {
		data, err = disk{}.read(f.path)
	}
	if err == nil {
		keys, err = parseKeytab(data)
	}
	if err != nil {
		if inPath, ok := errors.AsType[*os.PathError](err); ok {
			err = inPath.Err
		}
		f.err = &Error{Text: fmt.Sprintf("cannot read the keytab %s: %v", f.path, err), Fix: "correct the option keyTab of Krb5LoginModule, or let Baton's user read the file", cause: err}
		return
	}
	f.keys, f.info, f.at, f.err = keys, info, time.Now(), nil
}

// readAt returns when the current keys were read.
func (f *keytabFile) readAt() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.at
}

// trouble returns why the keys from before are in use, nil if they are not.
func (f *keytabFile) trouble() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refresh(); f.info == nil || f.err == nil {
		return nil
	}
	return fmt.Errorf("Baton uses the keys that it has read before: %w", f.err) //nolint:staticcheck // a name
}
