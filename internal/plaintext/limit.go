package plaintext

import (
	"fmt"
	"io"

	"baton/internal/units"
)

// ReadAtMost reads an input with a limit, because a wrong path can be that of a large log, or of a device without an end.
// It decodes nothing.
func ReadAtMost(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("expected at most %s", units.Size(limit))
	}
	return data, err
}
