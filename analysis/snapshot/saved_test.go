package snapshot

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"baton/testbed/kit/plaintexttest"
)

// PowerShell's > saves a snapshot in UTF-16.
func TestDocumentsSavedInOtherWays(t *testing.T) {
	d := Make(memory(), facts())
	var text strings.Builder
	if err := d.Encode(&text); err != nil {
		t.Fatal(err)
	}
	want, err := Decode(strings.NewReader(text.String()))
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range plaintexttest.Variants(text.String()) {
		if got, err := Decode(bytes.NewReader(saved)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
