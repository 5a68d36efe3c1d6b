package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"baton/cluster/restart"
)

// Kind classifies an error by what a caller can do about it.
type Kind string

// The kinds. An error without one is KindFailed.
const (
	KindFailed      Kind = "failed"      // the command was tried and failed
	KindUsage       Kind = "usage"       // invalid arguments
	KindRefused     Kind = "refused"     // not tried, because it would be unsafe
	KindPartly      Kind = "partly"      // the command succeeded in part
	KindUnreachable Kind = "unreachable" // ZooKeeper or the instance could not be reached
	KindBusy        Kind = "busy"        // another command is running
)

var exitCodes = map[Kind]int{KindUsage: 2, KindRefused: 3, KindPartly: 4, KindUnreachable: 5}

// ExitCode is the exit code of a command that ends with this kind.
func (k Kind) ExitCode() int { return cmp.Or(exitCodes[k], 1) }

// Error is an error of a known kind.
type Error struct {
	Kind Kind
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Refused is an error of KindRefused.
func Refused(format string, args ...any) error { return kindf(KindRefused, format, args...) }

// Partly is an error of KindPartly.
func Partly(format string, args ...any) error { return kindf(KindPartly, format, args...) }

// Unreachable is an error of KindUnreachable.
func Unreachable(format string, args ...any) error { return kindf(KindUnreachable, format, args...) }

// Usage is an error of KindUsage.
func Usage(format string, args ...any) error { return kindf(KindUsage, format, args...) }

// NotBegun marks the error of a request that has changed nothing, because it needs the active Baton, and that is another one or the role
// is moving. A Server passes such a request on, or tries it again.
func NotBegun(err error) error { return notBegunError{err} }

// IsNotBegun reports whether NotBegun has marked an error.
func IsNotBegun(err error) bool { return errors.As(err, new(notBegunError)) }

type notBegunError struct{ error }

func (e notBegunError) Unwrap() error { return e.error }

func kindf(k Kind, format string, args ...any) error {
	return &Error{Kind: k, Err: fmt.Errorf(format, args...)}
}

// KindOf returns the kind of an error. A time-out counts as KindUnreachable, and the write of a rolling restart that another one has
// replaced as KindRefused.
func KindOf(err error) Kind {
	var e *Error
	switch {
	case errors.As(err, &e):
		return e.Kind
	case errors.Is(err, context.DeadlineExceeded):
		return KindUnreachable
	case errors.Is(err, restart.ErrReplaced):
		return KindRefused
	}
	return KindFailed
}
