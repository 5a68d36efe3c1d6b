package main

import (
	"fmt"
	"maps"
	"path"
	"strings"

	"baton/testbed/e2e/kafka"
	"baton/testbed/e2e/sequence"
)

// differences lists in which ways the same work had other results.
func differences(version string, steps []step, underKafka, underBaton week) (out []string) {
	if !kafka.AtLeast(version, 2, 8) {
		underKafka, underBaton = withoutAge(underKafka), withoutAge(underBaton)
	}
	var ops []sequence.Op
	for _, s := range steps {
		ops = append(ops, s.ops...)
	}
	for i, o := range ops {
		if !sequence.SameAnswer(underKafka.Answers[i], underBaton.Answers[i]) {
			out = append(out, fmt.Sprintf("%v:\n  Kafka %s\n  Baton %s", o, underKafka.Answers[i], underBaton.Answers[i]))
		}
	}
	return append(out, sequence.CompareStates(underKafka.End, underBaton.End)...)
}

// withoutAge removes the ways in which the controllers of Kafka before 2.8 differ from later ones. Baton behaves like the later ones on any
// release: it creates /config/ips, writes version 3 into the znodes of topics, and ends error messages with a full stop.
func withoutAge(w week) week {
	out := week{End: w.End}
	out.End.Znodes = maps.Clone(w.End.Znodes)
	delete(out.End.Znodes, "/config/ips")
	for name, z := range out.End.Znodes {
		if path.Dir(name) == "/brokers/topics" {
			z.Data = strings.Replace(z.Data, `"version":2`, `"version":3`, 1)
			out.End.Znodes[name] = z
		}
	}
	for _, a := range w.Answers {
		out.Answers = append(out.Answers, strings.ReplaceAll(a, `.",`, `",`))
	}
	return out
}
