// Package sealed writes files that are either complete or absent, and refuses those that have changed since.
//
// The first line of a file has its kind, its format version, and the length and SHA-256 of the rest.
package sealed

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"baton/internal/units"
)

// Format is a kind of file.
type Format struct {
	Kind    string // one word
	Version int
	Limit   int64 // of the content, in bytes
}

// Partial is added to the name of a file while it is written, before a random number. A crash can leave such a file.
const Partial = ".partial-"

// Header returns the first line for a content.
func (f Format) Header(content []byte) string {
	return fmt.Sprintf("%s %d %d %x\n", f.Kind, f.Version, len(content), sha256.Sum256(content))
}

// Write replaces a file atomically and durably. Only its owner can read it.
func (f Format) Write(path string, content []byte) error {
	if int64(len(content)) > f.Limit {
		return fmt.Errorf("cannot write %s: %w", path, f.tooLarge())
	}
	if old, err := os.Lstat(path); err == nil && !old.Mode().IsRegular() { // the rename would replace a device or a link
		return fmt.Errorf("cannot write %s: expected a regular file", path)
	}
	if err := replace(path, f.Header(content), content); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

// Encode is Write for a stream.
func (f Format) Encode(w io.Writer, content []byte) error {
	if int64(len(content)) > f.Limit {
		return f.tooLarge()
	}
	_, err := io.Copy(w, io.MultiReader(strings.NewReader(f.Header(content)), bytes.NewReader(content)))
	return err
}

func replace(path, header string, content []byte) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+Partial)
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if _, err = file.WriteString(header); err == nil {
		_, err = file.Write(content)
	}
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Read returns the content of a file.
func (f Format) Read(path string) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe without a writer would block
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := f.Decode(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return content, nil
}

// DamageError says that a file is of the right kind and version, but not as it was written.
type DamageError string

func (e DamageError) Error() string { return string(e) }

const gzipMagic = "\x1f\x8b"

// Decode is Read for an open file. It undoes what often happens to a file on its way: gzip, and a conversion to Windows line ends.
// No error quotes the input, which may have secrets.
func (f Format) Decode(file io.Reader) ([]byte, error) {
	in := bufio.NewReader(file)
	if magic, _ := in.Peek(len(gzipMagic)); string(magic) != gzipMagic { // decode reports an error of the file
		return f.decode(in)
	}
	unpacked, err := gzip.NewReader(in)
	if err != nil {
		return nil, fmt.Errorf("the file is packed with gzip: %w", err)
	}
	content, err := f.decode(bufio.NewReader(unpacked))
	if err != nil {
		return nil, fmt.Errorf("after unpacking it with gzip: %w", err)
	}
	return content, nil
}

func (f Format) decode(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	header := string(line)
	var version int
	var size int64
	fields, _ := fmt.Sscanf(header, f.Kind+" %d %d", &version, &size)
	switch {
	case err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull):
		return nil, err
	case header == "":
		return nil, errors.New("the file is empty")
	case fields == 0:
		return nil, fmt.Errorf("wrong kind of file: expected one that begins with %q and a version", f.Kind)
	case version != f.Version:
		return nil, fmt.Errorf("the file has format version %d, expected %d: use the release that has written it", version, f.Version)
	case err != nil || fields < 2 || size < 0:
		return nil, DamageError("the file is truncated or damaged in its first line")
	case size > f.Limit:
		return nil, f.tooLarge()
	}
	if header, converted := strings.CutSuffix(header, "\r\n"); converted {
		return f.decodeConverted(in, header+"\n", size)
	}
	content, err := io.ReadAll(io.LimitReader(in, size+1))
	switch found := int64(len(content)); {
	case err != nil:
		return nil, err
	case found < size:
		return nil, DamageError(fmt.Sprintf("the file is truncated: found %d of %d bytes", found, size))
	case found > size:
		return nil, DamageError(fmt.Sprintf("the file is longer than it was written: expected %d bytes after its first line", size))
	case header != f.Header(content):
		return nil, DamageError("the file was altered or damaged: its checksum is wrong")
	}
	return content, nil
}

// decodeConverted reads a content with a CR before each LF. Some tools add none where the content had one, which cannot be undone.
func (f Format) decodeConverted(in io.Reader, header string, size int64) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(in, 2*size+1))
	if err != nil {
		return nil, err
	}
	if content = bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n")); header != f.Header(content) {
		return nil, DamageError("the file was damaged by a conversion to Windows line ends; copy the original in binary mode")
	}
	return content, nil
}

func (f Format) tooLarge() error {
	return fmt.Errorf("the file is too large: expected at most %s", units.Size(f.Limit))
}
