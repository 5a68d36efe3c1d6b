package readers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
)

func hashOf(password string) string {
	hash, _ := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	return strings.Replace(string(hash), "$2a$", "$2y$", 1) // as htpasswd writes it
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFilesOfUsers(t *testing.T) {
	path, hash := filepath.Join(t.TempDir(), "users"), hashOf("sesame")
	for text, want := range map[string]string{
		"basic_auth_users:\n  ann: HASH\n":                                    "",
		"\ufeff# web\r\nbasic_auth_users:\r\n  'ann': \"HASH\" # on call\r\n": "",
		"# htpasswd\r\nann:HASH\r\n\r\n":                                      "",
		"basic_auth_users:\n  ann: sesame\n":                                  "line 2: expected a user name and a bcrypt hash",
		"basic_auth_users:\n  ann:HASH\n":                                     "a space after the colon",
		"basic_auth_users:\n\tann: sesame\n":                                  "indented with spaces",
		"tls_server_config: {}\nbasic_auth_users:\n  ann: HASH\n":             "admin.security.protocol=SSL",
		"ann:$apr1$sesame":                                                    "line 1: expected a user name and a bcrypt hash",
		"ann:HASH\nann:HASH":                                                  "line 2: expected each user once",
		"ann:" + strings.Replace(hash, "$04$", "$31$", 1):                     "expected at most 12",
	} {
		switch users, err := ReadUsers(write(t, path, strings.ReplaceAll(text, "HASH", hash))); {
		case want == "" && users["ann"] != hash, want != "" && !strings.Contains(fmt.Sprint(err), want):
			t.Errorf("%q: %v, %v; want %q", text, users, err, want)
		case err != nil && (strings.Contains(err.Error(), "sesame") || !strings.Contains(err.Error(), path)):
			t.Errorf("%q: the error has the password, or lacks the file: %v", text, err)
		}
	}
	for text, want := range map[string]string{"ann:a: b\r\n": "a: b", "ann": "", "ann:a\nbob:b": "", "ann:" + hash: ""} {
		if _, password, err := ReadLogin(write(t, path, text)); password != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v", text, password, err)
		}
	}
}

func open(t *testing.T) *Login {
	t.Helper()
	l, err := Open(write(t, filepath.Join(t.TempDir(), "users"), "ann:"+hashOf("sesame")), zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestTheFileIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t)
		for _, step := range []struct{ file, allowed string }{
			{"ann:" + hashOf("sesame"), "ann:sesame"}, {"ann:" + hashOf("new"), "ann:new"}, {"half a fi", "ann:new"},
			{"bob:" + hashOf("new"), "bob:new"}, {"", ""},
		} {
			write(t, l.path, step.file)
			time.Sleep(reloadEvery)
			for _, login := range []string{"ann:sesame", "ann:new", "bob:new", ":"} {
				user, password, _ := strings.Cut(login, ":")
				if err := l.Check("host", user, password); (err == nil) != (login == step.allowed) {
					t.Errorf("file %q, login %s: %v", step.file, login, err)
				}
			}
		}
	})
}

func TestGuessingIsSlowAndCheap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost = 60 * time.Millisecond
		l := open(t)
		var hashes atomic.Int64
		l.compare = func(_, password []byte) error {
			hashes.Add(1)
			if time.Sleep(cost); string(password) != "sesame" {
				return ErrWrong
			}
			return nil
		}
		if err := errors.Join(l.Check("prometheus", "ann", "sesame"), l.Check("shared", "ann", "sesame")); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		var guessers sync.WaitGroup
		for range 100 {
			guessers.Go(func() {
				for ; time.Since(begun) < time.Minute; time.Sleep(50 * time.Millisecond) {
					_ = l.Check("shared", "ann", "guess")
				}
			})
		}
		synctest.Wait()
		if err := l.Check("shared", "ann", "sesame"); !errors.Is(err, ErrTooMany) {
			t.Errorf("a host without a place can tell a right guess: %v", err)
		}
		if err := l.Check("prometheus", "ann", "sesame"); err != nil || time.Since(begun) > 0 {
			t.Errorf("a known login has taken %v: %v", time.Since(begun), err)
		}
		if err := l.Check("laptop", "ann", "sesame"); err != nil {
			t.Errorf("one host keeps others from logging in: %v", err)
		}
		guessers.Wait()
		if busy := time.Duration(hashes.Load()-2) * cost; busy > time.Since(begun)/10+cost || len(l.waiting) > 0 {
			t.Errorf("hashes have taken %v of %v; waiting: %v", busy, time.Since(begun), l.waiting)
		}
	})
}
