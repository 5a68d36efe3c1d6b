package units

import (
	"strings"
	"testing"
)

func TestParseSize(t *testing.T) {
	for text, want := range map[string]int64{"1.5TB": 1500 * GB, "500GiB": 500 << 30, " 500 gb ": 500 * GB, "20g": 20 * GB, "4Ti": 4 << 40,
		"1048576": 1 << 20, "12 bytes": 12, ".5kB": 500, "0": 0, "010MB": 10 * MB, "1.0005kB": 1000} {
		if got, err := ParseSize(text); got != want || err != nil {
			t.Errorf("ParseSize(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "GB", "-1GB", "1,5TB", "1e9", "5 iB", "0.5", "50MB/s", "1001PB",
		"99999999999999999999999", "1.2.3", "5XB"} {
		if got, err := ParseSize(text); err == nil || !strings.HasPrefix(err.Error(), "expected ") {
			t.Errorf("ParseSize(%q) = %d, %v", text, got, err)
		}
	}
}

func TestParseRate(t *testing.T) {
	for text, want := range map[string]int64{"50MB/s": 50 * MB, "50 mb/s": 50 * MB, "50M": 50 * MB, "1 GiB / sec": 1 << 30, "1000": 1000} {
		if got, err := ParseRate(text); got != want || err != nil {
			t.Errorf("ParseRate(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
	for text, want := range map[string]string{"400Mbit/s": "not bits", "1Gbps": "not bits",
		"50MB/h": "such as 50MB/s", "/s": "such as 50MB/s"} {
		if got, err := ParseRate(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseRate(%q) = %d, %v; want %q", text, got, err, want)
		}
	}
}

func TestSize(t *testing.T) {
	for bytes, want := range map[int64]string{0: "0 B", 999: "999 B", 1000: "1 kB", 1500 * GB: "1.5 TB", 30 * MB: "30 MB",
		9_960_000: "10 MB", 999_499: "999 kB", 999_500: "1 MB", 1_960_000: "2 MB", 2000 * PB: "2000 PB"} {
		if got := Size(bytes); got != want {
			t.Errorf("Size(%d) = %q, want %q", bytes, got, want)
		}
	}
}
