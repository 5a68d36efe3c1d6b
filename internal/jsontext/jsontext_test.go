package jsontext

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"
)

type plan struct {
	Name  string       `json:"name"`
	When  time.Time    `json:"when"`
	Racks map[int]bool `json:"racks"`
	Items []*item      `json:"items"`
}

type item struct {
	Number *int32 `json:"number"`
}

var mistakes = map[string]string{
	" \n":                                    "line 1, column 1: expected a JSON document, found nothing",
	"{\"items\": [\n  {},\n]}":               "line 2, column 5: expected no comma before ], found one",
	"{\"items\": [\r\n  {}\r\n  {}]}":        "line 3, column 3: expected a comma or ], found '{'",
	"{\r\"name\": \"é\" x}":                  "line 2, column 13: expected a comma or }, found 'x'",
	"{\n// why\n}":                           "line 2, column 1: expected a key in double quotes, found '/' (JSON has no comments)",
	"{'name': 1}":                            "line 1, column 2: expected a key in double quotes, found a single quote",
	"{\"name\": “a”}":                        "line 1, column 10: expected a value, found the typographic quote “",
	"{\"name\":\u00a0\"a\"}":                 `line 1, column 9: expected a value, found '\u00a0'`,
	"{\"name\": \"a\n}":                      "line 1, column 12: expected the closing double quote, found the end of the line",
	"{\"items\": [\n":                        "line 1, column 12: expected the rest of the JSON document, found the end of the text",
	`{"name": tr`:                            "line 1, column 12: expected the rest of the JSON document, found the end of the text",
	`{"name": "C:\users"}`:                   `line 1, column 13: expected an escape such as \\, \" or \u00e9, found another one`,
	"{}\n{}":                                 "line 2, column 1: expected the end of the text, found more than one JSON document",
	" []":                                    "line 1, column 2: expected an object in { }, found a list",
	"{\"items\":[{},\n{\"number\": \"1\"}]}": `line 2, column 12: expected a number without quotes for "number", found "1"`,
	`{"items":[{"Number":1.5}]}`:             `line 1, column 21: expected a whole number of at most 32 bits for "number", found 1.5`,
	`{"items":{}}`:                           `line 1, column 10: expected a list in [ ] for "items", found an object`,
	`{"when":"today"}`:                       `line 1, column 9: expected a time such as "2025-01-31T08:00:00Z" for "when", found "today"`,
	`{"racks":{"1":"true"}}`:                 `line 1, column 15: expected true or false without quotes for "1", found "true"`,
	`{"racks":{"a":true}}`:                   `line 1, column 11: expected a key with a whole number of at most 64 bits, found "a"`,
}

func TestMistakes(t *testing.T) {
	for text, want := range mistakes {
		for _, read := range []func([]byte, any) error{Unmarshal, Strict} {
			if got := fmt.Sprint(read([]byte(text), new(plan))); got != want {
				t.Errorf("%q:\ngot  %s\nwant %s", text, got, want)
			}
		}
	}
}

func TestUnknownKey(t *testing.T) {
	text := []byte("{\"name\": \"a\",\n \"item\": []}")
	if err := Unmarshal(text, new(plan)); err != nil {
		t.Error(err)
	}
	want := `line 2, column 2: expected one of the keys name, when, racks, items, found "item"`
	if got := fmt.Sprint(Strict(text, new(plan))); got != want {
		t.Error(got)
	}
}

func TestItem(t *testing.T) {
	if got := Item([]byte("{\"a\": [1, 2], \"Items\": [{},\n  {}]}"), "items", 1); got != (Position{2, 3}) {
		t.Error(got)
	}
}

// Unmarshal accepts what encoding/json accepts, and has a position for everything else.
func FuzzUnmarshal(f *testing.F) {
	for text := range mistakes {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		_, refused := errors.AsType[*Error](Unmarshal(text, new(plan)))
		if err := json.Unmarshal(text, new(plan)); refused != (err != nil) {
			t.Errorf("refused: %v, but encoding/json has %v", refused, err)
		}
		_ = Strict(text, new(plan))
	})
}
