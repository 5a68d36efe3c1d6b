// Package jaas reads the login configuration of a Java program, in which brokers have their user names and passwords:
//
//	Client {
//	    org.apache.zookeeper.server.auth.DigestLoginModule required
//	    username="kafka"
//	    password="…";
//	};
//
// It accepts what Java's own parser accepts, and also files in UTF-8 or UTF-16 with a byte-order mark.
package jaas

import (
	"fmt"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"baton/internal/plaintext"
)

// maxBytes limits the size of a file, so that a wrong path fails instead of filling the memory.
const maxBytes = 1 << 20

// Context is a named list of login modules.
type Context struct {
	Name    string
	Line    int // on which it begins, counted from 1
	Modules []Module
}

// Module is a login module with its options.
type Module struct {
	Class   string
	Flag    string // required, requisite, sufficient or optional
	Options Options
	Line    int
}

// Options are the options of a login module, by name. They contain passwords, so no verb of fmt prints them.
type Options map[string]string

const hidden = "[hidden]"

// Format makes every verb of fmt print a placeholder.
func (Options) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, hidden) }

// MarshalText is for JSON, YAML and loggers.
func (Options) MarshalText() ([]byte, error) { return []byte(hidden), nil }

var propertyReference = regexp.MustCompile(`\$\{[^{}][^}]*\}`)

// Value returns the value of an option as Java does, which replaces ${NAME} by a system property. The properties of the broker's
// JVM are not known here, so a value that refers to one is an error.
func (o Options) Value(name string) (string, error) {
	value := strings.ReplaceAll(o[name], "${/}", "/")
	if propertyReference.MatchString(value) {
		return "", fmt.Errorf("the option %s refers to a system property of the broker's JVM with ${…}, which is not known here: write the value itself", name)
	}
	return value, nil
}

// SyntaxError says where a file is invalid. It never contains the value of an option.
type SyntaxError struct {
	File            string
	Line            int
	Expected, Found string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s:%d: expected %s, found %s", e.File, e.Line, e.Expected, e.Found)
}

// Path returns the file that Java would read for an option: a path, or a file URL. A second "=" is part of the JVM option -D…==FILE.
func Path(value string) string {
	value = strings.TrimPrefix(value, "=")
	if u, err := url.Parse(value); err == nil && u.Scheme == "file" && u.Path != "" {
		return u.Path
	}
	return value
}

// Find returns the context with exactly this name. As in Java, a context without login modules does not count.
func Find(contexts []Context, name string) (Context, bool) {
	if i := slices.IndexFunc(contexts, func(c Context) bool { return c.Name == name }); i >= 0 && len(contexts[i].Modules) > 0 {
		return contexts[i], true
	}
	return Context{}, false
}

// Parse reads a file. name is used only in errors; the error is a *SyntaxError or the reader's.
func Parse(r io.Reader, name string) ([]Context, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(data) > maxBytes {
		return nil, fmt.Errorf("%s: not a JAAS file: larger than %d bytes", name, maxBytes)
	}
	if data, err = plaintext.File(name, data); err != nil {
		return nil, err
	}
	p := &parser{scanner: scanner{rest: []rune(string(data)), line: 1}, file: name}
	p.advance()
	var out []Context
	lines := map[string]int{} // by name
	for p.tok.kind != end {
		c, err := p.context()
		if err != nil {
			return nil, err
		}
		if line, repeated := lines[c.Name]; repeated {
			return nil, &SyntaxError{name, c.Line, "each context once", fmt.Sprintf("a second one with the name of the context in line %d", line)}
		}
		out, lines[c.Name] = append(out, c), c.Line
	}
	return out, nil
}

// ParseModule reads the value of sasl.jaas.config, which has one login module without the { } of a context. Unlike in a file, texts can be in
// single quotes, and ${…} has no meaning: use Options directly. The error is a *SyntaxError without a File.
func ParseModule(text string) (Module, error) {
	p := &parser{scanner: scanner{rest: []rune(text), line: 1, single: true}, property: true}
	p.advance()
	m, err := p.module()
	if err == nil && p.tok.kind != end {
		err = &SyntaxError{Line: p.tok.line, Expected: "one login module", Found: "more text after its ;"}
	}
	return m, err
}

type parser struct {
	scanner
	property bool // the value of a setting, not a file
	file     string
	tok      token
	// valued: an option has been read. From then on, a word can be part of a password with wrong quotes, and is not shown.
	valued bool
	// unclosed is the line of the last text whose closing quote is missing, 0 if there is none.
	unclosed int
}

func (p *parser) advance() {
	p.tok = p.next()
	if p.tok.unclosed {
		p.unclosed = p.tok.line
	}
}

// context reads Name { module… };
func (p *parser) context() (c Context, err error) {
	c.Line = p.tok.line
	if c.Name, err = p.word("the name of a context, such as Client"); err != nil {
		return c, err
	}
	if err := p.symbol('{', "{ after the name of the context"); err != nil {
		return c, err
	}
	for !p.tok.is('}') {
		m, err := p.module()
		if err != nil {
			return c, err
		}
		c.Modules = append(c.Modules, m)
	}
	p.advance()
	return c, p.symbol(';', "; after the } of a context")
}

var flags = []string{"required", "requisite", "sufficient", "optional"}

// module reads class flag name=value … ;
func (p *parser) module() (m Module, err error) {
	m.Line, m.Options = p.tok.line, Options{}
	classExpected := "the class of a login module, or }"
	if p.property {
		classExpected = "the class of a login module"
	}
	class := p.tok
	if m.Class, err = p.word(classExpected); err != nil {
		return m, err
	}
	if m.Class == "" {
		return m, p.failed(class, classExpected)
	}
	flag := p.tok
	const flagExpected = "required, requisite, sufficient or optional after the class of the login module"
	if m.Flag, err = p.word(flagExpected); err != nil {
		return m, err
	}
	if m.Flag = strings.ToLower(m.Flag); !slices.Contains(flags, m.Flag) {
		return m, p.failed(flag, flagExpected)
	}
	for !p.tok.is(';') {
		option, err := p.word(`an option (name="value"), or ; after the last one`)
		if err != nil {
			return m, err
		}
		if err := p.symbol('=', "= after the name of an option"); err != nil {
			return m, err
		}
		p.valued = true
		if m.Options[option], err = p.word(`the value of an option, in "quotes" unless it has only letters`); err != nil {
			return m, err
		}
	}
	p.advance()
	return m, nil
}

// word returns a word or a text in quotes, and reads the next token.
func (p *parser) word(expected string) (string, error) {
	t := p.tok
	if t.kind != word && t.kind != quoted {
		return "", p.failed(t, expected)
	}
	p.advance()
	return t.text, nil
}

func (p *parser) symbol(s rune, expected string) error {
	if !p.tok.is(s) {
		return p.failed(p.tok, expected)
	}
	p.advance()
	return nil
}

func (p *parser) failed(t token, expected string) error {
	found := t.describe(!p.valued && !p.property)
	if p.property && t.kind == end {
		found = "the end of the value"
	}
	if p.unclosed > 0 {
		found += fmt.Sprintf("; the text in line %d has no closing quote", p.unclosed)
	}
	return &SyntaxError{p.file, t.line, expected, found}
}
