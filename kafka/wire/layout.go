package wire

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A layout describes the body of one version of a message, as far as is needed to find its lengths and counts:
//
//	1 2 4 8 u   a field of that many bytes; u is a UUID
//	s           a string or bytes, nullable or not
//	{x}         an array of plain fields
//	(…)         an array of structs
//
// In flexible versions lengths and counts are compact, and every struct in an array and the body itself end with
// tagged fields.
//
// Every count is compared with the number of remaining bytes before kmsg decodes the message. kmsg loops over the
// given number of tagged fields even after the end of the data, so fifteen bytes could occupy a processor for
// minutes. It also allocates an array with one struct per remaining byte, which can be gigabytes for a frame within
// the limit.

// maxString is the longest string that Kafka accepts, even where the length field has more than two bytes.
const maxString = 1<<15 - 1

// maxElements limits the elements of all arrays in a message. An element of a few bytes takes about a hundred when it is decoded and
// answered. Only the lists of replicas between brokers and the controller do not count: a leader of a million partitions sends that
// many, each with three replicas.
const maxElements = 4_000_000

var (
	errTags  = errors.New("number of tagged fields exceeds the message size")
	errCount = errors.New("length or count exceeds the message size")
	errMany  = errors.New("more than 4,000,000 array elements")
)

// requestLayout returns the layout of a request that Baton serves. It is "" for a request without fields.
func requestLayout(key, version int16) string {
	switch key {
	case Metadata:
		return layoutOf(version, "(s)", "(s)", "(s)", "(s)", "(s)1", "(s)1", "(s)1", "(s)1", "(s)111", "(s)111", "(us)111", "(us)11")
	case LeaderAndIsr:
		return layoutOf(version,
			"44(s4444{4}4{4})(4s4)",
			"44(s4444{4}4{4}1)(4s4)",
			"448(s(4444{4}4{4}1))(4s4)",
			"448(s(4444{4}4{4}{4}{4}1))(4s4)",
			"448(s(4444{4}4{4}{4}{4}1))(4s4)",
			"4481(su(4444{4}4{4}{4}{4}1))(4s4)",
			"4481(su(4444{4}4{4}{4}{4}11))(4s4)",
			"41481(su(4444{4}4{4}{4}{4}11))(4s4)")
	case StopReplica:
		return layoutOf(version, "441(s4)", "4481(s{4})", "4481(s{4})", "448(s(441))", "4148(s(441))")
	case UpdateMetadata:
		return layoutOf(version,
			"44(s4444{4}4{4})(4s4)",
			"44(s4444{4}4{4})(4(4s2))",
			"44(s4444{4}4{4})(4(4s2)s)",
			"44(s4444{4}4{4})(4(4ss2)s)",
			"44(s4444{4}4{4}{4})(4(4ss2)s)",
			"448(s(4444{4}4{4}{4}))(4(4ss2)s)",
			"448(s(4444{4}4{4}{4}))(4(4ss2)s)",
			"448(su(4444{4}4{4}{4}))(4(4ss2)s)",
			"4148(su(4444{4}4{4}{4}))(4(4ss2)s)")
	case ControlledShutdown:
		return layoutOf(version, "4", "4", "48")
	case AllocateProducerIDs:
		return "48"
	case FindCoordinator:
		return layoutOf(version, "s", "s1", "s1", "s1", "1{s}")
	case ApiVersions:
		return layoutOf(version, "", "", "", "ss")
	case CreateTopics:
		return layoutOf(version, "(s42(4{4})(ss))4", "(s42(4{4})(ss))41")
	case DeleteTopics:
		return layoutOf(version, "{s}4", "{s}4", "{s}4", "{s}4", "{s}4", "{s}4", "(su)4")
	case InitProducerID:
		return layoutOf(version, "s4", "s4", "s4", "s482")
	case CreatePartitions:
		return "(s4({4}))41"
	case ElectLeaders:
		return layoutOf(version, "(s{4})4", "1(s{4})4")
	case AlterPartitionReassignments:
		return "4(s(4{4}))"
	case ListPartitionReassignments:
		return "4(s{4})"
	case AlterUserScramCredentials:
		return "(s1)(s14ss)"
	case AlterPartition:
		return layoutOf(version, "48(s(44{4}4))", "48(s(44{4}14))", "48(u(44{4}14))", "48(u(44(48)14))")
	case UpdateFeatures:
		return layoutOf(version, "4(s21)", "4(s21)1")
	case DescribeCluster:
		return layoutOf(version, "1", "11")
	}
	return ""
}

// responseLayout returns the layout of a broker's response to one of Baton's requests, or false for other APIs.
func responseLayout(key, version int16) (string, bool) {
	switch key {
	case LeaderAndIsr:
		return layoutOf(version, "2(s42)", "2(s42)", "2(s42)", "2(s42)", "2(s42)", "2(u(42))"), true
	case StopReplica:
		return "2(s42)", true
	case UpdateMetadata:
		return "2", true
	case ApiVersions:
		return layoutOf(version, "2(222)", "2(222)4"), true
	case kmsg.DescribeLogDirs.Int16():
		return layoutOf(version, "4(2s(s(4881)))", "4(2s(s(4881)))", "4(2s(s(4881)))", "42(2s(s(4881)))", "42(2s(s(4881))88)"), true
	}
	return "", false
}

// layoutOf returns the layout of a version. layouts starts with version 0, and its last entry applies to all later
// versions.
func layoutOf(version int16, layouts ...string) string {
	return layouts[min(int(version), len(layouts)-1)]
}

// checkLayout checks that body has the structure of layout. Like Kafka, it ignores additional bytes at the end.
func checkLayout(layout string, key, version int16, body []byte) error {
	w := layoutChecker{b: body, flexible: Flexible(key, version),
		withoutNumbers: key == LeaderAndIsr || key == UpdateMetadata || key == AlterPartition}
	w.fields(layout)
	w.tags()
	return w.err
}

// layoutChecker reads a body without decoding it. After an error it does not continue.
type layoutChecker struct {
	b              []byte
	flexible       bool
	withoutNumbers bool // arrays of integers do not count as elements
	arrayElements  uint64
	err            error
}

// fields skips the fields of one struct, without its tagged fields.
func (w *layoutChecker) fields(layout string) {
	for i := 0; i < len(layout) && w.err == nil; i++ {
		switch c := layout[i]; c {
		case '1', '2', '4', '8':
			w.skip(uint64(c - '0'))
		case 'u':
			w.skip(16)
		case 's':
			n := w.length(2)
			if n > maxString {
				w.fail(errCount)
			}
			w.skip(n)
		case '{', '(':
			end := i + closingBracket(layout[i:])
			w.array(layout[i+1:end], c == '(')
			i = end
		}
	}
}

// array skips an array.
func (w *layoutChecker) array(element string, structs bool) {
	n := w.length(4)
	// Every element has at least one byte.
	if n > uint64(len(w.b)) {
		w.fail(errCount)
	}
	if element != "4" || !w.withoutNumbers {
		if w.arrayElements += n; w.arrayElements > maxElements {
			w.fail(errMany)
		}
	}
	for ; n > 0 && w.err == nil; n-- {
		w.fields(element)
		if structs {
			w.tags()
		}
	}
}

// length reads the length of a string or array; null counts as 0. bytes is the size of the length in versions that
// are not flexible.
func (w *layoutChecker) length(bytes int) uint64 {
	if w.flexible {
		return max(w.uvarint(), 1) - 1
	}
	if len(w.b) < bytes {
		w.fail(errShort)
		return 0
	}
	n := int32(int16(binary.BigEndian.Uint16(w.b)))
	if bytes == 4 {
		n = int32(binary.BigEndian.Uint32(w.b))
	}
	w.b = w.b[bytes:]
	return uint64(max(n, 0))
}

// tags skips the tagged fields.
func (w *layoutChecker) tags() {
	if !w.flexible {
		return
	}
	n := w.uvarint()
	// Every tagged field has at least a key and a size.
	if n > uint64(len(w.b)/2) {
		w.fail(errTags)
	}
	for ; n > 0 && w.err == nil; n-- {
		w.uvarint()
		w.skip(w.uvarint())
	}
}

func (w *layoutChecker) uvarint() uint64 {
	if w.err != nil {
		return 0
	}
	v, n := binary.Uvarint(w.b)
	if n <= 0 || n > 5 {
		w.fail(errShort)
		return 0
	}
	w.b = w.b[n:]
	return v
}

func (w *layoutChecker) skip(n uint64) {
	if n > uint64(len(w.b)) {
		w.fail(errCount)
		return
	}
	w.b = w.b[n:]
}

func (w *layoutChecker) fail(err error) {
	if w.err == nil {
		w.err = err
	}
	w.b = nil
}

// closingBracket returns the index of the bracket that closes s[0].
func closingBracket(s string) int {
	depth := 0
	for i := range len(s) {
		switch s[i] {
		case '{', '(':
			depth++
		case '}', ')':
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return len(s) - 1
}

// skipTags skips the tagged fields of a header.
func skipTags(b []byte) ([]byte, error) {
	w := layoutChecker{b: b, flexible: true}
	w.tags()
	return w.b, w.err
}
