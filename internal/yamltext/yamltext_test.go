package yamltext

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func keysOf(text, key string) (map[string]string, error) {
	root, _, err := Parse(text)
	if err != nil {
		return nil, err
	}
	values, err := Mapping(root)
	if err == nil && key != "" {
		values, err = Mapping(values[key])
	}
	texts := map[string]string{}
	for key, n := range values {
		texts[key] = Text(n)
	}
	return texts, err
}

func TestOwnKeysAndEarlierMergesTakePrecedence(t *testing.T) {
	got, err := keysOf("a: &a {x: a, y: &v a}\nb: &b {y: b, z: b}\nc: &c\n  <<: [*a, *b, *c]\n  x: c\n  v: *v\n  n: ~", "c")
	if want := "map[n: v:a x:c y:a z:b]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("%v, %v; want %s", got, err, want)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	doubling := "m0: &m0 {a: b}\n"
	for i := range 100 {
		doubling += fmt.Sprintf("m%d: &m%[1]d {<<: [*m%d, *m%[2]d]}\n", i+1, i)
	}
	for name, c := range map[string]struct{ text, err string }{
		"repeated keys":     {strings.Repeat("prod:\n", 90_000), `line 2: mapping key "prod" already defined at line 1`},
		"doubling merges":   {doubling + "<<: *m100", ""},
		"a second document": {"a: b\n---\n" + strings.Repeat("prod:\n", 90_000), ""},
		"deep lists":        {strings.Repeat("[", 90_000), "max depth"},
		"deep blocks":       {strings.Repeat("- ", 90_000), "max depth"},
		"most nodes":        {"a: {" + strings.Repeat("b,", maxMarks-2) + "}", ""},
		"too many nodes":    {"a: {" + strings.Repeat("b,", 500_000) + "}", "more than 100000"},
		"a long tag":        {"%TAG ! " + strings.Repeat("t", 500_000) + "\n---\n" + strings.Repeat("- !a b\n", 70_000), "%TAG"},
		"UTF-16":            {"\xff\xfea\x00:\x00", "UTF-8"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := keysOf(c.text, "")
		runtime.ReadMemStats(&after)
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: %v, want %q", name, err, c.err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 100<<20 {
			t.Errorf("%s: %d bytes were allocated", name, allocated)
		}
	}
}
