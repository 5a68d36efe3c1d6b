package acl

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

// TestUsualContent compares the fast parser with the JSON decoder: whatever it accepts, the decoder reads the same.
func TestUsualContent(t *testing.T) {
	usual := []string{
		`{"version":1,"acls":[]}`,
		`{"acls":[{"principal":"User:alice","permissionType":"Allow","host":"*","operation":"Create"}],"version":1}`,
		`{"version":1,"acls":[{"principal":"User:ä","permissionType":"Allow","operation":"Read","host":"*"}]}`,
		`{"version":1,"acls":[{"host":"0:0:0:0:0:0:0:1","operation":"All","principal":"User:CN=a, b","permissionType":"Deny"},` +
			`{"principal":"User:","permissionType":"ALLOW","operation":"describeconfigs","host":""}]}`,
	}
	decode := func(data string) (entries []Entry) {
		items, err := entryList([]byte(data))
		if err != nil {
			return nil
		}
		entries = make([]Entry, 0, len(items))
		for _, item := range items {
			e, unknown, err := parseEntry(item)
			if err != nil || unknown != "" {
				return nil
			}
			entries = append(entries, e)
		}
		return entries
	}
	for _, data := range usual {
		if got, ok := parseUsual(data); !ok || !reflect.DeepEqual(got, decode(data)) {
			t.Errorf("%s: %v, %v", data, got, ok)
		}
	}
	rng := rand.New(rand.NewPCG(1, 2))
	accepted := 0
	for range 300_000 {
		b := []byte(usual[rng.IntN(len(usual))])
		for range 1 + rng.IntN(2) {
			switch i, j := rng.IntN(len(b)), rng.IntN(len(b)); rng.IntN(4) {
			case 0:
				b[i] = "{}[]\",:\\ 1a\x00\xff"[rng.IntN(13)]
			case 1:
				b = append(b[:i:i], b[i+1:]...)
			case 2:
				b = append(b[:i:i], b[j:]...)
			case 3:
				b[i] = b[j]
			}
			if len(b) == 0 {
				b = []byte("{")
			}
		}
		got, ok := parseUsual(string(b))
		if !ok {
			continue
		}
		if accepted++; !reflect.DeepEqual(got, decode(string(b))) {
			t.Fatalf("%q: %v, want %v", b, got, decode(string(b)))
		}
	}
	if accepted < 1000 {
		t.Errorf("only %d changed texts were accepted", accepted)
	}
}
