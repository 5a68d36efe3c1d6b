package client

import (
	"errors"
	"fmt"
	"strings"

	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

// ErrSession says that the session has expired or was closed. Requests in progress have an unknown outcome, and no more are sent.
var ErrSession = errors.New("the ZooKeeper session has ended")

// These are the errors of class Refused that callers tell apart.
var (
	ErrNoAuth     = zk.ErrNoAuth
	ErrInvalidACL = zk.ErrInvalidACL
	ErrNotEmpty   = zk.ErrNotEmpty
)

// Class says what an error means for its request.
type Class int

// The classes of errors. Only after Unknown and Ended is the outcome of a request not known.
const (
	OK         Class = iota
	NoNode           // the znode or its parent does not exist
	BadVersion       // the znode has another version
	NodeExists       // the znode exists already
	Refused          // the server has refused the request for another reason, such as an ACL
	NotSent          // the request was certainly not applied, and may be sent again
	Unknown          // the request may or may not have been applied
	Ended            // the session has ended
)

// Changed reports that a znode was not as the request expected.
func (c Class) Changed() bool {
	return c == NoNode || c == BadVersion || c == NodeExists
}

// Classify returns the class of an error. It is the only place that knows the client library's errors.
func Classify(err error) Class {
	switch {
	case err == nil:
		return OK
	case errors.Is(err, ErrSession), errors.Is(err, zk.ErrSessionExpired):
		return Ended
	case errors.Is(err, zk.ErrNoNode):
		return NoNode
	case errors.Is(err, zk.ErrBadVersion):
		return BadVersion
	case errors.Is(err, zk.ErrNodeExists):
		return NodeExists
	case errors.Is(err, zk.ErrNoServer), errors.Is(err, zk.ErrSessionMoved):
		// ErrNoServer is only returned for requests that were not sent. A server ignores requests of a session that has moved to another
		// server.
		return NotSent
	case errors.Is(err, zk.ErrNoAuth), errors.Is(err, zk.ErrInvalidACL), errors.Is(err, zk.ErrAuthFailed),
		errors.Is(err, zk.ErrNotEmpty), errors.Is(err, zk.ErrNoChildrenForEphemerals),
		errors.Is(err, zk.ErrBadArguments), errors.Is(err, zk.ErrInvalidPath), errors.Is(err, zk.ErrShortBuffer),
		errors.Is(err, zk.ErrInvalidFlags), errors.Is(err, zk.ErrAPIError), errors.Is(err, errLoginRequired):
		return Refused
	case hasCode(err, jute.Throttled):
		return NotSent
	case strings.Contains(err.Error(), "unknown error: -"):
		// A code of the server that the library has no name for (MARSHALLINGERROR, UNIMPLEMENTED). The request was answered, so
		// its outcome is known.
		return Refused
	}
	// ErrConnectionClosed, ErrClosing, and the network errors of a SideConn.
	return Unknown
}

// Unless returns nil for an error of the given class, and any other error as it is.
func Unless(c Class, err error) error {
	if Classify(err) == c {
		return nil
	}
	return err
}

// hasCode reports whether an error is a code of the server for which the library has no name.
func hasCode(err error, code jute.Code) bool {
	return err != nil && strings.HasSuffix(err.Error(), fmt.Sprintf("unknown error: %d", code))
}

// explained gives a text to the only code that the library has no name for and that an operator has to understand.
func explained(err error) error {
	if hasCode(err, jute.LoginRequired) {
		return errLoginRequired
	}
	return err
}

// codeErrors are the client library's errors for the codes that a server sends.
var codeErrors = map[jute.Code]error{
	jute.OK:                      nil,
	jute.BadArguments:            zk.ErrBadArguments,
	jute.NoNode:                  zk.ErrNoNode,
	jute.NoAuth:                  zk.ErrNoAuth,
	jute.BadVersion:              zk.ErrBadVersion,
	jute.NoChildrenForEphemerals: zk.ErrNoChildrenForEphemerals,
	jute.NodeExists:              zk.ErrNodeExists,
	jute.NotEmpty:                zk.ErrNotEmpty,
	jute.SessionExpired:          zk.ErrSessionExpired,
	jute.InvalidACL:              zk.ErrInvalidACL,
	jute.AuthFailed:              zk.ErrAuthFailed,
	jute.SessionMoved:            zk.ErrSessionMoved,
	jute.ReconfigDisabled:        zk.ErrReconfigDisabled,
}

// codeError returns the client library's error for a code, so that Classify knows the errors of all connections.
func codeError(c jute.Code) error {
	if err, ok := codeErrors[c]; ok {
		return err
	}
	return fmt.Errorf("unknown error: %d", c)
}

// FailedOp returns the index of the operation that made a multi fail, and its error. The server answers 0 for the operations before
// it and RUNTIMEINCONSISTENCY for those after it, so the first error is the cause. -1: the multi has no results.
func FailedOp(res []Result) (int, error) {
	for i, r := range res {
		if r.Err != nil {
			return i, r.Err
		}
	}
	return -1, nil
}

// NeedsLogin reports whether the server has refused a request because of who the client is.
func NeedsLogin(err error) bool {
	return errors.Is(err, zk.ErrNoAuth) || errors.Is(err, errLoginRequired)
}
