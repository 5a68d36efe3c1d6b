// Package sensitive recognises the names of settings whose values must not be shown.
package sensitive

import (
	"regexp"
	"strings"
)

// words are parts of such names. A setting that Baton does not know may have any of them.
var words = []string{"password", "secret", "jaas", ".key", "credential"}

// Name reports whether the name of an unknown setting suggests that its value is secret.
func Name(name string) bool {
	name = strings.ReplaceAll(strings.ToLower(name), ".keystore.", ".store.") // ssl.keystore.location is not secret, ssl.keystore.key is
	name = strings.TrimSuffix(name, ".credentials.client.id")
	for _, w := range words {
		if strings.Contains(name, w) {
			return true
		}
	}
	return false
}

// setting matches the end of a secret key with its separator. A colon counts only after a whole key, because it also follows host names.
var setting = regexp.MustCompile(`(sasl\.(jaas\.config|password)|ssl\.((key|keystore|truststore)\.password|keystore\.key))[\s=:]|` +
	`\.(password|secret|secret\.key|master\.key|user\.info)\s*=`)

// CutJoined returns a value up to the secret of another setting, which a stray backslash or a lost line break has joined to it.
func CutJoined(value string) (before string, found bool) {
	if at := setting.FindStringIndex(value); at != nil {
		return value[:at[1]], true
	}
	return value, false
}
