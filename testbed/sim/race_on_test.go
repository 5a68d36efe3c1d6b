//go:build race

package sim

const slower = 10 // approximate slowdown by the race detector
