package journal

import (
	"bufio"
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"strconv"
)

// A record is a line: the length of the text in eight hex digits, its CRC-32C in eight more, and the text, which is JSON
// without line feeds. So grep works on the files, and a torn or damaged line does not affect the others.
const (
	headLen = 18
	// maxText limits the text of a record, in bytes. A longer one is damaged.
	maxText = 16 << 20
)

var table = crc32.MakeTable(crc32.Castagnoli)

// appendFrame appends a record to buf. The function text appends the record's text.
func appendFrame(buf []byte, text func([]byte) []byte) []byte {
	start := len(buf)
	buf = text(append(buf, "00000000 00000000 "...))
	body := buf[start+headLen:]
	putHex(buf[start:], uint32(len(body)))
	putHex(buf[start+9:], crc32.Checksum(body, table))
	return append(buf, '\n')
}

// putHex writes n as eight hex digits.
func putHex(b []byte, n uint32) {
	for i := 7; i >= 0; i, n = i-1, n>>4 {
		b[i] = "0123456789abcdef"[n&15]
	}
}

// errDamaged is the error for a line that is not a valid record.
var errDamaged = errors.New("damaged record")

// parseFrame returns the text of a record. The line includes its line feed.
func parseFrame(line []byte) ([]byte, error) {
	if len(line) < headLen+1 || line[8] != ' ' || line[17] != ' ' || line[len(line)-1] != '\n' {
		return nil, errDamaged
	}
	text := line[headLen : len(line)-1]
	size, err := strconv.ParseUint(string(line[:8]), 16, 32)
	sum, err2 := strconv.ParseUint(string(line[9:17]), 16, 32)
	if err != nil || err2 != nil || size != uint64(len(text)) || uint32(sum) != crc32.Checksum(text, table) {
		return nil, errDamaged
	}
	return text, nil
}

// seqOf returns the entry's number, which is the first key of every text.
func seqOf(text []byte) (uint64, error) {
	rest, ok := bytes.CutPrefix(text, []byte(`{"seq":`))
	i := bytes.IndexByte(rest, ',')
	if !ok || i < 0 {
		return 0, errDamaged
	}
	n, err := strconv.ParseUint(string(rest[:i]), 10, 64)
	if err != nil || n == 0 {
		return 0, errDamaged
	}
	return n, nil
}

// scan calls f with the number, the text and the line of each record, in order, until f returns false. It skips and counts
// damaged lines, including a torn one at the end. end is the offset after the last valid record. It needs memory for one
// record only.
func scan(r io.Reader, f func(seq uint64, text, line []byte) bool) (end int64, damaged int, err error) {
	b := bufio.NewReaderSize(r, 64<<10)
	var line []byte
	var at int64
	for {
		line, err = readLine(b, line[:0])
		at += int64(len(line))
		if len(line) > 0 {
			text, bad := parseFrame(line)
			var seq uint64
			if bad == nil {
				seq, bad = seqOf(text)
			}
			if bad != nil {
				damaged++
			} else {
				end = at
				if !f(seq, text, line) {
					return end, damaged, nil
				}
			}
		}
		switch {
		case err == nil:
		case errors.Is(err, io.EOF):
			return end, damaged, nil
		default:
			return end, damaged, err
		}
	}
}

// readLine reads a line. Of a line that is too long for a record, it reads only a part.
func readLine(b *bufio.Reader, line []byte) ([]byte, error) {
	for {
		part, err := b.ReadSlice('\n')
		line = append(line, part...)
		if !errors.Is(err, bufio.ErrBufferFull) || len(line) > maxText+headLen {
			if errors.Is(err, bufio.ErrBufferFull) {
				err = nil
			}
			return line, err
		}
	}
}
