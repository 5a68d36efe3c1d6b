package plaintext

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"baton/testbed/kit/plaintexttest"
)

func TestVariants(t *testing.T) {
	for _, text := range []string{"{}", "a=b\nc=d", "# Zürich 🐟\na=b\n", strings.Repeat("key=🐟 a value\n", 10_000)} {
		for name, saved := range plaintexttest.Variants(text) {
			want := strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n"))
			check := func(how string, got []byte, err error) {
				if plain := strings.TrimSpace(strings.ReplaceAll(string(got), "\r\n", "\n")); err != nil || plain != want {
					t.Errorf("%s, %s: %.40q…, %v", name, how, plain, err)
				}
			}
			check("whole", Bytes(saved), nil)
			got, err := io.ReadAll(NewReader(bytes.NewReader(saved)))
			check("read", got, err)
			got, err = io.ReadAll(NewReader(iotest.DataErrReader(iotest.HalfReader(bytes.NewReader(saved)))))
			check("read in halves", got, err)
		}
	}
}

func TestOtherBytes(t *testing.T) {
	for in, want := range map[string]string{
		"": "", "x": "x", "\n": "\n", "\xef": "\xef", "\xef\xbb": "\xef\xbb", "\xff": "\xff", "\xfcber=1": "\xfcber=1", "\x00\x00": "\x00\x00",
		"\xff\xfea\x00\x3d": "a\ufffd", "\xff\xfe\x3d\xd8": "\ufffd", "\xff\xfe\x3d\xd8a\x00": "\ufffda",
	} {
		if got := string(Bytes([]byte(in))); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
		if got, err := io.ReadAll(NewReader(strings.NewReader(in))); err != nil || string(got) != want {
			t.Errorf("%q: read %q, %v, want %q", in, got, err, want)
		}
	}
	if _, err := io.ReadAll(NewReader(iotest.ErrReader(io.ErrClosedPipe))); err != io.ErrClosedPipe {
		t.Errorf("an error of the reader: %v", err)
	}
}

func TestAFileThatIsNoTextIsNamed(t *testing.T) {
	for _, content := range []string{"\x7fELF\x02\x01\x01\x00", "a\x00=\x00b\x00", "\x00a\x00=\x00b"} {
		if _, err := File("x.properties", []byte(content)); err == nil || !strings.HasPrefix(err.Error(), "x.properties: expected text") {
			t.Errorf("%q: %v", content, err)
		}
	}
	if text, err := File("x.properties", []byte("\xff\xfea\x00=\x00b\x00")); err != nil || string(text) != "a=b" {
		t.Errorf("with a mark: %q, %v", text, err)
	}
}
