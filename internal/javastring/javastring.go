// Package javastring has string functions that behave as Java's, for values that Kafka reads too.
package javastring

import "strings"

// Trim is String.trim: it removes all leading and trailing characters up to and including the space.
func Trim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }
