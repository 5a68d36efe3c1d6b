package whatif

import (
	"cmp"
	"fmt"
	"strings"
)

// words has the other forms of a Reason's text, which is about several partitions.
type words struct {
	one                 string // for one partition
	briefOne, briefMany string // without the explanation
}

// counted returns a reason about partitions. Its text is the verb for one or for many of them, and then the rest.
func counted(one, many, rest string) Reason {
	one, many = one+" "+rest, many+" "+rest
	return Reason{Text: many, words: words{one, one, many}}
}

func are(rest string) Reason   { return counted("is", "are", rest) }
func would(rest string) Reason { return counted("would", "would", rest) }

// explained appends what Brief leaves out.
func (r Reason) explained(text string) Reason { return r.explainedFor(text, text) }

func (r Reason) explainedFor(one, many string) Reason {
	r.words.one += one
	r.Text += many
	return r
}

// oneOrMany chooses words by the number of brokers that stop.
func (v *Verdict) oneOrMany(one, many string) string {
	if len(v.ids) > 1 {
		return many
	}
	return one
}

func (v *Verdict) thisBroker() string { return v.oneOrMany("this broker", "these brokers") }

// Brief returns the reason with one example, and without its explanation and the number of partitions.
func (r Reason) Brief() string {
	switch {
	case len(r.Examples) == 0:
		return r.Text
	case r.Count == 1:
		return r.Examples[0] + " " + cmp.Or(r.words.briefOne, r.textForOne())
	}
	return r.Examples[0] + " and others " + cmp.Or(r.words.briefMany, r.Text)
}

// String returns the reason with the number of partitions and some names.
func (r Reason) String() string {
	if r.Count == 0 {
		return r.Text
	}
	names := strings.Join(r.Examples, ", ")
	if r.Count > len(r.Examples) {
		names += ", …"
	}
	if r.Count == 1 {
		return fmt.Sprintf("1 partition %s (%s)", r.textForOne(), names)
	}
	return fmt.Sprintf("%d partitions %s (%s)", r.Count, r.Text, names)
}

func (r Reason) textForOne() string {
	if r.words.one != "" {
		return r.words.one
	}
	return releasedSingular.Replace(" " + r.Text)[1:]
}

// releasedSingular keeps String as it was released for a Reason that a program has decoded from JSON, and that has only its Text.
var releasedSingular = strings.NewReplacer(" are ", " is ", " have no ", " has no ", " also have a replica", " also has a replica",
	"their znodes are", "its znodes are", "their only", "its only")
