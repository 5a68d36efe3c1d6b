package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// compare returns a complaint for each simulated answer that is neither the recorded one nor a listed one, and for each listed answer
// that no longer occurs.
func compare(recorded, simulated []line, listed []difference) (complaints []string) {
	if !slices.EqualFunc(recorded, simulated, func(a, b line) bool { return a.key() == b.key() }) {
		return []string{"the scripts have other steps than the recording: run make record-brokers"}
	}
	allowed, unused := map[string]string{}, map[string]string{}
	for _, d := range listed {
		for key, answer := range d.answers {
			allowed[key], unused[key] = answer, d.reason
		}
	}
	for i, l := range recorded {
		got := simulated[i].answer
		switch {
		case got == l.answer:
		case got == allowed[l.key()]:
			delete(unused, l.key())
		default:
			complaints = append(complaints, fmt.Sprintf("%s\n    Kafka: %s\nsimbroker: %s", l.key(), l.answer, got))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(unused)) {
		complaints = append(complaints, key+"\nis listed as a difference that simbroker does not show: "+unused[key])
	}
	return complaints
}

func TestCompare(t *testing.T) {
	answer := func(text string) []line { return []line{{"script", "step", text}} }
	listed := []difference{{"reason", map[string]string{"script: step": "kinder"}}}
	for _, c := range []struct {
		name      string
		simulated []line
		listed    []difference
		want      string
	}{
		{"an equal answer", answer("real"), nil, ""},
		{"another answer", answer("kinder"), nil, "simbroker: kinder"},
		{"a listed answer", answer("kinder"), listed, ""},
		{"another answer than the listed one", answer("harder"), listed, "simbroker: harder"},
		{"a difference that has ended", answer("real"), listed, "is listed"},
		{"a step that was not recorded", append(answer("real"), answer("real")...), nil, "make record-brokers"},
	} {
		got := strings.Join(compare(answer("real"), c.simulated, c.listed), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: complaints %q, want %q", c.name, got, c.want)
		}
	}
}
