package zkstore

import (
	"context"
	"fmt"
	"strconv"
)

// ConnectionRate is a connection_creation_rate, and the znode that has it. Path is empty if there is none.
type ConnectionRate struct {
	Path      string
	PerSecond int
}

// ReadConnectionRate returns how many new connections each broker accepts from an IP address. The address is written as Java writes it.
func (s *Session) ReadConnectionRate(ctx context.Context, addr string) (ConnectionRate, error) {
	for _, name := range []string{sanitized(addr), "<default>"} {
		path := childPath("/config/ips", name)
		var rate *int
		n, err := s.conn.Read(ctx, path)
		if err == nil {
			rate, err = decodeSetting(n.Data, "connection_creation_rate", "a number", func(text string) (int, bool) {
				rate, err := strconv.Atoi(text)
				return rate, err == nil
			})
		}
		if err != nil {
			return ConnectionRate{}, fmt.Errorf("%s: %w", path, err)
		}
		if rate != nil {
			return ConnectionRate{path, *rate}, nil
		}
	}
	return ConnectionRate{}, nil
}
