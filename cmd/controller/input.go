package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"

	"baton/internal/plaintext"
)

// readText is plaintext.ReadAtMost for a large limit. It refuses binary data by its beginning.
func readText(r io.Reader, limit int64) ([]byte, error) {
	const beginning = 4096
	head, err := io.ReadAll(io.LimitReader(r, beginning))
	if err = cmp.Or(plaintext.Check(plaintext.Bytes(head)), err); err != nil || len(head) < beginning {
		return head, err
	}
	return plaintext.ReadAtMost(io.MultiReader(bytes.NewReader(head), r), limit)
}

// readFileAtMost is os.ReadFile with a limit.
func readFileAtMost(path string, limit int64) ([]byte, error) {
	return readFileWith(plaintext.ReadAtMost, path, limit)
}

func readFileWith(read func(io.Reader, int64) ([]byte, error), path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	data, err := read(f, limit)
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	return data, nil
}
