package check

import "baton/internal/phrase"

// countHave begins a sentence with "1 topic has" or "2 topics have".
func countHave(n int, noun string) string {
	if n == 1 {
		return phrase.Count(n, noun) + " has"
	}
	return phrase.Count(n, noun) + " have"
}

// countAre begins a sentence with "1 topic is" or "2 topics are".
func countAre(n int, noun string) string {
	if n == 1 {
		return phrase.Count(n, noun) + " is"
	}
	return phrase.Count(n, noun) + " are"
}
