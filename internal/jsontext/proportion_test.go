package jsontext

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestProportion(t *testing.T) {
	type large struct {
		Name string
		Room [400]byte `json:"-"`
	}
	type document struct {
		Items  []large `json:"items"`
		Nested map[string][][]*large
		Other  struct {
			Items []int32 `json:"items"`
		}
		Next *document
	}
	many := func(element string) string { return "[" + strings.Repeat(element+",", 20_000) + element + "]" }
	for text, fits := range map[string]bool{
		`{"items":` + many(`{"name":"a name of the usual length"}`) + `}`: true,
		`{"other":{"items":` + many(`1`) + `}}`:                           true,
		`{"unknown":` + many(`{}`) + `}`:                                  true,
		`{"items":[{"name":"\"` + many(`{}`) + `"}]}`:                     true,
		`{"items":` + many(`{}`) + `}`:                                    false,
		`{"x":"]}","\u0049TEMS" : ` + many(`null`) + `}`:                  false,
		`{"nested":{"a":[` + many(`{}`) + `]}}`:                           false,
		`{"next":{"next":{"items":` + many(`{}`) + `}}}`:                  false,
	} {
		err := Unmarshal([]byte(text), new(document))
		if e, refused := errors.AsType[*Error](err); fits && err != nil || !fits && (!refused || e.Found != foundEmpty) {
			t.Errorf("%.60s: %v", text, err)
		}
		read, err := io.ReadAll(Proportionate[document](iotest.OneByteReader(strings.NewReader(text))))
		if (err == nil) != fits || (string(read) == text) != fits {
			t.Errorf("%.60s: read %d of %d bytes: %v", text, len(read), len(text), err)
		}
	}
}
