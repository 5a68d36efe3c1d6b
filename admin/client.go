package admin

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"syscall"
	"time"
)

// Client sends commands to a running Baton, over its Unix socket or its admin.listener.
type Client struct {
	socket string // or host:port
	base   string // URL without a path
	http   *http.Client
	before func(context.Context) error // nil, or called before each request; see Verified
}

// NewClient returns a Client for a Unix socket. It connects with the first call.
func NewClient(socket string) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		d := net.Dialer{Timeout: 5 * time.Second}
		return d.DialContext(ctx, "unix", socket)
	}
	return &Client{socket: socket, base: "http://localhost", http: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}}
}

// String returns the path of the socket, or host:port.
func (c *Client) String() string { return c.socket }

// Alive returns nil if the Baton responds, and its event loop makes progress.
func (c *Client) Alive(ctx context.Context) error {
	resp, err := c.do(ctx, http.MethodGet, pathLive, nil)
	if err == nil {
		closeBody(resp)
	}
	return err
}

// Status returns the status.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return fetch[Status](ctx, c, PathStatus)
}

// ActiveStatus returns the status of the active Baton. A standby forwards the request.
func (c *Client) ActiveStatus(ctx context.Context) (Status, error) {
	return fetch[Status](ctx, c, pathActiveStatus)
}

// Takeover runs the command.
func (c *Client) Takeover(ctx context.Context, req Request, progress func(string)) error {
	return c.command(ctx, PathTakeover, body{Request: req}, progress, nil)
}

// Handback runs the command.
func (c *Client) Handback(ctx context.Context, req Request, progress func(string)) (HandbackResult, error) {
	return resultOf[HandbackResult](ctx, c, PathHandback, body{Request: req}, progress)
}

// Handover runs the command.
func (c *Client) Handover(ctx context.Context, to int32, req Request, progress func(string)) error {
	return c.command(ctx, PathHandover, body{Request: req, To: &to}, progress, nil)
}

// Reload runs the command.
func (c *Client) Reload(ctx context.Context, req Request) (ReloadResult, error) {
	return resultOf[ReloadResult](ctx, c, PathReload, body{Request: req}, nil)
}

// SetLogLevel runs the command.
func (c *Client) SetLogLevel(ctx context.Context, level string, req Request) (LevelResult, error) {
	return resultOf[LevelResult](ctx, c, PathLogLevel, body{Request: req, Level: level}, nil)
}

// resultOf runs a command that has a result.
func resultOf[T any](ctx context.Context, c *Client, path string, b body, progress func(string)) (out T, _ error) {
	err := c.command(ctx, path, b, progress, &out)
	return out, err
}

func (c *Client) command(ctx context.Context, path string, b body, progress func(string), result any) error {
	text, err := json.Marshal(b)
	if err != nil {
		return fmt.Errorf("request: %w", err)
	}
	resp, err := c.do(ctx, http.MethodPost, path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	defer closeBody(resp)
	switch last, err := lastLine(resp.Body, progress); {
	case err == nil && last.Error != "":
		return last.err()
	case err == nil && result != nil:
		return json.Unmarshal(last.Result, result)
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return timeoutError(ctx)
	case errors.Is(err, errInvalidLine):
		return fmt.Errorf("invalid response from %s: %w", c.socket, err)
	}
	return Unreachable("lost the connection to the Baton at %s during the command, so its result is unknown; see `baton status`",
		c.socket)
}

var errInvalidLine = errors.New("expected a line of JSON")

// lastLine reads the response to a command, and reports its progress. progress may be nil.
func lastLine(r io.Reader, progress func(string)) (Line, error) {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxList)
	for lines.Scan() {
		var l Line
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			return l, cmp.Or(lines.Err(), fmt.Errorf("%w: %w", errInvalidLine, err))
		}
		if l.Done {
			return l, nil
		}
		if progress != nil {
			progress(l.Progress)
		}
	}
	return Line{}, cmp.Or(lines.Err(), io.ErrUnexpectedEOF)
}

// err returns the error of a last line, nil if the command has succeeded.
func (l Line) err() error {
	if l.Error == "" {
		return nil
	}
	return &Error{Kind: l.Kind, Err: errors.New(l.Error)}
}

// fetch sends a GET request, and decodes the response.
func fetch[T any](ctx context.Context, c *Client, path string) (T, error) {
	resp, err := c.do(ctx, http.MethodGet, path, nil)
	return decode[T](resp, err, c.socket)
}

func (c *Client) do(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	if c.before != nil {
		if err := c.before(ctx); err != nil {
			return nil, err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	r.Header.Set("Content-Type", "application/json")
	resp, err := c.http.Do(r)
	switch {
	case err == nil:
	case ctx.Err() == nil:
		if why := (*HandshakeError)(nil); errors.As(err, &why) {
			return nil, Unreachable("%w", why)
		}
		if errors.Is(err, fs.ErrPermission) {
			return nil, Unreachable("only root and Baton's own user may connect to %s: %w", c.socket, err)
		}
		if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist) {
			return nil, Unreachable("no running Baton answers on %s: see its log (`systemctl status baton`)", c.socket)
		}
		return nil, Unreachable("no running Baton answers on %s: %w", c.socket, err)
	case method == http.MethodGet:
		return nil, Unreachable("the Baton at %s did not respond in time; if it hangs, stop it, and another controller takes the role: %w", c.socket, ctx.Err())
	default:
		return nil, timeoutError(ctx)
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer closeBody(resp)
	return nil, responseError(resp, c.socket)
}

// timeoutError is the error of a command that timed out. The Baton may still execute it.
func timeoutError(ctx context.Context) error {
	return Unreachable("timed out waiting for the result, which is unknown; see `baton status`: %w", ctx.Err())
}

func closeBody(r *http.Response) { _ = r.Body.Close() }
