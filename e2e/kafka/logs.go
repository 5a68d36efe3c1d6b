package kafka

import (
	"encoding/binary"
	"os"
	"path/filepath"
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
	for _, dir := range b.dataDirs {
		files, err := filepath.Glob(filepath.Join(dir, topic+"-0", "*.log"))
		if err != nil {
			return "", nil, err
		}
		if len(files) > 0 {
			file = files[len(files)-1]
			raw, err := os.ReadFile(file)
			return file, Batches(raw), err
		}
	}
	return "", nil, nil
}
