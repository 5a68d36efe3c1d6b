package jsontext

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"baton/internal/phrase"
)

// Limit is how many elements the lists or objects with one key may have.
type Limit struct{ Each, Together int }

// Limits bound the memory of a decoded document, which its length does not: the three bytes `{},` can become a hundred.
type Limits struct {
	ByKey map[string]Limit // like encoding/json, it ignores the case
	Other Limit            // for all other keys
}

const (
	maxDepth   = 32
	maxKeyText = 256 // enough for a key of Limits that is written with escapes only
)

// Limited returns a reader that fails at the first element of a JSON text that exceeds a limit. It does not check the syntax.
func Limited(r io.Reader, l Limits) io.Reader {
	return &counter{r: r, limits: l, together: map[string]int{}}
}

type counter struct {
	r                 io.Reader
	limits            Limits
	open              []container
	together          map[string]int
	inString, escaped bool
	text              []byte // the beginning of the last string
	err               error
}

// container is a list or an object that has not ended yet.
type container struct {
	key      string // in Limits.ByKey, or empty
	limit    Limit
	isList   bool
	isItem   bool // it is an object in a list, where it was counted as a whole
	elements int
	expects  bool // the next character begins an element, unless it ends the container
}

func (c *counter) Read(p []byte) (n int, _ error) {
	if c.err != nil {
		return 0, c.err
	}
	n, c.err = c.r.Read(p)
	for i, b := range p[:n] {
		if c.inString {
			c.continueString(b)
		} else if err := c.next(b); err != nil {
			c.err = err
			return i, err
		}
	}
	return n, c.err
}

func (c *counter) continueString(b byte) {
	c.inString, c.escaped = c.escaped || b != '"', !c.escaped && b == '\\'
	if c.inString && len(c.text) < maxKeyText {
		c.text = append(c.text, b)
	}
}

// next handles a byte outside of strings.
func (c *counter) next(b byte) error {
	var in *container
	if len(c.open) > 0 {
		in = &c.open[len(c.open)-1]
	}
	switch {
	case in == nil, b <= ' ':
	case b == ']', b == '}':
		c.open = c.open[:len(c.open)-1]
	case b == ',':
		in.expects = true
	case in.expects:
		if err := c.count(in); err != nil {
			return err
		}
	}
	switch b {
	case '"':
		c.inString, c.text = true, c.text[:0]
	case '[', '{':
		if len(c.open) == maxDepth {
			return fmt.Errorf("expected at most %d nested lists and objects, found more", maxDepth)
		}
		inner := container{limit: c.limits.Other, isList: b == '[', expects: true}
		if in != nil && in.isList {
			inner.isItem = !inner.isList
		} else {
			inner.key, inner.limit = c.limits.of(string(c.text))
		}
		c.open = append(c.open, inner)
	}
	return nil
}

func (c *counter) count(in *container) error {
	in.expects = false
	if in.elements++; in.elements > in.limit.Each {
		return tooMany(in.limit.Each, "", in.key, "a list or an object")
	}
	if !in.isItem {
		if c.together[in.key]++; c.together[in.key] > in.limit.Together {
			return tooMany(in.limit.Together, "all ", in.key, "lists and objects")
		}
	}
	return nil
}

func tooMany(limit int, all, key, what string) error {
	if key != "" {
		what = strconv.Quote(key)
	}
	return fmt.Errorf("expected at most %s in %s%s, found more", phrase.Many(limit, "element"), all, what)
}

// of returns the entry for a key as a document spells it.
func (l Limits) of(text string) (string, Limit) {
	if strings.Contains(text, `\`) {
		_ = json.Unmarshal([]byte(`"`+text+`"`), &text) // a wrong escape is reported with the other errors of syntax
	}
	for key, limit := range l.ByKey {
		if strings.EqualFold(key, text) {
			return key, limit
		}
	}
	return "", l.Other
}
