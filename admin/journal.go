package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"baton/controller/journal/entry"
)

// Journal reads a Baton's own journals and its copies of other Batons' journals.
type Journal interface {
	// History finds entries here and, unless local, on all other running Batons.
	History(ctx context.Context, f entry.Filter, local bool) (entry.Answer, error)
	// Journals lists the journals on this disk.
	Journals() ([]entry.Info, error)
	// StreamJournal writes a journal's records, starting with number from. For the current journal, it continues until ctx is cancelled.
	StreamJournal(ctx context.Context, w io.Writer, flush func() error, origin string, from uint64) error
}

// EventReader is the part of a Node that combines the entries of its journals to events. All Batons copy each other's journals,
// so only a Baton without one asks another, unless local.
type EventReader interface {
	Events(ctx context.Context, f entry.Filter, local bool) (entry.EventList, error)
}

// Paths of the journals. They are read-only, and available on both listeners, like the status.
const (
	PathHistory  = "/api/v1/history"
	PathEvents   = "/api/v1/events"
	PathJournals = "/api/v1/journals"
)

// Limits of concurrent requests: those that read all journals, and streams of a journal to other Batons.
const (
	maxReading   = 4
	maxStreaming = 16
)

var errTooManyReaders = kindf(KindBusy, "too many readers of the journal; try again")

// tryAcquire takes a slot. Without a free slot, it sends an error and returns false.
func tryAcquire(w http.ResponseWriter, slots chan struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	default:
		writeError(w, http.StatusServiceUnavailable, errTooManyReaders)
		return false
	}
}

// reading returns a handler that counts among the readers of the journals.
func reading(serve handler) handler {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		if tryAcquire(w, s.readSlots) {
			defer func() { <-s.readSlots }()
			serve(s, w, r)
		}
	}
}

func (s *Server) history(w http.ResponseWriter, r *http.Request) {
	readJournals(w, r, func(f entry.Filter, local bool) (any, error) { return s.node.History(r.Context(), f, local) })
}

// defaultEvents is the number of events in a response if the request has no limit.
const defaultEvents = 50

// events counts among the readers of the journals for as long as it reads them, because a shared answer outlives its request.
func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	readJournals(w, r, func(f entry.Filter, local bool) (any, error) {
		f.Limit = cmp.Or(f.Limit, defaultEvents)
		read := func(ctx context.Context) (entry.EventList, error) {
			select {
			case s.readSlots <- struct{}{}:
				defer func() { <-s.readSlots }()
				return s.node.Events(ctx, f, local)
			default:
				return entry.EventList{}, errTooManyReaders
			}
		}
		if isShared(r) && !f.Since.IsZero() { // the timeline asks for a whole day
			read = inTurn(s, read)
		}
		return sharedAnswer(r.Context(), s, r, read)
	})
}

// readJournals sends what read finds for the filter in the request's query.
func readJournals(w http.ResponseWriter, r *http.Request, read func(f entry.Filter, local bool) (any, error)) {
	f, local, err := filterOf(r.URL.Query())
	if err != nil {
		writeError(w, http.StatusBadRequest, err)
		return
	}
	// A remote client can send requests to the other Batons itself.
	found, err := read(f, local || isRemotePlaintext(r))
	writeResult(w, found, err)
}

func (s *Server) journals(w http.ResponseWriter, _ *http.Request) {
	infos, err := s.node.Journals()
	writeResult(w, infos, err)
}

func (s *Server) streamJournal(w http.ResponseWriter, r *http.Request) {
	from := uint64(1)
	if text := r.URL.Query().Get("from"); text != "" {
		var err error
		if from, err = strconv.ParseUint(text, 10, 64); err != nil {
			writeError(w, http.StatusBadRequest, Usage("from=%q: expected an entry number", text))
			return
		}
	}
	if !tryAcquire(w, s.streamSlots) {
		return
	}
	defer func() { <-s.streamSlots }()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)() // a stream of the current journal does not end
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	out := http.NewResponseController(w)
	started := false
	err := s.node.StreamJournal(ctx, w, func() error { started = true; return out.Flush() }, r.PathValue("origin"), from)
	if err != nil && !started {
		writeError(w, http.StatusServiceUnavailable, err)
	}
}

// historyValues returns a Filter as URL parameters.
func historyValues(f entry.Filter, local bool) url.Values {
	v := url.Values{}
	set := func(key, value string, given bool) {
		if given {
			v.Set(key, value)
		}
	}
	set("topic", f.Topic, f.Topic != "")
	if f.Partition != nil {
		v.Set("partition", strconv.Itoa(int(*f.Partition)))
	}
	set("since", f.Since.Format(time.RFC3339Nano), !f.Since.IsZero())
	set("until", f.Until.Format(time.RFC3339Nano), !f.Until.IsZero())
	set("limit", strconv.Itoa(f.Limit), f.Limit > 0)
	set("tellings", "true", f.Tellings)
	set("important", "true", f.Important)
	set("local", "true", local)
	return v
}

func filterOf(v url.Values) (f entry.Filter, local bool, err error) {
	f.Topic, f.Tellings, local = v.Get("topic"), v.Get("tellings") == "true", v.Get("local") == "true"
	f.Important = v.Get("important") == "true"
	var errs []error
	if text := v.Get("partition"); text != "" {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil || n < 0 || f.Topic == "" {
			errs = append(errs, fmt.Errorf("partition=%q: expected a partition number, together with a topic", text))
		}
		number := int32(n)
		f.Partition = &number
	}
	for key, to := range map[string]*time.Time{"since": &f.Since, "until": &f.Until} {
		if text := v.Get(key); text != "" {
			if *to, err = time.Parse(time.RFC3339Nano, text); err != nil {
				errs = append(errs, fmt.Errorf("%s=%q: expected a time as in RFC 3339", key, text))
			}
		}
	}
	if text := v.Get("limit"); text != "" {
		if f.Limit, err = strconv.Atoi(text); err != nil || f.Limit < 1 {
			errs = append(errs, fmt.Errorf("limit=%q: expected a number of at least 1", text))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return f, local, Usage("%w", err)
	}
	return f, local, nil
}

// maxAnswer limits the size of a response.
const maxAnswer = 1 << 30

// History returns entries from this Baton and all other running Batons.
func (c *Client) History(ctx context.Context, f entry.Filter) (entry.Answer, error) {
	return fetch[entry.Answer](ctx, c, PathHistory+"?"+historyValues(f, false).Encode())
}

// Events returns events from the journals of all Batons, newest first.
func (c *Client) Events(ctx context.Context, f entry.Filter) (entry.EventList, error) {
	return fetch[entry.EventList](ctx, c, PathEvents+"?"+historyValues(f, false).Encode())
}

// responseError returns the error in a response whose status is not 200.
func responseError(resp *http.Response, from string) error {
	var f errorBody
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&f); err != nil || f.Error == "" {
		return &statusError{from, resp.Status, resp.StatusCode}
	}
	return &Error{Kind: f.Kind, Err: errors.New(f.Error)}
}

// statusError is a response without an error in the form that Batons use.
type statusError struct {
	from, status string
	code         int
}

func (e *statusError) Error() string { return fmt.Sprintf("%s responded with %s", e.from, e.status) }

// Peer reads another Baton's journals over its admin.listener.
type Peer struct {
	addr             string
	http             *http.Client
	checksSignatures bool
}

// NewPeer returns a Peer. timeout is the limit for connecting, and for the start of a response.
func NewPeer(addr string, dial func(ctx context.Context, addr string) (net.Conn, error), timeout time.Duration) *Peer {
	return &Peer{addr: addr, http: &http.Client{Transport: &http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: timeout,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			return dial(ctx, addr)
		}}}}
}

// History returns entries from the peer's own disk.
func (p *Peer) History(ctx context.Context, f entry.Filter) (entry.Answer, error) {
	resp, err := p.get(ctx, PathHistory+"?"+historyValues(f, true).Encode())
	return decode[entry.Answer](resp, err, p.addr)
}

// Events returns events from the journals on the peer's disk.
func (p *Peer) Events(ctx context.Context, f entry.Filter) (entry.EventList, error) {
	resp, err := p.get(ctx, PathEvents+"?"+historyValues(f, true).Encode())
	return decode[entry.EventList](resp, err, p.addr)
}

// Journals lists the journals on the peer's disk.
func (p *Peer) Journals(ctx context.Context) ([]entry.Info, error) {
	resp, err := p.get(ctx, PathJournals)
	return decode[[]entry.Info](resp, err, p.addr)
}

// Stream reads a journal, starting with entry number from.
func (p *Peer) Stream(ctx context.Context, origin string, from uint64) (io.ReadCloser, error) {
	resp, err := p.get(ctx, PathJournals+"/"+url.PathEscape(origin)+"?from="+strconv.FormatUint(from, 10))
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

func (p *Peer) get(ctx context.Context, path string) (*http.Response, error) {
	resp, err := p.send(ctx, path, false)
	if err != nil || resp.StatusCode == http.StatusOK {
		return resp, err
	}
	defer closeBody(resp)
	return nil, errors.New(p.errorOf(resp).Error()) // without its kind, which is about the request of this Baton
}

// decode returns what a response has, or the error of the request.
func decode[T any](resp *http.Response, err error, from string) (v T, _ error) {
	if err != nil {
		return v, err
	}
	defer closeBody(resp)
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&v); err != nil {
		return v, fmt.Errorf("invalid response from %s: %w", from, err)
	}
	return v, nil
}
