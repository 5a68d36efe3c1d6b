package principal

import (
	"fmt"
	"regexp/syntax"
)

// maxSteps limits the patterns of one setting. A step needs about 200 bytes, and a{999} has a thousand in six characters.
const maxSteps = 200_000

// budget counts the steps of the patterns that were compiled so far.
type budget struct{ steps int }

// add counts a pattern in Go's syntax. It fails if that is invalid, or exceeds the budget.
func (b *budget) add(expression string) error {
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return fmt.Errorf("invalid pattern: %w", err)
	}
	const perPattern = 10 // an empty one needs memory, too
	if b.steps += perPattern + steps(tree); b.steps > maxSteps {
		return fmt.Errorf("expected patterns with at most %d characters together, where a{9} counts as nine", maxSteps)
	}
	return nil
}

// steps estimates the length of a compiled pattern. The parser has limited nested repetitions to a thousand.
func steps(r *syntax.Regexp) int {
	n := 1 + len(r.Rune)
	if r.Op == syntax.OpCharClass {
		const runesPerStep = 16
		n = 1 + len(r.Rune)/runesPerStep
	}
	for _, sub := range r.Sub {
		n += steps(sub)
	}
	if r.Op == syntax.OpRepeat {
		n *= max(r.Min, r.Max, 1)
	}
	return n
}
