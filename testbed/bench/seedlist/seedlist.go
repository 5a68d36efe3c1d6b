// Package seedlist reads the flag -seeds of the programs that play random incidents.
package seedlist

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Parse reads numbers and ranges such as 7,21-40.
func Parse(text string) (out []uint64, err error) {
	for _, some := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) {
		from, to, isRange := strings.Cut(some, "-")
		if !isRange {
			to = from
		}
		first, err := strconv.ParseUint(from, 10, 32)
		last, err2 := strconv.ParseUint(to, 10, 32)
		if err := errors.Join(err, err2); err != nil || last < first {
			return nil, fmt.Errorf("seeds %q: want numbers or ranges such as 7,21-40", text)
		}
		for seed := first; seed <= last; seed++ {
			out = append(out, seed)
		}
	}
	return out, nil
}
