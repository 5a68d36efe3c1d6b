package sim

import (
	"errors"
	"slices"
	"strings"
	"time"

	"baton/internal/phrase"
	"baton/testbed/judge"
)

// Each message of a judge has a class. A run ends at the first one of class A or B, and goes on after one of class C.

func (w *world) violate(class judge.Class, format string, args ...any) {
	w.keep(class.Sprintf(format, args...))
}

// keep takes a message that has its class already, or "" if a judge has no objection.
func (w *world) keep(message string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if message != "" && !slices.Contains(w.violations, w.phase+message) {
		w.violations = judge.Keep(w.violations, w.phase+message)
	}
}

// nameFailures has the text of each failure begin with some words, which tell it from a similar one in another family.
func (w *world) nameFailures(words string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.phase = words + ": "
}

// failures returns the broken rules, and the error that has ended a scenario, if there is one.
func (w *world) failures(end error) []string {
	all := w.history.Violations()
	w.mu.Lock()
	defer w.mu.Unlock()
	all = append(phrase.Each(all, func(v string) string { return w.phase + v }), w.violations...)
	if end != nil && !slices.Contains(all, end.Error()) {
		all = append(all, w.phase+strings.TrimPrefix(end.Error(), w.phase))
	}
	return all
}

func isOpenFault(message string) bool { return judge.OpenFaultOf(message) != nil }

// broken returns the first broken rule that ends a run.
func (w *world) broken() error {
	all := w.failures(nil)
	if i := slices.IndexFunc(all, judge.EndsRun); i >= 0 {
		return errors.New(all[i])
	}
	return nil
}

// noteLate gives a failure class C, because it may still end by itself. A run keeps the first one.
func (w *world) noteLate(failure error) {
	w.mu.Lock()
	first := !w.isLate
	w.isLate = true
	w.mu.Unlock()
	if first {
		w.violate(judge.C, "%s", judge.WithoutClass(failure.Error()))
	}
}

// overdue judges a failure that has lasted for some time. Beyond its limit it is only late, and the caller goes on waiting, because only
// time tells a longer wait from an endless one. overdue returns the failure once it has outlasted each wait of Baton.
func (w *world) overdue(lasted, limit time.Duration, failure error) error {
	if lasted > limit+w.limits().Long+outlastsWaits {
		return failure
	}
	if lasted > limit {
		w.noteLate(failure)
	}
	return nil
}

// outlastsWaits is how long after the long wait a partition without a leader has exceeded the bound of class B.
const outlastsWaits = 3 * time.Minute

// gravestFirst joins errors. The first line decides the class of a message.
func gravestFirst(errs ...error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	slices.SortStableFunc(errs, func(a, b error) int {
		return strings.Compare(string(judge.ClassOf(a.Error())), string(judge.ClassOf(b.Error())))
	})
	return errors.Join(errs...)
}
