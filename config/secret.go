package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unique"

	"baton/internal/phrase"
	"baton/internal/sensitive"
)

// Hidden is shown instead of a secret value.
const Hidden = "[hidden]"

// Secret is a value that no output shows: String, fmt, JSON, YAML and loggers give Hidden. Secrets with equal values are
// equal. The zero value is the empty secret.
type Secret struct {
	// A handle is a pointer. So fmt shows no text even where it cannot call String, as in unexported fields.
	value unique.Handle[string]
}

// NewSecret returns value as a Secret.
func NewSecret(value string) Secret {
	if value == "" {
		return Secret{}
	}
	return Secret{unique.Make(value)}
}

// Reveal returns the value, for the code that authenticates with it or decrypts a key with it.
func (s Secret) Reveal() string {
	if s == (Secret{}) {
		return ""
	}
	return s.value.Value()
}

func (s Secret) String() string { return Hidden }

// Format makes every verb of fmt print Hidden.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(Hidden)) }

// MarshalText is for JSON, YAML and loggers.
func (s Secret) MarshalText() ([]byte, error) { return []byte(Hidden), nil }

// IsSecret reports whether the value of a key is secret. Kafka allows most of these keys with prefixes for a listener and
// a mechanism, for example listener.name.internal.plain.sasl.jaas.config.
func IsSecret(key string) bool {
	if s, ok := specByKey[key]; ok {
		return s.secret
	}
	for name := key; name != ""; _, name, _ = strings.Cut(name, ".") {
		if s := specByKey[name]; s != nil && s.scoped {
			return s.secret
		}
		if slices.Contains(brokerKeyList, name) {
			return isSecretBrokerKey(name)
		}
	}
	return sensitive.Name(key)
}

func isSecretBrokerKey(key string) bool {
	switch key {
	case "delegation.token.secret.key", "delegation.token.master.key",
		"password.encoder.secret", "password.encoder.old.secret":
		return true
	}
	return strings.HasSuffix(key, ".password")
}

// withoutJoinedSecret removes the secret of the next line from a value, so that no table, error or request can repeat it.
func (l *loader) withoutJoinedSecret(key string, g given) string {
	before, joined := sensitive.CutJoined(g.value)
	if !joined || IsSecret(key) {
		return g.value
	}
	l.warn(SeverityWarn, []string{key}, "%s: the value of %s contains another setting; give each one a line that does not end with \\",
		g.where, key)
	return before + Hidden
}

// refuseSecretSet reports an error for a secret key in --set. The values of --set are visible in the list of processes.
func (l *loader) refuseSecretSet(key string) {
	l.failed[key] = true
	l.errs = append(l.errs, &KeyError{Where: "--set", Key: key, Value: Hidden, hidden: true, Expected: l.secretExpected()})
}

func (l *loader) secretExpected() string {
	return fmt.Sprintf("in the configuration file (%s), because other users can see the arguments of a process", l.name)
}

// warnExposed warns about secrets in configuration files that every user can read. A reference to a config provider is
// not secret.
func (l *loader) warnExposed() {
	if l.env.exposed {
		if text := l.warnSecrets(l.name, false); !l.brokersFile { // Baton does not decide about a broker's file
			l.c.ExposedSecrets = text
		}
	}
	if l.brokersExposed {
		l.warnSecrets(l.brokersPath, true)
	}
}

// warnSecrets warns about the secrets of one file: that of broker.config, or the other one. It returns the warning, "" if there is none.
func (l *loader) warnSecrets(file string, brokers bool) string {
	var keys []string
	for _, key := range l.order {
		if g := l.raw[key]; g.origin == OriginFile && g.brokers == brokers && IsSecret(key) && trim(g.value) != "" && !strings.Contains(g.value, "${") {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return ""
	}
	l.warnReadable(file, keys, "secrets ("+strings.Join(keys, ", ")+")")
	return l.warnings[len(l.warnings)-1].Text
}

func (l *loader) warnReadable(file string, keys []string, what string) {
	l.warn(SeverityWarn, keys, "%s contains %s, and every user of this host can read it; to prevent that, run `chmod o-r %s`",
		file, what, phrase.Quote(file))
}

// readableByAll reports whether every user can read a file: the file's mode and those of all directories above allow it.
func readableByAll(f *os.File) bool {
	const read, search = 0o004, 0o001
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&read == 0 {
		return false
	}
	path, err := filepath.EvalSymlinks(f.Name())
	if err != nil {
		return false
	}
	if path, err = filepath.Abs(path); err != nil {
		return false
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err != nil || info.Mode().Perm()&search == 0 {
			return false
		}
		if dir == filepath.Dir(dir) {
			return true
		}
	}
}
