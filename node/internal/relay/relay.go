// Package relay passes requests from a standby to the active Baton through ZooKeeper, which all Batons share whatever their admin.listener
// is. The two take turns in a zkstore.Exchange:
//
//	standby            active Baton
//	upload CONTENT     (the first parts of a large request)
//	                   next
//	request CONTENT
//	                   ready, or retry WHY, or refused WHY
//	begin
//	                   part CONTENT, or last CONTENT, or retry WHY, or failed WHY
//	next               (after each part)
//
// Nothing is carried out before begin, and the standby sends that only while its client waits. So a request for which it has not sent begin
// can be repeated elsewhere, whatever has failed. The active Baton accepts begin only for beginWait after it has started to send ready. So
// it begins within that time of a moment at which the client was waiting, and no clocks are compared.
package relay

import (
	"bytes"
	"context"
	"sync/atomic"
	"time"

	"baton/admin"
	"baton/node/internal/process"
	"baton/node/internal/role"
	"baton/zkstore"
	"baton/zkstore/znode"
)

const (
	// readyWait is how long a standby waits for ready before it withdraws a request.
	readyWait = 5 * time.Second
	// beginWait is how long the active Baton accepts begin.
	beginWait = 5 * time.Second
	// partWait is how long a standby may take to fetch a part of the response, or to send a large request.
	partWait = 30 * time.Second

	// maxContent is the limit for a part of a request or a response, compressed. The rest of a message is for its word.
	maxContent = zkstore.MaxMessage - 16
	// maxRequest is the limit for a request that is not compressed.
	maxRequest = admin.MaxBody + 64<<10
	// maxResponse and maxUpload are the limits for a response and a request, compressed. All of it is written to ZooKeeper's transaction log.
	maxResponse = 16 << 20
	maxUpload   = maxResponse
)

// The words of the messages.
const (
	wordUpload  = "upload"
	wordRequest = "request"
	wordReady   = "ready"
	wordBegin   = "begin"
	wordPart    = "part"
	wordNext    = "next"
	wordLast    = "last"
	wordRetry   = "retry"   // nothing was begun, and another attempt may succeed
	wordRefused = "refused" // nothing was begun, and another attempt would fail, too
	wordFailed  = "failed"  // the request was begun, but the response cannot be sent
)

// Options are what a Relay needs.
type Options struct {
	Env  process.Env
	Role *role.Published
}

// Relay is safe for concurrent use.
type Relay struct {
	Options
	answerer atomic.Pointer[admin.Answerer]
}

// New returns a relay that refuses requests until AnswerWith is called.
func New(o Options) *Relay { return &Relay{Options: o} }

// turns is one side of an exchange.
type turns interface {
	Send(ctx context.Context, message []byte) error
	Receive(ctx context.Context) ([]byte, error)
}

func message(word string, content []byte) []byte { return append([]byte(word+"\n"), content...) }

// receive waits for a message, and splits it.
func receive(ctx context.Context, x turns) (word string, content []byte, _ error) {
	m, err := x.Receive(ctx)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	first, content, _ := bytes.Cut(m, []byte("\n"))
	return string(first), content, err
}

// say sends a message, and waits for the reply.
func say(ctx context.Context, x turns, word string, content []byte) (string, []byte, error) {
	if err := x.Send(ctx, message(word, content)); err != nil {
		return "", nil, err
	}
	return receive(ctx, x)
}

// memberOf returns the running Baton that has a session, nil if there is none.
func memberOf(v znode.RoleView, sessionID int64) *znode.Member {
	for i := range v.Members {
		if v.Members[i].Owner == sessionID {
			return &v.Members[i]
		}
	}
	return nil
}
