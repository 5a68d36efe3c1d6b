package phrase

import (
	"fmt"
	"strings"
)

// Program is the name of the command.
const Program = "baton"

// Command returns a command of Baton as a value of the JSON key "command". The format has the words after the program's name.
func Command(format string, args ...any) string {
	return Program + " " + fmt.Sprintf(format, args...)
}

// ShownCommand returns a value of the JSON key "command" that another Baton has sent, as a person can run it. Release 1.0.0 calls the
// program controller there. A command of another program stays as it is.
func ShownCommand(value string) string {
	if words, ok := strings.CutPrefix(value, "controller "); ok {
		return Program + " " + words
	}
	return value
}

// Explain returns the command that explains a topic or a partition.
func Explain(name string) string {
	if strings.HasPrefix(name, "-") { // Kafka allows such a name, and it would be read as a flag
		return Command("explain -- %s", Quote(name))
	}
	return Command("explain %s", Quote(name))
}
