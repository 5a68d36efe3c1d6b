package config

import (
	"strings"

	"baton/internal/spelling"
)

// suggest returns the known key that an unknown one may be meant as, "" if there is none.
func suggest(key string) string { return spelling.Nearest(strings.ToLower(key), knownKeys()) }

// knownKeys returns Baton's keys, and then those that only brokers have, each in alphabetical order.
func knownKeys() []string {
	keys := make([]string, 0, len(specs)+len(brokerKeyList))
	for _, s := range specs {
		keys = append(keys, s.key)
	}
	return append(keys, brokerKeyList...)
}
