package client

import (
	"errors"
	"reflect"
	"testing"

	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

func TestMultiResults(t *testing.T) {
	failed := func(code jute.Code) jute.MultiResult { return jute.MultiResult{Op: jute.OpError, Err: code} }
	stat := jute.Stat{Czxid: 1, Mzxid: 2, Ctime: 3, Mtime: 4, Version: 5, Cversion: 6, Aversion: 7, EphemeralOwner: 8, DataLength: 9,
		NumChildren: 10, Pzxid: 11}
	for _, c := range []struct {
		answer []jute.MultiResult
		want   []Result
		err    error
	}{
		{answer: []jute.MultiResult{{Op: jute.OpCheck}, {Op: jute.OpSetData, Response: &stat},
			{Op: jute.OpCreate, Response: &jute.PathResponse{Path: "/a"}}, {Op: jute.OpDelete}},
			want: []Result{{}, {Version: 5, stat: &stat}, {}, {}}},
		{answer: []jute.MultiResult{failed(0), failed(jute.BadVersion), failed(jute.RuntimeInconsistency)},
			want: []Result{{}, {Err: zk.ErrBadVersion}, {Err: errors.New("unknown error: -2")}}, err: zk.ErrBadVersion},
	} {
		text := (&jute.MultiResponse{Results: c.answer}).Append(nil)
		if got, err := multiResults(text, 1); !errors.Is(err, c.err) || !reflect.DeepEqual(got, c.want) {
			t.Errorf("got %+v, %v, want %+v, %v", got, err, c.want, c.err)
		}
		for n := range text {
			// It may have been applied, so it has to be read back.
			if got, err := multiResults(text[:n], 1); got != nil || Classify(err) != Unknown {
				t.Fatalf("%d bytes of %d: %v, %v", n, len(text), got, err)
			}
		}
	}
}
