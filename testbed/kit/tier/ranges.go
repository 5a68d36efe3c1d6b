package tier

// This file has the range of seeds of a release, and the line with which each family of seeds tells the runner what it has found.

import (
	"encoding/json"
	"strings"
)

// World is a simulation. Its families share its seeds of a release.
type World string

// The obeying operator of cmd/controller counts as a family of Sim.
const (
	Coresim World = "coresim"
	Sim     World = "sim"
)

// Worlds returns all simulations.
func Worlds() []World { return []World{Coresim, Sim} }

// ReleaseSeeds returns how many seeds all families of a world have together in a release.
func (w World) ReleaseSeeds() int { return map[World]int{Coresim: 100_000, Sim: 4_000}[w] }

// SeedResult is what a family has found.
type SeedResult struct {
	World    World
	Seeds    int
	Failures []SeedFailure
}

// SeedFailure is the seeds of a family that fail with the same message.
type SeedFailure struct {
	Class   string // A, B or C
	Message string // without numbers and names
	Seeds   []uint64
}

const seedResultLine = "result of the family: "

// Line returns the result as one line for the output of a test.
func (r SeedResult) Line() string {
	text, _ := json.Marshal(r) // it has only texts and numbers
	return seedResultLine + string(text)
}

// SeedResultsIn returns the results in the output of a test.
func SeedResultsIn(output string) (results []SeedResult) {
	for line := range strings.Lines(output) {
		var r SeedResult
		if _, text, ok := strings.Cut(line, seedResultLine); ok && json.Unmarshal([]byte(text), &r) == nil {
			results = append(results, r)
		}
	}
	return results
}
