// Package spelling finds the key, flag or name that a mistyped one may be meant as.
package spelling

// maxTypos is the largest edit distance at which a known key is suggested for an unknown one.
const maxTypos = 2

// Nearest returns the first of the most similar candidates, "" if none is within maxTypos edits. A short key may have fewer, because
// two edits make "port" of "host".
func Nearest(key string, candidates []string) string {
	best, bestDistance := "", min(maxTypos, len(key)/3)+1
	for _, candidate := range candidates {
		if d := distance(key, candidate, bestDistance-1); d < bestDistance {
			best, bestDistance = candidate, d
		}
	}
	return best
}

// distance is the Levenshtein distance of a and b, or limit+1 if it is more than limit. Lengths are compared first, so
// that a very long key costs nothing.
func distance(a, b string, limit int) int {
	if d := len(a) - len(b); d > limit || -d > limit {
		return limit + 1
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return min(row[len(b)], limit+1)
}
