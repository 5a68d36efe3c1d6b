package kernel

import (
	"baton/controller/api"
	"baton/partition"
)

// Write queues a write. then is called with its result.
func (ctx *Context) Write(body api.WriteBody, then func(api.Result)) uint64 {
	w := ctx.NewWrite(body, PendingWrite{Then: then})
	ctx.Plan.Writes = append(ctx.Plan.Writes, w)
	return w.Seq
}

// NewWrite numbers a write and awaits its result. The caller adds it to the plan.
func (ctx *Context) NewWrite(body api.WriteBody, pending PendingWrite) api.Write {
	ctx.Seq++
	ctx.Writes.add(ctx.Seq, pending)
	w := api.Write{Seq: ctx.Seq, Body: body}
	if api.CreatesOrDeletesTopic(body) {
		w.Class = api.Topics
	}
	return w
}

// WriteFailed reports a write that was not applied. topic is empty if it concerns none.
func (ctx *Context) WriteFailed(topic, what string, r api.Result) {
	n := api.Note{Kind: api.NoteWriteFailed, Broker: -1, Text: what + ": " + r.Reason}
	if topic != "" {
		n.Partition = partition.ID{Topic: topic, Number: -1}
	}
	ctx.Note(n)
}
