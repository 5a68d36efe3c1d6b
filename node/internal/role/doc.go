// Package role runs the campaign for the controller role: one ZooKeeper session after another, and in each the claims, handovers and
// releases.
//
// One goroutine, Campaign.Run, owns the role. It checks the role view whenever that or a fact has changed, and twice a second. The pure
// function next (next.go) decides on one step. A step that failed is repeated at the next check. A successful claim starts a term, which
// ends by itself or by the campaign, and never outlives its session. All other goroutines read a copy (state.go), or send the campaign a
// request (requests.go).
//
// The package guarantees:
//
//   - There is one term at a time. The next one starts after the last one has written its last frame.
//   - A session without a term never keeps /controller: the node claims again, or deletes the znode if it must not claim.
//   - After a term that failed, the next claim is delayed. The delay doubles with each failure.
//   - A stop hands over to another Baton if there is one. It ends within seconds, even while ZooKeeper is offline.
//
// A Baton can own /controller without a term: in a planned takeover, it raises the epoch only when the broker has resigned
// (resignation.go).
//
// Debugging: if no Baton claims, or the wrong one, read next.go. pauses.go has all delays, and admin/check/barriers.go what brokers forbid.
package role
