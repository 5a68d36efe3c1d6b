package problems

import (
	"baton/snapshot"
	"baton/whatif"
)

// WhatIf simulates the failure of brokers.
//
// Deprecated: Use whatif.Fail.
func WhatIf(d *snapshot.Document, failed []int32, opts whatif.Options) (*whatif.Result, error) {
	return whatif.Fail(d, failed, opts)
}

// CanStop checks whether brokers can be stopped at the same time.
//
// Deprecated: Use whatif.CanStopTogether.
func CanStop(d *snapshot.Document, ids []int32, accept whatif.Accept) (*whatif.Verdict, error) {
	return whatif.CanStopTogether(d, ids, accept)
}
