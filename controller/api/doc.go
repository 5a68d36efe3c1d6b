// Package api has the planner's messages, and decides nothing. Events go in, a Plan comes out, and Stats and notes tell operators what the
// planner knows. It imports no part of the planner, so the packages that only exchange messages with it need not either.
//
// Begin with events.go and plan.go. Each other file has the events, calls, replies and writes of one subject.
package api
