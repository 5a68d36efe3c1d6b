package kerberos

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/types"

	"baton/internal/backoff"
	"baton/internal/waits"
)

// KDCs lock an account after a few logins with a wrong key, and Baton often has the principal of a broker. So a key that the KDC has
// rejected is not sent again for a long time. The pause belongs to the key: another key is sent at once, but not the same one from another
// copy of the keytab.

// keyPauses are the pauses of a rejected key. They grow, because MIT's KDC by default forgets failures only after a successful login.
var keyPauses = backoff.Doubling[time.Duration]{First: waits.FirstWrongKeyMS * time.Millisecond, Max: waits.LastWrongKeyMS * time.Millisecond}

// sentKeys has a *sentKey for each key that this process has sent to a KDC, by the name of its file. All Logins share it.
var sentKeys sync.Map

// sentKey is what is known about one key of a principal.
type sentKey struct {
	name string // of its file

	mu   sync.Mutex // held during a login, so that concurrent logins cause one failure
	last rejection
	file string // has last, for other processes and later starts; empty: there is none
}

// rejection is the last time that the KDC has rejected a key. It is zero for a key that works.
type rejection struct {
	At    time.Time `json:"at"`
	Count int       `json:"count"` // in a row
	Code  int32     `json:"code"`
}

func (r rejection) until() time.Time {
	return r.At.Add(keyPauses.Pause(r.Count - 1))
}

func sentKeyOf(client Name, key types.EncryptionKey) *sentKey {
	sum := sha256.Sum256(append([]byte(client.String()), key.KeyValue...))
	name := fmt.Sprintf("rejected-key-%x.json", sum[:4])
	k, _ := sentKeys.LoadOrStore(name, &sentKey{name: name})
	return k.(*sentKey)
}

// send calls login, which sends the key, unless the key has a pause. refusal explains a code of the KDC. dir is
// Settings.StateDir.
func (k *sentKey) send(dir string, login func() error, refusal func(code int32) *Error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.load(dir)
	now := time.Now()
	if k.last.At.After(now) { // the time is from a clock that ran ahead, so the pause counts from now
		k.last.At = now
		k.store(dir)
	}
	if !now.Before(k.last.until()) {
		err := login()
		if err == nil {
			k.forget()
		}
		code := codeOf(err)
		if code != errorcode.KDC_ERR_PREAUTH_FAILED && code != errorcode.KRB_AP_ERR_BAD_INTEGRITY {
			return err
		}
		k.last = rejection{now, k.last.Count + 1, code}
		k.store(dir)
	}
	e, end := refusal(k.last.Code), "it restarts"
	if k.file != "" {
		end = k.file + " is deleted"
	}
	e.Text += fmt.Sprintf(". To keep the KDC from locking the account, Baton does not send this key again before %s, unless %s",
		k.last.until().UTC().Format(time.RFC3339), end)
	return e
}

// load reads what other processes have stored. An operator ends a pause by deleting the file.
func (k *sentKey) load(dir string) {
	if _, err := os.Stat(k.file); k.file != "" && errors.Is(err, os.ErrNotExist) {
		k.last, k.file = rejection{}, ""
	}
	if dir == "" {
		return
	}
	var stored rejection
	path := filepath.Join(dir, k.name)
	if data, err := (disk{}).read(path); err == nil && json.Unmarshal(data, &stored) == nil && stored.Count > k.last.Count {
		k.last, k.file = stored, path
	}
}

// store writes the file if it can. It does not create the directory: that has to belong to Baton's user, and root may run a command first.
func (k *sentKey) store(dir string) {
	if k.file = ""; dir == "" {
		return
	}
	f, err := os.CreateTemp(dir, ".rejected-key-")
	if err != nil {
		return
	}
	defer os.Remove(f.Name()) //nolint:errcheck // it exists only after a failure
	path := filepath.Join(dir, k.name)
	// Baton has to read what a command of root has written. The file has no secret.
	if errors.Join(json.NewEncoder(f).Encode(k.last), f.Chmod(0o644), f.Close()) == nil && os.Rename(f.Name(), path) == nil {
		k.file = path
	}
}

func (k *sentKey) forget() {
	if k.file != "" {
		_ = os.Remove(k.file) // its pause has ended
	}
	k.last, k.file = rejection{}, ""
}
