package config

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// KeyError is one bad or missing setting.
type KeyError struct {
	Where    string // "server.properties:12", "--set", or the file's name for a missing key
	Key      string
	Value    string // as given; "" for a missing key, Hidden for a secret one
	Expected string
	missing  bool
	hidden   bool
	cause    error // nil unless a file cannot be read
}

func (e *KeyError) Unwrap() error { return e.cause }

func (e *KeyError) Error() string {
	if e.missing {
		return fmt.Sprintf("%s: %s is not set: expected %s", e.Where, e.Key, e.Expected)
	}
	value := quote(e.Value)
	if e.hidden {
		value = e.Value
	}
	if mark := placeholder.FindString(e.Value); mark != "" {
		return fmt.Sprintf("%s: %s=%s: replace %s with a value: expected %s", e.Where, e.Key, value, mark, e.Expected)
	}
	return fmt.Sprintf("%s: %s=%s: expected %s", e.Where, e.Key, value, e.Expected)
}

// placeholder is what `config init` prints for a value that the operator has to supply.
var placeholder = regexp.MustCompile(`<(listener|host|path|value)>`)

// quote shortens a long value, so that the message stays readable.
func quote(s string) string {
	const limit = 200
	if len(s) > limit {
		return strconv.Quote(s[:limit]) + "…"
	}
	return strconv.Quote(s)
}

// Severity grades a Warning; the names are those of log levels.
type Severity string

// The severities. SeverityError means that Baton runs, but the cluster behaves differently for its users.
const (
	SeverityInfo  Severity = "info"
	SeverityWarn  Severity = "warn"
	SeverityError Severity = "error"
)

// Warning is a message for the operator about a setting. It never prevents Baton from starting.
type Warning struct {
	Severity Severity
	Keys     []string // the settings that the message is about
	Text     string
}

func (w Warning) String() string { return w.Text }

// environment has what a configuration depends on besides the file and --set.
type environment struct {
	host      string
	stateRoot string   // see StateRoot
	providers bool     // config providers may read files and variables
	variables []string // K=V
	exposed   bool     // every user can read the configuration file
	noNode    bool     // see LoadWithoutNode
}

// Load reads the properties file at path. sets ("key=value", as given to --set) override the file, and a later one an
// earlier one. env is the process's environment ("K=V", os.Environ), for StateRoot and config providers. All errors are
// returned together (errors.Join of *KeyError; for a file that cannot be read, a *SyntaxError or the file system's error), and
// then the Config is nil. Warnings are returned in both cases.
func Load(path string, sets []string, env []string) (*Config, []Warning, error) {
	return parseFile(path, sets, hostEnvironment(env))
}

// LoadWithoutNode is Load for a command that reads a cluster without a Baton. No setting is required, and path may be empty. The result
// has the settings for ZooKeeper and the cluster-wide ones, but no listeners, and a NodeID that no broker has.
func LoadWithoutNode(path string, sets []string, env []string) (*Config, []Warning, error) {
	e := hostEnvironment(env)
	if e.noNode = true; path == "" {
		return parse(strings.NewReader(""), "--set", sets, e)
	}
	return parseFile(path, sets, e)
}

func parseFile(path string, sets []string, e environment) (*Config, []Warning, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("configuration file: %w", err)
	}
	defer f.Close() //nolint:errcheck // opened for reading
	e.exposed = readableByAll(f)
	return parse(f, path, sets, e)
}

func hostEnvironment(env []string) environment {
	e := environment{stateRoot: StateRoot(env), host: "localhost", providers: true, variables: env}
	if h, err := os.Hostname(); err == nil {
		e.host = h
	}
	return e
}

// Parse is Load for an open reader; messages call it name. It uses only its arguments: Baton has no directory,
// the host name is localhost, and there are no config providers.
func Parse(r io.Reader, name string, sets []string) (*Config, []Warning, error) {
	return parse(r, name, sets, environment{host: "localhost"})
}

// loader has the state of one load: the unparsed values, the Config so far, and the errors and warnings so far.
type loader struct {
	name   string
	env    environment
	raw    map[string]given
	order  []string // keys in order of appearance: file, then sets
	failed map[string]bool
	files  map[string][]Property // that config providers have read, by path
	// provided is the size of these files and of all values that config providers have returned.
	provided int
	// unresolved: why config providers have no value for a key that is not necessarily needed.
	unresolved map[string]error
	jaas       *jaasFile // nil before it is read
	c          *Config
	errs       []error
	warnings   []Warning
	// brokersFile: the file is a broker's own, so the broker uses its listeners.
	brokersFile bool
	// brokersPath is the file that broker.config names, "" if there is none. brokersExposed: every user can read it.
	brokersPath    string
	brokersExposed bool
}

func parse(r io.Reader, name string, sets []string, env environment) (*Config, []Warning, error) {
	l := &loader{name: name, env: env, raw: make(map[string]given), failed: make(map[string]bool), files: make(map[string][]Property),
		unresolved: make(map[string]error), c: &Config{BrokerID: -1, scoped: make(map[string]Secret)}}
	props, err := ParseProperties(r, name)
	if err != nil {
		return nil, nil, err
	}
	if err := l.readBrokerConfig(props, sets); err != nil {
		return nil, nil, err
	}
	for _, p := range props {
		l.put(p.Key, given{value: p.Value, origin: OriginFile, where: fmt.Sprintf("%s:%d", name, p.Line)})
	}
	l.inspectBroker()
	for _, s := range sets {
		l.putSet(s)
	}
	l.dropBrokersAddress()
	l.warnExposed()
	l.warnMisread()
	for i := range specs {
		l.read(&specs[i])
	}
	l.keepListenerSettings()
	l.nameKeys()
	l.warnReferences()
	l.keepUnsupported()
	l.c.hasBrokersFile = l.brokersFile || l.brokersPath != ""
	l.derive()
	if len(l.errs) > 0 {
		return nil, l.warnings, errors.Join(l.errs...)
	}
	l.c.origins = make(map[string]given)
	for k, g := range l.raw {
		if specOf(k) != nil {
			if !g.provided {
				g.value = "" // could be a secret
			}
			g.brokers = l.ofBroker(g)
			l.c.origins[k] = g
		}
	}
	return l.c, l.warnings, nil
}

func (l *loader) put(key string, g given) {
	if _, seen := l.raw[key]; !seen {
		l.order = append(l.order, key)
	}
	if s := specByKey[key]; s != nil && s.label && g.origin == OriginFile {
		g.value = asUTF8(g.value)
	}
	g.value = l.withoutJoinedSecret(key, g)
	l.raw[key] = g
}

func (l *loader) putSet(s string) {
	key, value, ok := strings.Cut(s, "=")
	key = trim(key)
	if !ok || key == "" {
		shown := quote(s)
		if IsSecret(s) { // for example key:value
			shown = Hidden
		}
		l.errs = append(l.errs, fmt.Errorf("--set %s: expected key=value", shown))
		return
	}
	// Secret keys that Baton does not need are ignored: a broker's settings may have been passed on.
	if s := specByKey[key]; s != nil && s.secret && !s.scoped {
		l.refuseSecretSet(key)
		return
	}
	l.put(key, given{value: value, origin: OriginSet, where: "--set"})
}

// inspectBroker recognises a broker's own file. It runs before --set is applied. log.dirs counts as well, because a
// broker with a generated id has no broker.id.
func (l *loader) inspectBroker() {
	for _, key := range []string{"broker.id", "log.dirs", "log.dir"} {
		if _, ok := l.raw[key]; ok {
			l.brokersFile = true
		}
	}
	if g, ok := l.raw["broker.id"]; ok {
		value := g.value
		if l.refers(value) {
			var err error
			if value, err = l.resolve(value); err != nil {
				l.warn(SeverityWarn, []string{"broker.id"}, "%s: broker.id=%s is not compared with node.id: expected %s", g.where, quote(g.value), err)
			}
		}
		if id, err := strconv.Atoi(trim(value)); err == nil && id >= 0 {
			l.c.BrokerID = id
		}
	}
}

// dropBrokersAddress ignores the file's advertised.listeners if --set replaced the listeners. They are the addresses of
// the broker whose file this is; if Baton published them, the other brokers would connect to that broker.
func (l *loader) dropBrokersAddress() {
	adv, given := l.raw["advertised.listeners"]
	own := l.raw["listeners"]
	switch {
	case !given || own.where == "":
	case adv.brokers && !own.brokers && own.origin == OriginFile:
		delete(l.raw, "advertised.listeners") // no warning: Baton's own file is meant to have other addresses
	case adv.origin == OriginFile && own.origin == OriginSet:
		delete(l.raw, "advertised.listeners")
		l.warn(SeverityWarn, []string{"advertised.listeners"},
			"%s: advertised.listeners=%s is ignored, because --set replaces listeners; Baton advertises the listeners of --set",
			adv.where, quote(adv.value))
	}
}

func (l *loader) read(s *spec) {
	g, ok := l.raw[s.key]
	if !ok {
		if s.required && !l.env.noNode {
			l.missing(s)
		} else if s.def != "" {
			// Cannot fail: defaults are constants, and a test parses each of them.
			if err := s.parse(l.c, s.def); err != nil {
				panic(fmt.Sprintf("config: default of %s: %v", s.key, err))
			}
		}
		return
	}
	if l.refers(g.value) && !s.scoped {
		l.readProvided(s, g)
		return
	}
	if s.scoped {
		l.keepScoped(s.key, g)
		return
	}
	if err := s.parse(l.c, g.value); err != nil {
		if s.secret {
			err = s.expected()
		}
		if l.ofBroker(g) && onlyForACLs[s.key] && KindOfAuthorizer(l.c.Authorizer) != KafkaACLs {
			l.warn(SeverityWarn, []string{s.key}, "%s: %s=%s does not count for Baton: expected %v", g.where, s.key, quote(g.value), err)
			return
		}
		l.bad(s.key, err.Error())
	}
}

// onlyForACLs are settings that only Kafka's own authorizer reads. Other authorizers have formats of their own for them.
var onlyForACLs = map[string]bool{"super.users": true, "allow.everyone.if.no.acl.found": true}

// readProvided reads a value that refers to config providers.
func (l *loader) readProvided(s *spec, g given) {
	value, err := l.resolve(g.value)
	if err != nil {
		l.bad(s.key, err.Error())
		return
	}
	g.provided = true
	l.raw[s.key] = g
	if err := s.parse(l.c, value); err != nil {
		l.bad(s.key, s.expected().Error()+", from the config provider")
	}
}

func (l *loader) missing(s *spec) {
	expected := map[string]string{
		"node.id":           "an id that no broker has or will have, 2000000 or higher (--set node.id=…)",
		"listeners":         "addresses for Baton to listen on, NAME://host:port (--set listeners=…)",
		"zookeeper.connect": "the cluster's ZooKeeper servers, host:port,…[/chroot]",
	}[s.key]
	if s.key == "listeners" && l.brokersFile {
		expected += "; this is a broker's file, and the broker itself uses Kafka's default listener"
	}
	l.failed[s.key] = true
	l.errs = append(l.errs, &KeyError{Where: l.name, Key: s.key, Expected: expected, missing: true})
}

// bad records an error for a key that was given, and what was expected. Each key is reported once.
func (l *loader) bad(key, expected string) {
	g := l.raw[key]
	e := &KeyError{Where: g.where, Key: key, Value: specOf(key).masked(g.value), Expected: expected}
	if g.provided {
		e.Expected, _, _ = strings.Cut(expected, ", found ")
	}
	if IsSecret(key) {
		e.Value, e.hidden = Hidden, true
	}
	l.fail(key, e)
}

func (l *loader) warn(sev Severity, keys []string, format string, args ...any) {
	l.warnings = append(l.warnings, Warning{Severity: sev, Keys: keys, Text: fmt.Sprintf(format, args...)})
}
