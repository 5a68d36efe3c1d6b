package dev

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

func TestEditor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys, keyboard := io.Pipe()
		var screen bytes.Buffer
		interrupts := 0
		complete := func([]string, string) []string { return []string{"handover", "handback", "kill"} }
		e := newEditor(keys, &screen, complete, func() { interrupts++ })
		for _, c := range [][2]string{{"k\t2", "kill 2"}, {"\x1b[A", "kill 2"}, {"h\t\to\t", "handover "}, {"x\t\x03", "x"}} {
			fmt.Fprint(keyboard, c[0]+"\r")
			if line, err := e.readLine(t.Context(), "baton> "); line != c[1] || err != nil {
				t.Errorf("%q gives %q, %v", c[0], line, err)
			}
		}
		if interrupts != 1 || !strings.Contains(screen.String(), "handback, handover") {
			t.Errorf("%d interrupts, screen %q", interrupts, &screen)
		}

		// A question and the half of its answer are shown again below an event.
		fmt.Fprint(e, "Plan\nContinue? ")
		ended := make(chan error)
		go func() {
			_, err := e.readLine(t.Context(), "")
			ended <- err
		}()
		fmt.Fprint(keyboard, "ye")
		synctest.Wait()
		fmt.Fprintln(e, "an event")
		if !strings.HasSuffix(screen.String(), "an event\r\nContinue? ye") {
			t.Errorf("%q", &screen)
		}
		keyboard.Close()
		if err := <-ended; !errors.Is(err, io.EOF) {
			t.Error(err)
		}
	})
}

func TestElectionsAtThePromptAreSummedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen bytes.Buffer
		e := newElections(NewScreen(&screen, false))
		e.sumUp()
		for i := range int32(13) {
			n := api.Note{Kind: api.NoteElection, Partition: partition.ID{Topic: "t", Number: i}, Strategy: partition.Shrink}
			if n.From.Leader, n.To.Leader, n.To.ISR = 2, 1, (isr.Set{1}); i == 0 {
				n.Strategy = partition.OfflineElection
			}
			e.note(0, n)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if text := screen.String(); strings.Count(text, "\n") != 2 || !strings.Contains(text, "t-0: leader 1, ISR [1]") ||
			!strings.Contains(text, "t-1, t-2, t-3 and 9 more: ISR shrunk") {
			t.Error(text)
		}
	})
}
