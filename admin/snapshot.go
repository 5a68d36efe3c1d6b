package admin

import (
	"bytes"
	"compress/flate"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.uber.org/zap"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// snapshotWait is how long a client may take to read a snapshot.
const snapshotWait = 2 * time.Minute

// snapshot returns the cluster state, with ?topic=NAME (repeatable) for these topics only, with ?stop=IDS for a simulation in which these
// brokers stop, and with ?measure=true after a new measurement.
func (s *Server) snapshot(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	read := func() (document, error) { return s.node.Snapshot(r.Context(), q["topic"]) }
	if q.Has("stop") {
		ids, err := brokerIDs(q.Get("stop"))
		if err != nil || q.Has("topic") {
			writeError(w, http.StatusBadRequest, Usage("stop=%q: expected broker ids, comma-separated, and no topic", q.Get("stop")))
			return
		}
		read = func() (document, error) { return s.node.SnapshotFor(r.Context(), ids) }
	}
	if q.Get("measure") == "true" {
		s.node.MeasureLoad(r.Context())
	}
	err := s.writeLarge(w, r, !q.Has("topic"), read)
	if err != nil {
		s.log.Info("a client has not read the end of a snapshot", zap.Error(err))
	}
}

// document is a response that is encoded line by line.
type document interface{ Encode(io.Writer) error }

// turnWait is how long a request for all topics waits until other work has given up its copy of the cluster. It then makes another one.
const turnWait = 2 * time.Second

// maxLargeReaders limits the readers of the Listener that wait for a document, or are being sent one.
const maxLargeReaders = 16

// writeLarge sends what read returns. An error means that the client has not read all of it.
func (s *Server) writeLarge(w http.ResponseWriter, r *http.Request, allTopics bool, read func() (document, error)) error {
	over := transportOf(r)
	remote := over == overPlaintext || over == overTLS
	if remote {
		defer s.largeReaders.Add(-1)
		if s.largeReaders.Add(1) > maxLargeReaders {
			writeError(w, http.StatusServiceUnavailable, errNoRoom)
			return nil
		}
	}
	text, err := s.compressed(r.Context(), remote, allTopics, read)
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, err)
		return nil
	}
	defer limitWriting(w)()
	w.Header().Set("Content-Type", "application/json")
	_, err = io.Copy(w, flate.NewReader(text))
	return err
}

// compressed waits until there is room for a copy of the cluster, and gives it up before the reader gets its first byte.
func (s *Server) compressed(ctx context.Context, remote, allTopics bool, read func() (document, error)) (*bytes.Buffer, error) {
	if remote {
		select {
		case s.remoteSlots <- struct{}{}:
			defer func() { <-s.remoteSlots }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if allTopics {
		waiting, cancel := context.WithTimeout(ctx, turnWait)
		defer cancel()
		if end, err := s.node.TakeTurn(waiting); err == nil {
			defer end()
		}
	}
	return withCopy(ctx, s, read, compress)
}

// compress returns all that a reader holds of a document while it reads. A copy of the cluster is many times larger.
func compress(d document) (*bytes.Buffer, error) {
	var text bytes.Buffer
	w, _ := flate.NewWriter(&text, flate.BestSpeed) // the level is valid
	return &text, errors.Join(d.Encode(w), w.Close())
}

// limitWriting gives a client snapshotWait to read a response, because only some clients can read at a time. Call the result afterwards.
func limitWriting(w http.ResponseWriter) (end func()) {
	conn := http.NewResponseController(w)
	_ = conn.SetWriteDeadline(time.Now().Add(snapshotWait))
	return func() { _ = conn.SetWriteDeadline(time.Time{}) } // the connection is closed afterwards
}

// Snapshot returns the cluster state with the given topics, or with all topics if none are given.
func (c *Client) Snapshot(ctx context.Context, topics ...string) (*snapshot.Document, error) {
	path := PathSnapshot
	if len(topics) > 0 && len(topics) <= maxParameters { // for more, the snapshot has all topics
		path += "?" + url.Values{"topic": topics}.Encode()
	}
	return c.snapshotAt(ctx, path)
}

// SnapshotFor returns as much of the cluster state as package whatif needs to simulate that some brokers stop.
func (c *Client) SnapshotFor(ctx context.Context, brokers []int32) (*snapshot.Document, error) {
	if len(brokers) == 0 || len(brokers) > maxElements || slices.Min(brokers) < 0 { // the simulation rejects a negative id
		return c.Snapshot(ctx)
	}
	ids := phrase.Each(brokers, func(id int32) string { return strconv.Itoa(int(id)) })
	return c.snapshotAt(ctx, PathSnapshot+"?stop="+strings.Join(ids, ","))
}

// MeasuredSnapshot returns the cluster state with all topics, after the Baton has asked the brokers for their sizes again.
func (c *Client) MeasuredSnapshot(ctx context.Context) (*snapshot.Document, error) {
	return c.snapshotAt(ctx, PathSnapshot+"?measure=true")
}

func (c *Client) snapshotAt(ctx context.Context, path string) (*snapshot.Document, error) {
	resp, err := c.do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	defer closeBody(resp)
	d, err := snapshot.Decode(resp.Body)
	if err != nil {
		if ctx.Err() != nil {
			return nil, Unreachable("timed out reading the snapshot: %w", ctx.Err())
		}
		return nil, Unreachable("invalid response from %s: %w", c.socket, err)
	}
	return d, nil
}
