// Package sensitive recognises the names of settings whose values must not be shown.
package sensitive

import "strings"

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
