package kerberos

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"baton/internal/plaintext"
)

// The syntax of krb5.conf, which MIT calls a profile.

const (
	// maxProfileFiles and maxProfileBytes limit a krb5.conf with all that it includes.
	maxProfileFiles = 256
	maxProfileBytes = 4 << 20
	// maxNesting limits braces within braces.
	maxNesting = 16
)

// includable matches the names that includedir reads.
var includable = regexp.MustCompile(`^[A-Za-z0-9_-]+$|^[^.].*\.conf$`)

// section is a [section], or a part of one in braces. Names are case-sensitive. No list of values is empty.
type section struct {
	values   map[string][]string // the one that counts is the first
	sections map[string]*section
}

// section returns a part, which it creates if necessary: a name can occur several times.
func (s *section) section(name string) *section {
	if s.sections == nil {
		s.sections = map[string]*section{}
	}
	if s.sections[name] == nil {
		s.sections[name] = &section{}
	}
	return s.sections[name]
}

// add adds a value after those that the key has, or in their place.
func (s *section) add(key, value string, replace bool) {
	if s.values == nil {
		s.values = map[string][]string{}
	}
	if replace {
		delete(s.values, key)
	}
	s.values[key] = append(s.values[key], value)
}

// first returns the value that counts, "" if there is none.
func (s *section) first(key string) string {
	if values := s.values[key]; len(values) > 0 {
		return values[0]
	}
	return ""
}

func (s *section) boolean(key string, otherwise bool) bool {
	switch strings.ToLower(s.first(key)) {
	case "true", "yes":
		return true
	case "false", "no":
		return false
	}
	return otherwise
}

// profile is the content of the files that were read so far.
type profile struct {
	files        files
	root         section
	count, bytes int
	// java8 reads as Java 8 does: the last value of a key counts, and all lines before the first section are ignored.
	java8 bool
}

// read adds a file. above are the files that include it.
func (p *profile) read(path string, above []string) error {
	if slices.Contains(above, path) {
		return fmt.Errorf("%s includes itself", path)
	}
	data, err := p.files.read(path)
	if err != nil {
		return err
	}
	if p.count, p.bytes = p.count+1, p.bytes+len(data); p.count > maxProfileFiles || p.bytes > maxProfileBytes {
		return fmt.Errorf("%s: expected at most %d included files with %d bytes together", path, maxProfileFiles, maxProfileBytes)
	}
	if data, err = plaintext.File(path, data); err != nil {
		return err
	}
	f := profileFile{profile: p, paths: append(slices.Clip(above), path)}
	number := 0
	for line := range strings.Lines(string(data)) {
		number++
		if err := f.line(strings.TrimSpace(line)); err != nil {
			return fmt.Errorf("%s:%d: %w", path, number, err)
		}
	}
	return nil
}

// profileFile is the position in one file.
type profileFile struct {
	*profile
	paths []string   // this file is the last one
	open  []*section // the innermost one last; empty before the first section
	key   string     // of the line before, if it had no value: { can follow
}

func (f *profileFile) line(line string) error {
	if line == "" || line[0] == '#' || line[0] == ';' {
		return nil
	}
	before := f.key
	f.key = ""
	key, value, assigned := strings.Cut(line, "=")
	key, value = strings.TrimSpace(key), strings.TrimSpace(value)
	switch word, rest := cutWord(line); {
	case f.java8 && len(f.open) == 0 && line[0] != '[':
	case word == "include" && !strings.HasPrefix(rest, "="):
		return f.read(rest, f.paths)
	case word == "includedir" && !strings.HasPrefix(rest, "="):
		return f.includeDir(rest)
	case line[0] == '[':
		name, closed := strings.CutSuffix(strings.TrimSuffix(line[1:], "*"), "]")
		if !closed {
			return fmt.Errorf("expected [section], found %.80q", line)
		}
		f.open = []*section{f.root.section(strings.TrimSpace(name))}
	case len(f.open) == 0: // Java ignores other directives, such as module
	case line[0] == '{' && before != "":
		if err := f.enter(before); err != nil {
			return err
		}
		return f.line(strings.TrimSpace(line[1:]))
	case line[0] == '}' && len(f.open) > 1:
		f.open = f.open[:len(f.open)-1]
	case !assigned:
		return fmt.Errorf("expected [section] or key = value, found %.80q", line)
	case value == "{":
		return f.enter(key)
	case value == "":
		f.key = key
	default:
		f.open[len(f.open)-1].add(key, unquote(value), f.java8 && len(f.open) == 1) // KDCs keep their order
	}
	return nil
}

func (f *profileFile) enter(name string) error {
	if len(f.open) > maxNesting {
		return fmt.Errorf("expected at most %d nested braces", maxNesting)
	}
	f.open = append(f.open, f.open[len(f.open)-1].section(name))
	return nil
}

func (f *profileFile) includeDir(dir string) error {
	names, err := f.files.list(dir)
	for _, name := range names {
		if err == nil && includable.MatchString(name) {
			err = f.read(filepath.Join(dir, name), f.paths)
		}
	}
	return err
}

func cutWord(line string) (word, rest string) {
	if i := strings.IndexAny(line, " \t"); i >= 0 {
		return line[:i], strings.TrimSpace(line[i:])
	}
	return line, ""
}

func unquote(value string) string {
	if last := len(value) - 1; last > 0 && value[0] == value[last] && (value[0] == '"' || value[0] == '\'') {
		return strings.TrimSpace(value[1:last])
	}
	return value
}
