package term

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/internal/sealed"
	"baton/internal/sleep"
	"baton/kafka/leaderends"
	"baton/node/internal/process"
)

var samplesFormat = sealed.Format{Kind: "baton-samples", Version: 1, Limit: 256 << 20}

// storeSamplesEvery is the shortest time between two writes. A power failure costs brokers up to half a minute of records, so a much older
// sample would prove nothing.
const storeSamplesEvery = 5 * time.Second

// storedSamples is the content of the file.
type storedSamples struct {
	Cluster string                   `json:"cluster"`
	Saved   time.Time                `json:"saved"`
	Topics  []leaderends.StoredTopic `json:"topics"`
}

// SampleFile keeps the sampled high watermarks in journal.dir, so that they survive a power failure.
type SampleFile struct {
	Env       process.Env
	Book      *leaderends.Book
	ClusterID func() string
}

// path is "" without a journal.
func (f SampleFile) path() string {
	if dir := f.Env.Config().JournalDir; dir != "" {
		return filepath.Join(dir, "samples")
	}
	return ""
}

// Load fills the book with the samples of the last process, unless they are of another cluster. Call it before the first session.
func (f SampleFile) Load() {
	if f.path() == "" {
		return
	}
	var stored storedSamples
	text, err := samplesFormat.Read(f.path())
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Env.Log.Warn("cannot read the stored high watermarks, continuing without them", zap.Error(err))
	} else if stored.Cluster != "" && stored.Cluster == f.ClusterID() {
		f.Book.Import(stored.Topics, stored.Saved)
	}
}

// Store writes the samples whenever they have changed, until ctx ends. No session waits for it, because a disk can hang.
func (f SampleFile) Store(ctx context.Context) {
	if f.path() == "" {
		return
	}
	partial, _ := filepath.Glob(f.path() + sealed.Partial + "*") // a power failure during a write leaves one
	for _, name := range partial {
		_ = os.Remove(name)
	}
	written, failing := f.Book.Export(), false
	for sleep.For(ctx, f.pause(written)) {
		topics := f.Book.Export()
		if slices.EqualFunc(topics, written, sameSamples) {
			continue
		}
		text, err := json.Marshal(storedSamples{f.ClusterID(), time.Now().UTC(), topics})
		if err == nil {
			err = samplesFormat.Write(f.path(), text)
		}
		if err == nil {
			written = topics
		} else if !failing {
			f.Env.Log.Warn("cannot store the high watermarks; check journal.dir", zap.Error(err))
		}
		failing = err != nil
	}
}

// pause is the time that the sampler needs for these partitions, so that a large cluster does not write the same samples many times.
func (f SampleFile) pause(topics []leaderends.StoredTopic) time.Duration {
	partitions := 0
	for _, t := range topics {
		partitions += len(t.Partitions)
	}
	return max(storeSamplesEvery, time.Duration(partitions)*time.Second/time.Duration(max(1, f.Env.Config().LeaderLogSamplePartitions)))
}

func sameSamples(a, b leaderends.StoredTopic) bool {
	return a.Name == b.Name && a.Created == b.Created && slices.Equal(a.Partitions, b.Partitions)
}
