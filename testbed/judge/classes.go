package judge

import (
	"fmt"
	"strings"
)

// Class says how grave a failure is. It is a part of the message, so it passes through errors, prefixes and other processes.
type Class string

// A and B are mended, and block a release. C is listed. A run goes on after a failure of class C, so that it cannot hide a graver one.
const (
	// A is safety: an acknowledged record is lost outside of the rare cases; two leaders acknowledge; an only log is deleted; a write is not
	// fenced; a loss is hidden although Baton had the evidence, or is called certain and has not happened; Baton panics or hangs.
	A Class = "A"
	// B is stuck: a partition has no leader beyond the bound of Leaderless, or a job or a deletion does not end after the faults.
	B Class = "B"
	// C is all else, such as a longer wait that ends, a leftover, a throttle or a text.
	C Class = "C"
)

// Classes returns all classes, the gravest first.
func Classes() []Class { return []Class{A, B, C} }

func (c Class) tag() string { return "class " + string(c) + ": " }

// Sprintf returns a message of this class.
func (c Class) Sprintf(format string, args ...any) string {
	return c.tag() + fmt.Sprintf(format, args...)
}

// Errorf returns an error whose text is a message of this class.
func (c Class) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s%w", c.tag(), fmt.Errorf(format, args...))
}

// ClassOf returns the gravest class that the first line of a message names, and A if it names none. Further lines are details, so two
// messages must not be joined.
func ClassOf(message string) Class {
	line, _, _ := strings.Cut(message, "\n")
	for _, c := range Classes() {
		if strings.Contains(line, c.tag()) {
			return c
		}
	}
	return A
}

// WithoutClass returns a message without the words that name its class.
func WithoutClass(message string) string {
	return strings.Replace(message, ClassOf(message).tag(), "", 1)
}

// EndsRun reports whether a run has to stop at a message, because what follows may only be its consequence.
func EndsRun(message string) bool { return ClassOf(message) != C && OpenFaultOf(message) == nil }
