package controller

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
)

func creation(names ...string) api.CreateTopics {
	call := api.CreateTopics{Timeout: 30_000}
	for _, name := range names {
		call.Topics = append(call.Topics, api.NewTopic{Name: name, Partitions: 1, Factor: 1})
	}
	return call
}

var dropUser = api.AlterScram{Deletions: []api.ScramDeletion{{User: "u", Mechanism: 1}}}

// code returns the error code of a reply's first item.
func (a *answer) code(t *testing.T) *kerr.Error {
	t.Helper()
	switch r := a.body.(type) {
	case api.CreateTopicsReply:
		return r.Topics[0].Err
	case api.CreatePartitionsReply:
		return r.Topics[0].Err
	case api.DeleteTopicsReply:
		return r.Topics[0].Err
	case api.AlterScramReply:
		return r.Users[0].Err
	case api.AlterReassignmentsReply:
		if r.Err != nil {
			return r.Err
		}
		return r.Items[0].Err
	}
	t.Fatalf("answered %+v", a)
	return nil
}

func TestNotControllerMeansThatNothingWasChanged(t *testing.T) {
	calls := []api.CallBody{
		creation("n"), dropUser,
		api.CreatePartitions{Timeout: 30_000, Topics: []api.CreatePartitionsTopic{{Name: "t", Count: 2}}},
		api.DeleteTopics{Timeout: 30_000, Topics: []api.TopicToDelete{{Name: "t"}}},
		api.AlterReassignments{Timeout: 30_000, Items: []api.Reassignment{{ID: partition.ID{Topic: "t"}, Replicas: []int32{2, 1}}}},
	}
	for name, c := range map[string]struct {
		commit error
		want   *kerr.Error
	}{
		"written at the last moment": {nil, nil},
		"in flight":                  {context.Canceled, kerr.RequestTimedOut},
		"fenced":                     {epoch.ErrFenced, kerr.NotController},
		"fenced after a lost reply":  {errors.Join(epoch.ErrFenced, api.ErrUnanswered), kerr.RequestTimedOut},
	} {
		for _, call := range calls {
			synctest.Test(t, func(t *testing.T) {
				r, cluster := newRig(t), claimed()
				cluster.Settings.DeleteTopics = true
				r.store.load = func(context.Context) (*api.Claimed, error) { return cluster, nil }
				r.store.commit = func(ctx context.Context, writes []api.Write, done func([]api.Result)) error {
					if <-ctx.Done(); c.commit == nil {
						results := applied(writes)
						results[0].Version = 1
						done(results)
					}
					return c.commit
				}
				r.start(t)
				a := r.call(t.Context(), call)
				synctest.Wait()
				stop(r)
				if synctest.Wait(); a.code(t) != c.want {
					t.Errorf("%s: %T got %v, want %v", name, call, a.code(t), c.want)
				}
			})
		}
	}
}

// After NOT_CONTROLLER for one topic, the Java client would create the other one again.
func TestAPartlyWrittenCallNeverGetsNotController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.store.commit = func(_ context.Context, writes []api.Write, done func([]api.Result)) error {
			done(applied(writes[:1]))
			return epoch.ErrFenced
		}
		r.start(t)
		a := r.call(t.Context(), creation("written", "fenced"))
		r.ended()
		if got := a.body.(api.CreateTopicsReply).Topics; got[0].Err != nil || got[1].Err != kerr.RequestTimedOut {
			t.Errorf("%+v", got)
		}
	})
}

func TestOpenCallsEndBeforeAPlannedEnd(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*rig)
		want error
	}{
		"the term ends":       {stop, api.ErrNotActive},
		"the handover fails":  {(*rig).ResumeCalls, nil},
		"no successor claims": {func(*rig) { time.Sleep(time.Minute) }, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.store.commit = func(ctx context.Context, writes []api.Write, done func([]api.Result)) error {
				select {
				case <-time.After(time.Second):
					done(applied(writes))
				case <-ctx.Done():
				}
				return ctx.Err()
			}
			r.start(t)
			open := r.call(t.Context(), dropUser)
			synctest.Wait()
			r.FinishCalls(t.Context(), time.Minute)
			if synctest.Wait(); open.code(t) != nil {
				t.Errorf("%s: the open call: %+v", name, open)
			}
			late := make(chan error, 1)
			go func() { _, err := r.Call(t.Context(), dropUser); late <- err }()
			if _, err := r.Call(t.Context(), ids(1, 10)); err != nil || !r.Finishing() {
				t.Errorf("%s: a broker is not served during the pause: %v", name, err)
			}
			if time.Sleep(2 * time.Second); len(late) > 0 {
				t.Fatalf("%s: a new call has not waited", name)
			}
			c.then(r)
			if time.Sleep(2 * time.Second); len(late) == 0 || !errors.Is(<-late, c.want) {
				t.Errorf("%s: the new call has not got %v", name, c.want)
			}
		})
	}
}
