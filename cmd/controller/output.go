package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
	"golang.org/x/term"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/config"
	"baton/internal/phrase"
)

var outputs = []string{"table", "json", "yaml"}

// terminal owns the standard streams: it prints results in the format of --output, writes messages, and asks questions.
type terminal struct {
	environ environment

	in        io.Reader
	out, errs io.Writer
	name      string // by which the program was called
	tty       bool   // standard input is a terminal, so the command can ask for confirmation
	color     bool
	completes bool   // see completeFlag
	format    string // --output
}

// print writes v in the format of --output; table writes the table format.
func (t *terminal) print(v any, table func(io.Writer)) error { return t.printTo(t.out, v, table) }

func (t *terminal) printTo(w io.Writer, v any, table func(io.Writer)) error {
	if t.format == "table" {
		table(t.textWriter(w))
		return nil
	}
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("output: %w", err)
	}
	if text = escapeControls(text); t.format == "yaml" {
		if text, err = toYAML(text); err != nil {
			return fmt.Errorf("output: %w", err)
		}
	}
	_, err = fmt.Fprintln(w, strings.TrimRight(string(text), "\n"))
	return err
}

// escapeControls escapes the characters that JSON allows, but YAML forbids and terminals may obey. Brokers read their files as ISO 8859-1,
// so a rack with ß has one.
func escapeControls(text []byte) (out []byte) {
	for {
		i := bytes.IndexFunc(text, func(r rune) bool { return r >= 0x7f && r <= 0x9f || r == 0xfeff || r == 0xfffe || r == 0xffff })
		switch {
		case i < 0 && out == nil:
			return text
		case i < 0:
			return append(out, text...)
		}
		r, size := utf8.DecodeRune(text[i:])
		out, text = fmt.Appendf(append(out, text[:i]...), `\u%04x`, r), text[i+size:]
	}
}

// toYAML converts JSON to YAML's block style. Names and their order stay the same.
func toYAML(text []byte) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	blockStyle(&doc)
	return yaml.Marshal(&doc)
}

func blockStyle(n *yaml.Node) {
	if n.Kind != yaml.ScalarNode && len(n.Content) > 0 {
		n.Style = 0
	}
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" {
		n.Style = 0 // the encoder adds quotes where they are needed
	}
	for _, c := range n.Content {
		blockStyle(c)
	}
}

// width returns the number of columns of the terminal, 0 if the output is not a terminal.
func (t *terminal) width() int {
	f, ok := t.out.(*os.File)
	if !ok || !isTerminal(f) {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// columns aligns rows. A cell may contain anything: it stays in its row and column.
func columns(w io.Writer, rows func(line func(cells ...any))) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	rows(func(cells ...any) {
		_, _ = fmt.Fprintln(t, strings.Join(phrase.Each(cells, func(c any) string { return printable(fmt.Sprint(c)) }), "\t"))
	})
	_ = t.Flush()
}

// nextTable is columns after an empty line.
func nextTable(w io.Writer, rows func(line func(cells ...any))) {
	_, _ = fmt.Fprintln(w)
	columns(w, rows)
}

// andMore prints how many rows a list leaves out, if there are any.
func andMore(w io.Writer, more int, hint string) {
	if more > 0 {
		_, _ = fmt.Fprintf(w, "and %d more; %s\n", more, hint)
	}
}

// maxListed limits a list that is one part of an output among others.
const maxListed = 10

// firstOf returns at most maxListed texts, and the number of the others as one more text.
func firstOf(texts []string) []string {
	if more := len(texts) - maxListed; more > 0 {
		return append(texts[:maxListed:maxListed], fmt.Sprintf("and %d more; -o json has them", more))
	}
	return texts
}

// warning writes a warning to standard error, unless its text is empty.
func (t *terminal) warning(prefix, text string) {
	if text != "" {
		t.stderrf("%s: %s%s", t.paint(yellow, "warning"), prefix, text)
	}
}

// Colours, used on a terminal unless NO_COLOR is set.
const (
	red    = "31"
	green  = "32"
	yellow = "33"
)

func (t *terminal) paints() bool {
	off, _ := t.environ.lookup("NO_COLOR")
	term, _ := t.environ.lookup("TERM")
	return t.color && off == "" && term != "dumb"
}

func (t *terminal) paint(color, text string) string {
	if !t.paints() {
		return text
	}
	return "\x1b[" + color + "m" + text + "\x1b[0m"
}

func leader(id int32) string {
	if id < 0 {
		return "none"
	}
	return strconv.Itoa(int(id))
}

func arrow(before, after string) string {
	if before == after {
		return before
	}
	return before + " -> " + after
}

func yesNo(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}

// printable is for a text that has to stay on one line outside of a table.
func printable(text string) string { return phrase.Printable(text) }

// layout matches the control characters that commands print themselves.
var layout = regexp.MustCompile("[\n\t]|\x1b\\[(0|" + red + "|" + green + "|" + yellow + ")m")

// text prepares results, messages and questions for a terminal. All of them pass through it, so no command can forget to clean a name.
func (t *terminal) text(raw string) string {
	if !strings.ContainsAny(raw, "\n\t\x1b") { // as in each cell of a table
		return printable(raw)
	}
	var out strings.Builder
	done := 0
	for _, at := range layout.FindAllStringIndex(raw, -1) {
		if raw[at[0]] != '\x1b' || t.paints() {
			out.WriteString(printable(raw[done:at[0]]) + raw[at[0]:at[1]])
			done = at[1]
		}
	}
	return out.String() + printable(raw[done:])
}

// textWriter prepares all that is written to w for a terminal. Each write has whole words.
func (t *terminal) textWriter(w io.Writer) io.Writer { return &filterWriter{t.text, w} }

type filterWriter struct {
	filter func(string) string
	w      io.Writer
}

func (r *filterWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(r.w, r.filter(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// stderrf writes a message to standard error. Results go to t.out.
func (t *terminal) stderrf(format string, args ...any) {
	t.showWhole(phrase.Abridge(fmt.Sprintf(format, args...)))
}

// showWhole writes a text to standard error that the operator has to see in full, such as a plan.
func (t *terminal) showWhole(text string) { _, _ = fmt.Fprintln(t.errs, t.text(text)) }

func (t *terminal) outputFlag(c *cobra.Command) {
	c.Flags().StringVarP(&t.format, "output", "o", "table", "output `format`: table, json or yaml")
	t.completeFlag(c, "output", func(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return outputsOf(c), cobra.ShellCompDirectiveNoFileComp
	})
}

// completeFlag registers the completion of a flag. Cobra keeps it for ever, so a simulation would keep each command that it has run.
func (t *terminal) completeFlag(c *cobra.Command, name string, complete cobra.CompletionFunc) {
	if t.completes {
		_ = c.RegisterFlagCompletionFunc(name, complete) // the flag exists
	}
}

func (t *terminal) progress(text string) { t.stderrf("  %s", text) }

// askYes asks a question on the terminal, and returns an error unless the answer is yes.
func (t *terminal) askYes(question string) error {
	_, _ = fmt.Fprint(t.errs, t.text(question)+" [y/N] ")
	answer, err := bufio.NewReader(io.LimitReader(t.in, 1<<10)).ReadString('\n')
	if err != nil && err != io.EOF {
		return fmt.Errorf("cannot read the answer: %w", err)
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return admin.Refused("nothing was changed: not confirmed")
}

// lookProgress returns a function that shows on a terminal what the first look waits for, in one line that it clears at the end.
func (t *terminal) lookProgress() func(string) {
	shows := t.tty
	if f, ok := t.errs.(*os.File); ok {
		shows = isTerminal(f)
	}
	term, _ := t.environ.lookup("TERM")
	return func(text string) {
		switch {
		case !shows:
		case term != "dumb":
			_, _ = fmt.Fprint(t.errs, "\r\x1b[K"+printable(text))
		case text != "":
			t.progress(text)
		}
		shows = shows && text != ""
	}
}

func (t *terminal) warnings(texts []string) {
	for _, text := range texts {
		t.warning("", text)
	}
}

func (t *terminal) warn(warnings []config.Warning) {
	for _, w := range warnings {
		word := t.paint(yellow, string(w.Severity))
		if w.Severity == config.SeverityError {
			word = t.paint(red, string(w.Severity))
		}
		t.stderrf("%s: %s", word, w.Text)
	}
}

func (t *terminal) warnOfMissing(all []snapshot.Missing) {
	for _, m := range all {
		t.warning("", m.Text())
	}
}
