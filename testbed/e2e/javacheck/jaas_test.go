package javacheck_test

import (
	_ "embed"
	"encoding/hex"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"baton/internal/auth/jaas"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
)

//go:embed JaasFiles.java
var jaasFilesSource []byte

// pieces of JAAS files. Most files are valid, because each piece has its place; some are replaced at random.
var (
	jaasWords  = []string{"Client", "KafkaServer", "a.b-c_1", "x*$", `"Client"`, `"two words"`, "é", "r2"}
	jaasFlags  = []string{"required", "REQUIRED", "Optional", "sufficient", "requisite", `"required"`}
	jaasValues = []string{"kafka", `"secret"`, `""x`, `"a\"b\\c\td\101\7x\477"`, `"}; // no comment"`, `"é€"`, `"open`, "true", `"${/}x"`, "a/b", "-", `"a\q"`}
	jaasSpaces = []string{" ", "\n", "\r\n", "\t", " // a comment } ;\n", "/* a\ncomment */", " /single\n", "\r"}
	jaasNoise  = []string{";", "{", "}", "=", `"`, "'", "#", "12", "-5", "@", "/*", "\\", ".", "..1", "\u0085", "\u00a0"}
)

func randomJAAS(r *rand.Rand) string {
	var b strings.Builder
	add := func(text string) {
		if r.IntN(150) == 0 {
			text = pick(r, jaasNoise)
		}
		b.WriteString(text)
		b.WriteString(pick(r, jaasSpaces))
	}
	for range r.IntN(3) {
		add(pick(r, jaasWords))
		add("{")
		for range r.IntN(3) {
			add(pick(r, jaasWords))
			add(pick(r, jaasFlags))
			for range r.IntN(4) {
				add(pick(r, jaasWords))
				add("=")
				add(pick(r, jaasValues))
			}
			add(";")
		}
		add("}")
		add(";")
	}
	return b.String()
}

// TestJAASFiles compares what random files mean with Java's own parser.
func TestJAASFiles(t *testing.T) {
	java := javaprog.Start(t, kafka.DefaultVersion, "JaasFiles", map[string][]byte{"JaasFiles.java": jaasFilesSource})
	r := rand.New(rand.NewPCG(1, 0))
	names := []string{"Client", "KafkaServer", "a.b-c_1", "two words"}
	const invalid = "invalid: "
	valid, count := 0, 5000
	for range count {
		text := randomJAAS(r)
		question := "=" + hex.EncodeToString([]byte(text))
		for _, n := range names {
			question += " " + hex.EncodeToString([]byte(n))
		}
		theirs := ask(t, java, "%s", question)
		contexts, err := jaas.Parse(strings.NewReader(text), "f")
		var meaning []string
		for _, n := range names {
			meaning = append(meaning, describeJAAS(contexts, n))
		}
		ours := strings.Join(meaning, " ")
		if err != nil {
			ours = invalid + err.Error()
		} else {
			valid++
		}
		if err != nil && strings.Contains(err.Error(), "the name of a context") {
			continue // Java accepts any character as a name, but nobody can use such a context
		}
		if ours != theirs && (err == nil || !strings.HasPrefix(theirs, invalid)) {
			t.Fatalf("%q\nours   %s\nJava's %s", text, readable(ours), readable(theirs))
		}
	}
	if valid < count/4 || valid > count*3/4 {
		t.Errorf("%d of %d files are valid: the test does not cover both", valid, count)
	}
}

func describeJAAS(contexts []jaas.Context, name string) string {
	c, ok := jaas.Find(contexts, name)
	if !ok {
		return "-"
	}
	var b strings.Builder
	for _, m := range c.Modules {
		fmt.Fprintf(&b, "%s\n%s\n", m.Class, m.Flag)
		for _, option := range slices.Sorted(maps.Keys(m.Options)) {
			value, err := m.Options.Value(option)
			if err != nil {
				value = err.Error()
			}
			fmt.Fprintf(&b, "%s=%s\n", option, value)
		}
	}
	return "=" + hex.EncodeToString([]byte(b.String()))
}

// readable replaces the hex words of an answer.
func readable(answer string) string {
	words := strings.Split(answer, " ")
	for i, w := range words {
		if text, ok := strings.CutPrefix(w, "="); ok {
			if b, err := hex.DecodeString(text); err == nil {
				words[i] = fmt.Sprintf("%q", b)
			}
		}
	}
	return strings.Join(words, " ")
}
