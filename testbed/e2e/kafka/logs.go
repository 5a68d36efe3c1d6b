package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Batch is one record batch of a log. Replicas that have the same records have equal batches.
type Batch struct {
	Base, Next int64 // the offset of its first record, and the one after its last
	Epoch      int32
	CRC        uint32
	At         int64 // its position in the file
}

// Batches returns the whole batches at the beginning of a log segment or a fetch response.
func Batches(raw []byte) (all []Batch) {
	const length, epoch, crc, lastDelta, header = 8, 12, 17, 23, 61 // positions in a batch
	for at := int64(0); len(raw) >= header; {
		size := int64(binary.BigEndian.Uint32(raw[length:])) + epoch
		if size > int64(len(raw)) || size < header { // cut off, or preallocated
			break
		}
		base := int64(binary.BigEndian.Uint64(raw))
		all = append(all, Batch{Base: base, Next: base + int64(binary.BigEndian.Uint32(raw[lastDelta:])) + 1,
			Epoch: int32(binary.BigEndian.Uint32(raw[epoch:])), CRC: binary.BigEndian.Uint32(raw[crc:]), At: at})
		raw, at = raw[size:], at+size
	}
	return all
}

// Log reads the last segment of a topic's partition 0 from the broker's disk. The broker may be offline. file is empty if it has none.
func (b *Broker) Log(topic string) (file string, all []Batch, err error) {
	file, raw, err := b.Segment(topic, 0)
	return file, Batches(raw), err
}

// Segment is Log for any partition, and returns the content of the file.
func (b *Broker) Segment(topic string, partition int32) (file string, raw []byte, err error) {
	for _, dir := range b.dataDirs {
		files, err := filepath.Glob(filepath.Join(dir, fmt.Sprintf("%s-%d", topic, partition), "*.log"))
		if err != nil {
			return "", nil, err
		}
		if len(files) > 0 {
			file = files[len(files)-1]
			raw, err := os.ReadFile(file)
			return file, raw, err
		}
	}
	return "", nil, nil
}

// CutLog takes at least n records off the last segment of a log, with its indexes and checkpoints, as a power failure does. A shorter
// segment loses all its records. The broker must be offline.
func (b *Broker) CutLog(topic string, partition int32, n int) error {
	file, raw, err := b.Segment(topic, partition)
	all := Batches(raw)
	if err != nil || len(all) == 0 {
		return err
	}
	end, i := all[len(all)-1].Next, len(all)-1
	for i > 0 && end-all[i].Base < int64(n) {
		i--
	}
	if err := os.Truncate(file, all[i].At); err != nil {
		return err
	}
	stem, dir := strings.TrimSuffix(file, ".log"), filepath.Dir(filepath.Dir(file))
	for _, name := range []string{stem + ".index", stem + ".timeindex", stem + ".txnindex",
		filepath.Join(dir, "recovery-point-offset-checkpoint"), filepath.Join(dir, ".kafka_cleanshutdown")} {
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// EmptyDisks deletes the content of log directories, as if their disks were replaced; of all if none is named. The broker must be offline.
func (b *Broker) EmptyDisks(dirs ...string) error {
	if len(dirs) == 0 {
		dirs = b.dataDirs
	}
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}
