package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"baton/internal/auth/principal"
)

// DefaultConf is the file that Java reads without java.security.krb5.conf. It ignores KRB5_CONFIG.
const DefaultConf = "/etc/krb5.conf"

// Login says who Baton is, and where its keys or tickets are. Exactly one of KeyTab and TicketCache is set.
type Login struct {
	Principal           string // with its realm; it can be empty with a ticket cache
	KeyTab, TicketCache string
}

// Settings are those of a listener, or of the connections to ZooKeeper. They do not change after they were read.
type Settings struct {
	Login
	Conf    *Conf
	Service string // the first part of the servers' principals
	// StateDir keeps the pauses of keys that the KDC has rejected, for other processes. If it is empty or missing, they end with this one.
	StateDir string

	// For listeners.
	Rules      *principal.KerberosRules
	AcceptOnly bool // isInitiator=false: the KDC may not let this principal log in

	// For ZooKeeper.
	Server    string // the principal of all servers; empty: each has one for its host
	ByAddress bool   // a server's principal has the name that DNS has for its address
}

// ConfError is an error of krb5.conf, as opposed to one of the login module.
type ConfError struct{ error }

func (e *ConfError) Unwrap() error { return e.error }

// otherCache matches the names of ticket caches that are not files, such as KCM: and KEYRING:.
var otherCache = regexp.MustCompile(`^[A-Z]{2,}:`)

// ReadSettings reads the options of a Krb5LoginModule, and then krb5.conf. env is the process's environment. An error that is no *ConfError says which options
// were expected.
func ReadSettings(option func(name string) string, conf string, env []string) (*Settings, error) {
	is := func(name, value string) bool { return strings.EqualFold(option(name), value) }
	s := &Settings{Login: Login{Principal: option("principal")}, Service: option("serviceName"), AcceptOnly: is("isInitiator", "false")}
	switch {
	case is("useKeyTab", "true"):
		if s.Principal == "" || s.Principal == "*" {
			return nil, errors.New("the option principal with a name, because useKeyTab is true")
		}
	case is("useTicketCache", "true"):
		s.TicketCache = filePath(cmp.Or(option("ticketCache"), variable(env, "KRB5CCNAME"), fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())))
		if kind := otherCache.FindString(s.TicketCache); kind != "" {
			return nil, fmt.Errorf("a ticket cache in a file, because neither Java nor Baton can read %s caches", kind)
		}
	case option("useKeytab") != "":
		return nil, errors.New(`the options useKeyTab=true and keyTab="FILE" instead of useKeytab, which is an option of IBM's Java`)
	default:
		return nil, errors.New(`the options useKeyTab=true, keyTab="FILE" and principal="NAME", or useTicketCache=true`)
	}
	var err error
	if s.Conf, err = ReadConf(filePath(conf)); err != nil {
		return nil, &ConfError{err}
	}
	if s.TicketCache == "" {
		s.KeyTab = filePath(cmp.Or(option("keyTab"), s.Conf.keyTab, filepath.Join(variable(env, "HOME"), "krb5.keytab")))
	}
	if s.Principal != "" {
		name := ParseName(s.Principal, s.Conf.DefaultRealm)
		if name.Realm == "" {
			return nil, fmt.Errorf("the option principal with a realm, because %s has no default_realm", s.Conf.Path)
		}
		s.Principal = name.String()
	}
	return s, nil
}

// filePath accepts the forms that Java accepts: a path, also after FILE: or file://.
func filePath(name string) string {
	if name == "" {
		return ""
	}
	for _, prefix := range []string{"FILE:", "file:"} {
		name = strings.TrimPrefix(name, prefix)
	}
	return filepath.Clean(name)
}

func variable(env []string, name string) (value string) {
	for _, kv := range env {
		if v, ok := strings.CutPrefix(kv, name+"="); ok {
			value = v
		}
	}
	return value
}

// User returns the user name that the rules make of a principal.
func (s *Settings) User(name string) (string, error) {
	user, ok := s.Rules.Apply(name)
	if !ok {
		return "", &Error{Text: fmt.Sprintf("no rule of sasl.kerberos.principal.to.local.rules applies to %.200q (the rule DEFAULT is for the realm %q)", name, s.Conf.DefaultRealm),
			Fix: "give Baton the brokers' rules, and their default_realm in " + s.Conf.Path, cause: ErrNoUser}
	}
	return user, nil
}
