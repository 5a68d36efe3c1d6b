package topicsettings

import (
	"fmt"
	"strings"
	"unicode/utf16"
)

// MaxNameLength is Kafka's limit: a directory name has to hold the topic name, the partition number and a suffix.
const MaxNameLength = 249

// CodeInvalidTopic is Kafka's error code INVALID_TOPIC_EXCEPTION, which is returned for a NameError.
const CodeInvalidTopic int16 = 17

// NameError is the error for an invalid topic name. Text must equal Kafka's message.
type NameError struct{ Name, Text string }

func (e *NameError) Error() string { return e.Text }

// ValidName returns a *NameError if a topic name is invalid, else nil. The rules are those of Kafka's Topic.validate:
// not empty, not "." or "..", at most MaxNameLength characters, and only ASCII letters, digits, '.', '_' and '-'.
func ValidName(name string) error {
	reason := ""
	switch {
	case name == "":
		reason = "the empty string is not allowed"
	case name == "." || name == "..":
		reason = fmt.Sprintf("'%s' is not allowed", name)
	case len(utf16.Encode([]rune(name))) > MaxNameLength:
		reason = fmt.Sprintf("the length of '%s' is longer than the max allowed length %d", name, MaxNameLength)
	case strings.ContainsFunc(name, func(r rune) bool { return !nameRune(r) }):
		reason = fmt.Sprintf("'%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
	default:
		return nil
	}
	return &NameError{Name: name, Text: "Topic name is invalid: " + reason}
}

func nameRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-'
}

// UnifyCollisionChars replaces '.' by '_', like the function of that name in Kafka's Topic. Two topics with the same
// result would have the same metric names, so Kafka rejects the second one.
func UnifyCollisionChars(name string) string { return strings.ReplaceAll(name, ".", "_") }
