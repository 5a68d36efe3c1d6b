package main

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ownName is the name of this command in JSON values and in the journal, where scripts rely on it. Packages install the command as baton,
// and keep this name as a link.
const ownName = "controller"

// calledAs is the name by which the command was called.
func calledAs(path string) string {
	name := strings.TrimSuffix(filepath.Base(path), ".test")
	if !regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`).MatchString(name) {
		return ownName // the name is a part of shell functions for completion
	}
	return name
}

// packages is where packages keep Baton's files, in addition to the built-in defaults.
type packages struct {
	config  string // path of the configuration file
	sockets string // pattern of admin sockets
}

var packaged = packages{config: "/etc/baton/baton.properties", sockets: "/run/baton/*.sock"}

// configuration returns the path of the packages' configuration file, "" if there is none.
func (p packages) configuration() string {
	if _, err := os.Stat(p.config); err != nil {
		return ""
	}
	return p.config
}

// naming replaces `controller` in texts by the name by which the command was called.
type naming struct {
	name string
	// help is for texts of the source alone. output is for texts that can contain what users wrote, such as the reason of a command: it only
	// finds commands in quotes, at the beginning of a cell or line, or behind the words that announce a command.
	help, output *regexp.Regexp
}

// newNaming returns the naming for the commands below root.
func newNaming(name string, root *cobra.Command) *naming {
	verbs := []string{"--help", "completion", "help"}
	for _, c := range root.Commands() {
		verbs = append(verbs, regexp.QuoteMeta(c.Name()))
	}
	command := `(\s(?:` + strings.Join(verbs, "|") + `))($|[^a-z-])`
	help := regexp.MustCompile("(^|[\\s`'(])(?:baton|" + ownName + ")" + command)
	return &naming{name, help, regexp.MustCompile("(^|\n|[`'>;|] ?|  |actions: |\\b[Rr]un |\\b[Uu]se )" + ownName + command)}
}

func (n *naming) replace(text string, where *regexp.Regexp) string {
	if !strings.Contains(text, "baton") && !strings.Contains(text, ownName) { // each start passes all help texts, and the pattern is slow
		return text
	}
	return where.ReplaceAllString(text, "${1}"+n.name+"$2$3")
}

// rename changes the help of a command and of those below it.
func (n *naming) rename(c *cobra.Command) {
	for _, text := range []*string{&c.Short, &c.Long, &c.Example} {
		*text = n.replace(*text, n.help)
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) { f.Usage = n.replace(f.Usage, n.help) })
	for _, sub := range c.Commands() {
		n.rename(sub)
	}
}

// unquoted finds the commands that alarms and the causes of decisions name without quotes.
// admin/page/page.js has the same rule.
var unquoted = regexp.MustCompile(`(: |\(|with |see |by )` + ownName + `( (?:drain|elect|empty-broker|explain|forget-broker))($|[^a-z-])`)

// named returns a message with the name by which the command was called.
func (a *app) named(text string) string {
	if a.naming == nil || !strings.Contains(text, ownName) {
		return text
	}
	return a.naming.replace(a.naming.replace(text, a.naming.output), unquoted)
}

// namedWriter does the same for what is written to w. Each write has whole words.
func (a *app) namedWriter(w io.Writer) io.Writer {
	if a.naming == nil || a.name == ownName {
		return w
	}
	return &filterWriter{a.named, w}
}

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
