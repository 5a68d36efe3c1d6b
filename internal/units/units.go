// Package units reads sizes and rates as people type them, and writes them for readers. A kB has 1,000 bytes, and a KiB has 1,024.
package units

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// Sizes in bytes.
const (
	KB int64 = 1000
	MB       = 1000 * KB
	GB       = 1000 * MB
	TB       = 1000 * GB
	PB       = 1000 * TB
)

var (
	// amount is a number with an optional unit, in lower case. A comma is not accepted, because 1,500 has two meanings.
	amount    = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)\s*(?:([kmgtp])(i?))?(?:b|bytes?)?$`)
	perSecond = regexp.MustCompile(`\s*/\s*(s|sec|second)$`)
	inBits    = regexp.MustCompile(`(bits?|bps)$`)
)

// ParseSize returns the bytes of a size such as 1.5TB, 500 GiB, 20g or 1048576. The case of the letters does not matter. An error says what
// was expected, and leaves it to the caller to name the text.
func ParseSize(text string) (int64, error) {
	return parse(strings.ToLower(strings.TrimSpace(text)), "expected a size such as 500GB, 1.5TB or 500GiB")
}

// ParseRate returns the bytes a second of a rate such as 50MB/s or 50 mb/s. It is a size, and "/s" may be left out.
func ParseRate(text string) (int64, error) {
	size := perSecond.ReplaceAllString(strings.ToLower(strings.TrimSpace(text)), "")
	if inBits.MatchString(size) {
		return 0, errors.New("expected bytes a second, such as 50MB/s, and not bits: 400 Mbit/s are 50MB/s")
	}
	return parse(size, "expected a rate such as 50MB/s or 1GiB/s")
}

func parse(text, expected string) (int64, error) {
	m := amount.FindStringSubmatch(text)
	if m == nil {
		return 0, errors.New(expected)
	}
	n, ok := new(big.Rat).SetString(m[1])
	if !ok {
		return 0, errors.New(expected)
	}
	if prefix, binary := m[2], m[3] != ""; prefix != "" {
		base := big.NewRat(1000, 1)
		if binary {
			base = big.NewRat(1024, 1)
		}
		for range strings.Index("kmgtp", prefix) + 1 {
			n.Mul(n, base)
		}
	}
	switch {
	case n.Cmp(big.NewRat(1000*PB, 1)) > 0:
		return 0, errors.New("expected at most 1000PB")
	case n.Sign() > 0 && n.Cmp(big.NewRat(1, 1)) < 0:
		return 0, errors.New(expected)
	}
	return new(big.Int).Quo(n.Num(), n.Denom()).Int64(), nil
}

// Size returns a size with two or three digits: 512 B, 1.5 TB, 30 MB.
func Size(bytes int64) string {
	unit, names := int64(1), []string{"B", "kB", "MB", "GB", "TB", "PB"}
	for len(names) > 1 && bytes >= 1000*unit-unit/2 {
		unit, names = unit*1000, names[1:]
	}
	return In(bytes, unit) + " " + names[0]
}

// Rate returns bytes a second like Size: 30 MB/s.
func Rate(bytes int64) string { return Size(bytes) + "/s" }

// In returns bytes as a number of units, with one decimal below 10: In(1_500_000, MB) is 1.5.
func In(bytes, unit int64) string {
	if bytes/unit < 10 && unit >= 10 {
		if tenths := (bytes + unit/20) / (unit / 10); tenths%10 != 0 {
			return strconv.FormatInt(tenths/10, 10) + "." + strconv.FormatInt(tenths%10, 10)
		}
	}
	return strconv.FormatInt((bytes+unit/2)/unit, 10)
}
