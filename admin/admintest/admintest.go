// Package admintest has the base of fake nodes.
package admintest

import (
	"context"

	"baton/admin"
	"baton/analysis/verdict"
)

// Node is an idle Baton that knows no other one, in a cluster that everybody may read. It has the methods that a server calls whatever the
// request is. A fake embeds it, and adds the methods that its test needs. The others panic.
type Node struct{ admin.Node }

// AnswerWith implements admin.Node.
func (Node) AnswerWith(admin.Answerer) {}

// Active implements admin.Node.
func (Node) Active(bool) (*admin.Peer, error) { return nil, nil }

// IsOpen implements admin.Node.
func (Node) IsOpen() bool { return true }

// PublicKey implements admin.Node.
func (Node) PublicKey() string { return "" }

// IsBaton implements admin.Node.
func (Node) IsBaton(context.Context, string) bool { return false }

// Busy implements admin.Node.
func (Node) Busy() bool { return false }

// TakeTurn implements admin.Node.
func (Node) TakeTurn(context.Context) (end func(), err error) { return func() {}, nil }

// MeasureLoad implements admin.Node.
func (Node) MeasureLoad(context.Context) {}

// Publish implements admin.Node.
func (Node) Publish(*verdict.Report) {}
