package rolling

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"strings"

	"baton/admin"
	"baton/analysis/snapshot"
)

// Command is the operator's command for a shell, with placeholders.
type Command struct {
	Template string
	Listener string // whose host is {host}; "": the first one of each broker
}

// placeholder also matches a variable of the shell, such as ${host}, which stays as it is.
var placeholder = regexp.MustCompile(`\$?\{(id|host|rack)\}`)

// Any client of ZooKeeper may have written a host or a rack. Quotes would not protect the second shell that ssh starts. So a value may only
// have characters that no shell treats specially, and must not begin like an option.
var (
	plainHost = regexp.MustCompile(`^[A-Za-z0-9_:][A-Za-z0-9_.:-]*$`)
	plainRack = regexp.MustCompile(`^[A-Za-z0-9_/][A-Za-z0-9_.:/-]*$`)
)

var (
	// braced matches a word in braces, with a character before it that gives it another meaning, as in ${x}, %{x} and {{x}}.
	braced = regexp.MustCompile(`([$%{\\]|-I ?)?\{( *[A-Za-z][\w.-]* *)\}`)
	// nearly matches what operators write when they mean a placeholder.
	nearly = regexp.MustCompile(`(?i)^ *(broker|node|kafka)?[._-]?(id|di|[host]{3,5}|[rack]{3,5}|broker)[._-]?(name|id|s)? *$`)
	// ofOtherTools matches the words that awk and kubectl have in braces, and the ranges of shells.
	ofOtherTools = regexp.MustCompile(`^(print|next|exit|getline|end)$| |\.\.`)
)

// Check refuses a misspelt placeholder. A word in single quotes may be for a program such as jq, so it has to resemble one.
func (c Command) Check() error {
	for _, at := range braced.FindAllStringSubmatchIndex(c.Template, -1) {
		whole, word, before := c.Template[at[0]:at[1]], c.Template[at[4]:at[5]], c.Template[:at[0]]
		ofXargs := strings.Contains(strings.ReplaceAll(before, " ", ""), "-I"+whole)
		if at[2] >= 0 || ofXargs || placeholder.MatchString(whole) {
			continue
		}
		if nearly.MatchString(word) || strings.Count(before, "'")%2 == 0 && !ofOtherTools.MatchString(word) {
			return admin.Refused("nothing was changed: --command has the unknown placeholder %s: expected {id}, {host} or {rack}. "+
				"If another program needs these braces, put the command into a script", whole)
		}
	}
	return nil
}

// For returns the command for a broker.
func (c Command) For(b *snapshot.Broker) (line string, err error) {
	plain := func(what, value string, form *regexp.Regexp) string {
		if !form.MatchString(value) || strings.Contains(value, "..") {
			err = cmp.Or(err, admin.Refused("the %s of broker %d is %q, which cannot be a part of a command: expected letters, digits, "+
				"dots, underscores and inner hyphens. Use {id} instead", what, b.ID, value))
		}
		return value
	}
	line = placeholder.ReplaceAllStringFunc(c.Template, func(name string) string {
		switch name {
		case "{id}":
			return fmt.Sprint(b.ID)
		case "{host}":
			host, found := c.hostOf(b)
			if !found {
				err = admin.Usage("--listener %q: broker %d only has %s", c.Listener, b.ID, strings.Join(b.Endpoints, ", "))
			}
			return plain("host", host, plainHost)
		case "{rack}":
			return plain("rack", *cmp.Or(b.Rack, new("")), plainRack)
		}
		return name
	})
	if err != nil {
		return "", err
	}
	return line, nil
}

func (c Command) hostOf(b *snapshot.Broker) (_ string, found bool) {
	for _, e := range b.Endpoints {
		if listener, addr, _ := strings.Cut(e, "://"); c.Listener == "" || strings.EqualFold(listener, c.Listener) {
			host, _, _ := net.SplitHostPort(addr) // an empty host is refused
			return host, true
		}
	}
	return "", false
}
