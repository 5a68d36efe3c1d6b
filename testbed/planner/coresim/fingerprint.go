package coresim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"math"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/partition"
)

// Fingerprints are two hashes of a run. Neither covers the names of packages, types and fields, nor private fields, so both stay the same
// when code is renamed or moved.
type Fingerprints struct {
	// Actions covers writes, reads, control requests, measurements and replies: their ids, numbers, error codes and znode contents, but no messages.
	Actions uint64
	// Reports covers what operators are shown, with its texts: notes, decisions and their results, messages in replies, statistics and snapshots.
	Reports uint64
}

// printed has the kinds of runs. They take turns.
var printed = []func(*sim) *sim{
	func(s *sim) *sim { return s },
	func(s *sim) *sim { return s.with((*sim).withSuspicions) },
	func(s *sim) *sim { return s.withJobs() },
	func(s *sim) *sim { return s.with((*sim).withStalls) },
	func(s *sim) *sim { return s },
	func(s *sim) *sim { return s.with((*sim).withGaps, (*sim).withDrains) },
	func(s *sim) *sim { return s.withJobs().with((*sim).withMoves) },
	func(s *sim) *sim { return s.with((*sim).withRestore) },
	func(s *sim) *sim { return s.with((*sim).withUsers, (*sim).withDrains) },
	func(s *sim) *sim { return s.withJobs().with((*sim).withGaps) },
	func(s *sim) *sim { return s },
	func(s *sim) *sim { return s },
}

func runPrinted(seed uint64) Result {
	s := printed[seed%uint64(len(printed))](newSim(seed, Bugs{}, false))
	s.actions, s.reports = newFingerprint(), newFingerprint()
	r := s.run(nil)
	r.Fingerprints = Fingerprints{s.actions.hash.Sum64(), s.reports.hash.Sum64()}
	return r
}

// Fingerprint simulates the seeds from 1 to last and returns the hashes of everything that the planner has done and reported. The error
// names the seeds that have failed. The hashes cover them up to their failures.
func Fingerprint(last uint64) (Fingerprints, error) {
	results := make([]Result, last)
	var wg sync.WaitGroup
	var taken atomic.Uint64
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for seed := taken.Add(1); seed <= last; seed = taken.Add(1) {
				results[seed-1] = runPrinted(seed)
			}
		})
	}
	wg.Wait()
	actions, reports := newFingerprint(), newFingerprint()
	var failures []error
	for _, r := range results {
		if r.Fail != "" {
			failures = append(failures, fmt.Errorf("seed %d: %s", r.Seed, r.Fail))
		}
		actions.number(r.Fingerprints.Actions)
		reports.number(r.Fingerprints.Reports)
	}
	return Fingerprints{actions.hash.Sum64(), reports.hash.Sum64()}, errors.Join(failures...)
}

// fingerprint hashes plans.
type fingerprint struct{ hash hash.Hash64 }

func newFingerprint() *fingerprint { return &fingerprint{fnv.New64a()} }

func (f *fingerprint) number(n uint64) {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], n)
	_, _ = f.hash.Write(b[:]) // never fails
}

func (f *fingerprint) text(s string) {
	f.number(uint64(len(s)))
	_, _ = f.hash.Write([]byte(s)) // never fails
}

// The parts of a plan, so that a read is not mistaken for a write.
const (
	partWrite = 1 + iota
	partRead
	partChannel
	partRequest
	partMeasure
	partReply
	partFlags
	partLogDirs
)

func (f *fingerprint) plan(now api.Millis, baton int32, p api.Plan) {
	f.number(uint64(now))
	f.number(uint64(baton))
	for _, w := range p.Writes {
		f.number(partWrite)
		f.number(writeKind(w.Body))
		f.number(uint64(w.Class))
		f.value(reflect.ValueOf(w.Body), true)
		f.value(reflect.ValueOf(w.Loss), true)
	}
	for _, r := range p.Reads {
		f.number(partRead)
		f.value(reflect.ValueOf(r), true)
	}
	for _, c := range p.Channels {
		f.number(partChannel)
		f.value(reflect.ValueOf(c), true)
	}
	for _, r := range p.Requests {
		f.number(partRequest)
		f.request(r)
	}
	for _, m := range p.Measures {
		f.number(partMeasure)
		f.value(reflect.ValueOf(m.Asks), true)
		f.number(uint64(m.Within))
	}
	for _, q := range p.LogDirs {
		f.number(partLogDirs)
		f.value(reflect.ValueOf(q), true)
	}
	for _, r := range p.Replies {
		f.number(partReply)
		f.number(r.Token)
		f.value(reflect.ValueOf(r.Body), false)
	}
	f.number(partFlags)
	f.value(reflect.ValueOf([]bool{p.Resign != "", p.Reclaim, p.Again, p.RereadBrokers, p.ReadStarts}), false)
	f.number(uint64(p.Above))
}

// report hashes what a step has reported. After a tick it also hashes what the machine answers to questions, which takes too long for each step.
func (f *fingerprint) report(m *planner.Machine, ev api.Event, p api.Plan) {
	all := []any{p.Notes, p.Decisions, p.Learned, p.Replies, p.Resign, p.Undecided}
	if _, tick := ev.(api.Tick); tick && m.Active() {
		mem, names := m.Snapshot(), m.TopicNames()
		slices.Sort(names)
		mem.Topics, _ = m.SnapshotTopics(names, math.MaxInt)
		all = append(all, m.Stats(), m.Drained(), m.Job(), m.JobSteps(), m.SkippedSteps(), m.View().AwaitedStarts(), mem, mem.Image.Brokers())
		for _, b := range mem.Image.Brokers() {
			all = append(all, m.UnconfirmedLeaders(b.ID))
		}
	}
	if c, ok := ev.(api.Claimed); ok { // what a standby would show of the same znodes, and what `whatif` would begin with
		mem, bad := planner.Watched(&c)
		f.value(reflect.ValueOf([]any{mem, bad}), true)
		_, first := planner.Resume(mem)
		all = append(all, first.Decisions)
	}
	f.value(reflect.ValueOf(all), true)
}

// request hashes a control request without the fields that its kind does not have.
func (f *fingerprint) request(r api.Request) {
	f.number(uint64(r.Kind))
	for _, n := range []uint64{uint64(r.Broker), uint64(r.BrokerEpoch), r.Conn, uint64(r.ControllerID), uint64(r.ControllerEpoch)} {
		f.number(n)
	}
	for _, t := range r.Topics {
		f.text(t.Name)
		f.value(reflect.ValueOf(t.ID), true)
		for _, p := range t.Partitions {
			row := *p
			row.IsNew = row.IsNew && r.Kind == api.LeaderAndISR
			if r.Kind != api.UpdateMetadata {
				row.Offline = nil
			}
			f.value(reflect.ValueOf(row), true)
		}
	}
	f.value(reflect.ValueOf(r.Delete), true)
	f.value(reflect.ValueOf(r.Live), true)
}

// writeKind numbers the kinds of writes. The numbers never change: a new kind gets the next one.
func writeKind(body api.WriteBody) uint64 {
	switch body.(type) {
	case api.SetState:
		return 1
	case api.CreateState:
		return 2
	case api.RestoreState:
		return 3
	case api.SaveRemovedTopic:
		return 4
	case api.SetTopic:
		return 5
	case api.CreateTopic:
		return 6
	case api.NextProducerIDs:
		return 7
	case api.DeleteNotifications:
		return 8
	case api.SetLegacyReassignments:
		return 9
	case api.ConfirmMarker:
		return 10
	case api.MarkTopic:
		return 11
	case api.DropMarker:
		return 12
	case api.DeleteTopic:
		return 13
	case api.AlterUser:
		return 14
	case api.EnableFeatures:
		return 15
	case api.SaveDrained:
		return 16
	case api.SaveBrokerHistory:
		return 17
	case api.SaveForgotten:
		return 18
	case api.SaveJob:
		return 19
	case api.SetThrottle:
		return 20
	case api.SaveDemoted:
		return 21
	case api.SaveRegistrations:
		return 22
	}
	panic(fmt.Sprintf("no number for writes of type %T", body))
}

// value hashes a value without the names of types and fields. Fields that are not exported are left out, and so are those that are zero, so that a
// new field changes nothing while it is not used. Without texts, strings are left out too.
func (f *fingerprint) value(v reflect.Value, texts bool) {
	if !v.IsValid() {
		f.number(0)
		return
	}
	switch x := v.Interface().(type) {
	case *kerr.Error:
		if x != nil {
			f.number(uint64(x.Code))
		}
		return
	case partition.ID:
		f.text(x.Topic)
		f.number(uint64(x.Number))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			f.number(1)
		} else {
			f.number(0)
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		f.number(uint64(v.Int()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		f.number(v.Uint())
	case reflect.String:
		if texts {
			f.text(v.String())
		}
	case reflect.Slice, reflect.Array:
		f.number(uint64(v.Len()))
		for i := range v.Len() {
			f.value(v.Index(i), texts)
		}
	case reflect.Map:
		f.entries(v, texts)
	case reflect.Pointer, reflect.Interface:
		f.value(v.Elem(), texts)
	case reflect.Struct:
		var place uint64 // among the exported fields, so that private ones may come and go
		for i := range v.NumField() {
			field := v.Field(i)
			if !field.CanInterface() {
				continue
			}
			if place++; !field.IsZero() {
				f.number(place)
				f.value(field, texts)
			}
		}
		f.number(0)
	default:
		panic(fmt.Sprintf("no fingerprint of %v", v.Type()))
	}
}

// entries hashes a map in an order that does not depend on chance.
func (f *fingerprint) entries(v reflect.Value, texts bool) {
	sums := make([]uint64, 0, v.Len())
	for it := v.MapRange(); it.Next(); {
		one := newFingerprint()
		one.value(it.Key(), texts)
		one.value(it.Value(), texts)
		sums = append(sums, one.hash.Sum64())
	}
	slices.Sort(sums)
	f.value(reflect.ValueOf(sums), texts)
}
