package job

import (
	"errors"
	"reflect"
	"strings"
	"testing"
)

func TestChanges(t *testing.T) {
	by := Change{Who: "ann"}
	changes := map[string]func(*Head) error{
		"pause":    func(h *Head) error { return h.Pause(by) },
		"resume":   func(h *Head) error { return h.Resume(by, 7) },
		"cancel":   func(h *Head) error { h.Cancel(by); return nil },
		"handback": func(h *Head) error { h.HandBack(by); return nil },
	}
	handedBack := Head{State: Paused, TakeBack: true}
	for _, c := range []struct {
		from   Head
		change string
		want   Head
		err    error
	}{
		{Head{State: Running}, "pause", Head{State: Paused, Changed: &by}, nil},
		{handedBack, "pause", handedBack, nil},
		{Head{State: Cancelling}, "pause", Head{State: Cancelling}, ErrCancelling},
		{Head{State: Ended}, "pause", Head{State: Ended}, ErrEnded},
		{Head{State: Running}, "resume", Head{State: Running, Rate: 7, Changed: &by}, nil},
		{handedBack, "resume", Head{State: Running, Rate: 7, Changed: &by}, nil},
		{Head{State: Cancelling}, "resume", Head{State: Cancelling}, ErrCancelling},
		{Head{State: Ended}, "resume", Head{State: Ended}, ErrEnded},
		{handedBack, "cancel", Head{State: Cancelling, Changed: &by}, nil},
		{Head{State: Ended, Leaving: []int32{3}}, "cancel", Head{State: Ended}, nil},
		{Head{State: Paused}, "handback", Head{State: Paused, TakeBack: true, Changed: &by}, nil},
		{Head{State: Cancelling}, "handback", Head{State: Cancelling, TakeBack: true}, nil},
		{Head{State: Ended}, "handback", Head{State: Ended}, nil},
	} {
		h := c.from
		for range 2 { // as after a lost reply
			if err := changes[c.change](&h); !errors.Is(err, c.err) || !reflect.DeepEqual(h, c.want) {
				t.Errorf("%s of %+v: %+v, %v", c.change, c.from, h, err)
			}
		}
	}
}

func TestPauseSaysWhatBecomesOfTheCopies(t *testing.T) {
	h := Head{State: Running, Rate: 7_000_000}
	want := func(err error, text string) {
		t.Helper()
		if got := h.PausedCopies(); err != nil || h.State != Paused || !strings.Contains(got, text) {
			t.Errorf("%+v, %v: got %q, want %q", h, err, got, text)
		}
	}
	want(h.PauseAfterCopies(Change{}), "end at up to 7 MB/s")
	want(h.Pause(Change{}), "lowest rate")
	want(h.PauseAfterCopies(Change{}), "end at up to 7 MB/s")
	h.HandBack(Change{})
	want(h.PauseAfterCopies(Change{}), "lowest rate")
	h = Head{State: Running, KeepThrottles: true}
	want(h.Pause(Change{}), "keep the rate of the operator's throttles")
}
