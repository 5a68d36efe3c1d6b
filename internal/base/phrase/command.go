package phrase

import (
	"fmt"
	"strings"
)

// The program is called baton wherever a person reads it. Scripts compare the values of the JSON key "command", so these keep the name of
// the first releases, which the packages install as a link.
const (
	Program      = "baton"
	OlderProgram = "controller"
)

// Command returns a command of Baton as a value of the JSON key "command". The format has the words after the program's name.
func Command(format string, args ...any) string {
	return OlderProgram + " " + fmt.Sprintf(format, args...)
}

// ShownCommand returns a value of the JSON key "command" as a person reads it. A command of another program stays as it is.
func ShownCommand(value string) string {
	if words, ok := strings.CutPrefix(value, OlderProgram+" "); ok {
		return Program + " " + words
	}
	return value
}

// ExplainCommand returns the command that explains a topic or a partition, as a value of the JSON key "command".
func ExplainCommand(name string) string {
	if strings.HasPrefix(name, "-") { // Kafka allows such a name, and it would be read as a flag
		return Command("explain -- %s", Quote(name))
	}
	return Command("explain %s", Quote(name))
}

// Explain returns the command that explains a topic or a partition, for a sentence.
func Explain(name string) string { return ShownCommand(ExplainCommand(name)) }
