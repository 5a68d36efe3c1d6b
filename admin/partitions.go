package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"baton/analysis/snapshot"
)

// PathPartitions lists the partitions in some states, with ?state=STATE (repeatable; all states if there is none) and &limit=N
// (1,000 by default; 0: all).
const PathPartitions = "/api/v1/partitions"

func (s *Server) partitions(w http.ResponseWriter, r *http.Request) {
	states, limit, err := partitionQuery(r.URL.Query())
	if err != nil {
		writeError(w, http.StatusBadRequest, err)
		return
	}
	_ = s.writeLarge(w, r, true, func() (document, error) { // an error means that the client has disconnected
		return s.node.Partitions(r.Context(), states, limit)
	})
}

func partitionQuery(q url.Values) (states []snapshot.PartitionState, limit int, err error) {
	for _, name := range q["state"] {
		s, err := snapshot.ParsePartitionState(name)
		if err != nil {
			return nil, 0, Usage("%w", err)
		}
		states = append(states, s)
	}
	if len(states) == 0 {
		states = snapshot.AllPartitionStates
	}
	limit = maxLimit
	if text := q.Get("limit"); text != "" {
		if limit, err = strconv.Atoi(text); err != nil || limit < 0 {
			return nil, 0, Usage("limit %q: expected a number, 0 for all partitions", text)
		}
	}
	return states, limit, nil
}

// Partitions lists the partitions in at least one of the states, at most limit of them; 0: all. Without states, the Baton
// takes all that it knows.
func (c *Client) Partitions(ctx context.Context, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error) {
	var out snapshot.PartitionList
	err := c.readPartitions(ctx, states, limit, func(r io.Reader) error { return json.NewDecoder(r).Decode(&out) })
	return &out, err
}

// CopyPartitions writes the same list to w, as JSON.
func (c *Client) CopyPartitions(ctx context.Context, w io.Writer, states []snapshot.PartitionState, limit int) error {
	return c.readPartitions(ctx, states, limit, func(r io.Reader) error {
		_, err := io.Copy(w, r)
		return err
	})
}

func (c *Client) readPartitions(ctx context.Context, states []snapshot.PartitionState, limit int, read func(io.Reader) error) error {
	q := url.Values{"limit": {strconv.Itoa(limit)}}
	for _, s := range states {
		q.Add("state", string(s))
	}
	resp, err := c.do(ctx, http.MethodGet, PathPartitions+"?"+q.Encode(), nil)
	if err != nil {
		return err
	}
	defer closeBody(resp)
	if err := read(resp.Body); err != nil {
		if ctx.Err() != nil {
			return Unreachable("timed out reading the partitions: %w", ctx.Err())
		}
		return fmt.Errorf("invalid response from %s: %w", c.socket, err)
	}
	return nil
}
