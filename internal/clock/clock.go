// Package clock has the unit of time of the planner and the rules that it follows. None of them reads a clock: they are told the time.
package clock

// Millis is a point in time or a duration in milliseconds. Points in time come from the monotonic clock of the caller.
type Millis int64
