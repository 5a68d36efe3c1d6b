// Package docs gives tests the pages of this directory, whose commands they run.
package docs

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

//go:embed *.md *.sh how development
var files embed.FS

// Text returns a page, or a script beside it.
func Text(name string) string {
	text, err := files.ReadFile(name)
	if err != nil {
		panic(fmt.Sprintf("docs: %v", err)) // the name is a constant of a test
	}
	return string(text)
}

// Block is one code block of a page. What follows the opening fence is its language, and for shell commands that no test runs, the reason.
type Block struct {
	Language, Reason string
	Text             string
}

// Blocks returns the code blocks of a page's text.
func Blocks(page string) (out []Block) {
	open := false
	for line := range strings.Lines(page) {
		info, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && open:
			open = false
		case fence:
			open = true
			b := Block{}
			b.Language, b.Reason, _ = strings.Cut(info, " ")
			out = append(out, b)
		case open:
			out[len(out)-1].Text += line
		}
	}
	return out
}

// Commands returns the shell commands of a page's text that a test has to run, one block after the other, with each text of replace replaced by the
// one behind it: addresses and paths.
func Commands(page string, replace ...string) string {
	var b strings.Builder
	for _, block := range Blocks(page) {
		if block.Language == "sh" && block.Reason == "" {
			b.WriteString(block.Text)
		}
	}
	return strings.NewReplacer(replace...).Replace(b.String())
}

// Section returns the part of a page below a heading, up to the next heading of the same level.
func Section(page, heading string) string {
	level, _, _ := strings.Cut(heading, " ")
	_, text, found := strings.Cut(page, "\n"+heading+"\n")
	if !found {
		panic("docs: there is no " + heading)
	}
	text, _, _ = strings.Cut(text, "\n"+level+" ")
	return text
}

// Generated compares a file that is made from the code with its text now, or writes it.
func Generated(path, text string, rewrite bool) error {
	if rewrite {
		return os.WriteFile(path, []byte(text), 0o644)
	}
	if have, err := os.ReadFile(path); err != nil || string(have) != text {
		return fmt.Errorf("%s is not as the code is now (%v): make docs", path, err)
	}
	return nil
}

// Pages returns the text of each Markdown page of the repository that people read, by its path from the root.
func Pages(root string) (map[string]string, error) {
	out := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata"),
			path == filepath.Join(root, "testbed", "e2e", "logs"):
			return filepath.SkipDir
		case d.IsDir() || filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(root, path)
		out[filepath.ToSlash(name)] = string(text)
		return err
	})
	return out, err
}
