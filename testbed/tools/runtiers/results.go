package main

// This file keeps what the steps have found, so that a run can be resumed.

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"baton/testbed/kit/tier"
)

// outcome is how a test has ended.
type outcome string

const (
	passed outcome = "passed"
	failed outcome = "failed"
	left   outcome = "left"   // it needs a later tier
	unable outcome = "unable" // the machine or the release of Kafka cannot run it
)

// result is what one step has found so far.
type result struct {
	Passed   bool
	Took     time.Duration
	Packages map[string]*packageResult // by directory
}

type packageResult struct {
	Passed    bool
	Processor time.Duration
	Tests     map[string]outcome // without subtests
	Took      map[string]time.Duration
	Seeds     map[string][]tier.SeedResult
}

func (r *result) of(dir string) *packageResult {
	if r.Packages == nil {
		r.Packages = map[string]*packageResult{}
	}
	if r.Packages[dir] == nil {
		r.Packages[dir] = &packageResult{Tests: map[string]outcome{}}
	}
	if r.Packages[dir].Took == nil {
		r.Packages[dir].Took = map[string]time.Duration{}
	}
	if r.Packages[dir].Seeds == nil {
		r.Packages[dir].Seeds = map[string][]tier.SeedResult{}
	}
	return r.Packages[dir]
}

// outcomeOf returns nothing for a test that has not ended.
func (r *result) outcomeOf(dir, name string) outcome {
	if p := r.Packages[dir]; p != nil {
		return p.Tests[name]
	}
	return ""
}

// staysFailed reports whether a test with new seeds has failed. A second run could pass by luck, because it may have another timing.
func (r *result) staysFailed(dir string, t test) bool {
	return t.hasAny(isFamily|newSeeds) && r.outcomeOf(dir, t.name) == failed
}

func (r *result) count(o outcome) (n int) {
	for _, p := range r.Packages {
		for _, has := range p.Tests {
			if has == o {
				n++
			}
		}
	}
	return n
}

// results are those of one run.
type results struct {
	Inputs string // a hash of the source and the options, for which alone the results hold
	Seed   uint64
	Steps  map[string]*result
}

// reopenSkipped lets a resumed run try the skipped tests again, because the machine may have got what they need.
func (r *results) reopenSkipped() {
	for _, step := range r.Steps {
		for _, p := range step.Packages {
			if slices.Contains(slices.Collect(maps.Values(p.Tests)), unable) {
				step.Passed, p.Passed = false, false
			}
		}
	}
}

// loadResults returns the results of an unfinished run with the same inputs, or nil if there is none.
func loadResults(file, inputs string) (*results, error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var r results
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot resume from %s; delete it to start again: %w", file, err)
	}
	if r.Inputs != inputs || r.Steps == nil {
		return nil, nil
	}
	return &r, nil
}

func (r *results) save(file string) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", data, 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// hashInputs hashes the files of the checkout that git does not ignore, and some texts.
func hashInputs(ctx context.Context, root string, texts ...string) (string, error) {
	names, err := exec.CommandContext(ctx, "git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		return "", fmt.Errorf("cannot list the files of the checkout with git: %w", err)
	}
	hash := sha256.New()
	fmt.Fprintf(hash, "%q\n", texts)
	for name := range strings.SplitSeq(string(names), "\x00") {
		if data, err := os.ReadFile(filepath.Join(root, name)); err == nil { // git also lists deleted files
			fmt.Fprintf(hash, "%q %x\n", name, sha256.Sum256(data))
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), nil
}
