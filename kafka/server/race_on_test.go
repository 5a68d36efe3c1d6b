//go:build race

package server_test

const slowdown = 10 // about the factor by which the race detector slows a test down
