package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// These begin the header lines of a patch that have figures.
const (
	// seedsPrefix: the lowest seed of a simulation that finds the bug, or "none" within the limits.
	seedsPrefix = "# Seeds: "
	// replayPrefix: a seed beyond the limits that finds the bug, such as the one that found the original fault.
	replayPrefix = "# Replay: "
)

// figure is a seed with which a test of a simulation finds a bug. If no seed does, it has only the simulation.
type figure struct {
	simulation, test string
	seed             uint64
}

func (f figure) isFound() bool { return f.test != "" }

// cell returns the figure without its simulation.
func (f figure) cell() string {
	if !f.isFound() {
		return "none"
	}
	return fmt.Sprint(f.test, " ", f.seed)
}

func (f figure) String() string { return f.simulation + " " + f.cell() }

func parseFigure(text string) (figure, error) {
	words := strings.Fields(text)
	for _, s := range allSimulations() {
		switch {
		case len(words) < 2 || words[0] != s.name:
		case len(words) == 2 && words[1] == "none":
			return figure{simulation: s.name}, nil
		case len(words) == 3 && slices.ContainsFunc(s.families, func(f family) bool { return f.test == words[1] }):
			if seed, err := strconv.ParseUint(words[2], 10, 64); err == nil && seed > 0 {
				return figure{s.name, words[1], seed}, nil
			}
		}
	}
	return figure{}, fmt.Errorf(`invalid figure %q: want "SIMULATION TEST SEED" or "SIMULATION none"`, text)
}

// figuresOf returns the figures of one simulation.
func figuresOf(all []figure, s *simulation) []figure {
	return slices.DeleteFunc(slices.Clone(all), func(f figure) bool { return f.simulation != s.name })
}

// storeFigures replaces the header lines of a patch that have a prefix and belong to one simulation.
func (p patch) storeFigures(prefix string, s *simulation, figures ...figure) error {
	var lines []string
	for _, f := range figures {
		lines = append(lines, prefix+f.String())
	}
	return p.storeHeader(prefix+s.name+" ", lines...)
}
