package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestOddNamesDoNotReachTheTerminal(t *testing.T) {
	for _, color := range []bool{false, true} {
		var out bytes.Buffer
		term := &terminal{out: &out, errs: &out, color: color, format: "table"}
		term.print(nil, func(w io.Writer) {
			columns(w, func(line func(...any)) { line("a\x1b[31m\t\n", []string{"b\r"}) })
			fmt.Fprintln(w, term.paint(red, "NO"), "c\x1b[2J\r")
		})
		term.stderrf("%v", errors.New("d\x1b]0;\a"))
		if want := "a�[31m��  [b�]\n" + term.paint(red, "NO") + " c�[2J�\nd�]0;�\n"; out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}
