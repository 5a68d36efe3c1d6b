package main

import (
	"strings"
	"testing"

	"baton/admin"
)

func TestLossWithoutACandidateIsUnknown(t *testing.T) {
	var out strings.Builder
	lossTable(&out, []admin.Measurement{{Topic: "t", Leader: -1}})
	got := strings.Join(strings.Fields(out.String()), " ")
	if !strings.Contains(got, "t-0 0 of 1 none unknown unknown") || !strings.Contains(got, "Lost records: unknown") {
		t.Error(got)
	}
}

func TestNoLossIsNotPromised(t *testing.T) {
	got := lossSum{partitions: 1}.String()
	if !strings.Contains(got, "none that Baton has seen") || !strings.Contains(got, "possible loss") {
		t.Error(got)
	}
}
