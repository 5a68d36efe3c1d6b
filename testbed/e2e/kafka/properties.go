package kafka

import (
	"maps"
	"os"
	"strings"

	"baton/internal/ordered"
)

// properties is a Java properties file of plain keys and values.
type properties map[string]string

func (p properties) merge(over map[string]string) { maps.Copy(p, over) }

func (p properties) write(path string) error {
	var b strings.Builder
	for _, k := range ordered.Keys(p) {
		b.WriteString(k + "=" + p[k] + "\n")
	}
	return os.WriteFile(path, []byte(b.String()), 0o600) // it may have passwords
}
