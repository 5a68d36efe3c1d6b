package jsontext

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestLimited(t *testing.T) {
	limits := Limits{ByKey: map[string]Limit{"long": {4, 6}}, Other: Limit{2, 5}}
	for text, want := range map[string]string{
		`{"long": [1, {"a":1,"b":2}, [ ], null ]}`: "",
		`{"L\u006fng":[1,2,3,4]}`:                  "",
		`["\",,,[[", "\\"]`:                        "",
		`]},"`:                                     "",
		`["\\",2,3]`:                               "2 elements in a list or an object",
		`["long",[1,2,3]]`:                         "2 elements in a list or an object",
		`[{"a":1,"b":2,"c":3}]`:                    "2 elements in a list or an object",
		`{"long":[1,2,3,4,5`:                       `4 elements in "long"`,
		`{"long":[1,2,3,4],"LONG":[1,2,3]}`:        `6 elements in all "long"`,
		`[[1,2],[3,4]]`:                            "5 elements in all lists and objects",
	} {
		got, err := io.ReadAll(Limited(iotest.OneByteReader(strings.NewReader(text)), limits))
		if (err == nil) != (want == "") || err == nil && string(got) != text || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: read %s and %v, want %q", text, got, err, want)
		}
	}
}
