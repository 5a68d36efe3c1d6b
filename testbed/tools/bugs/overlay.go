package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// plant makes the files that a patch changes the overlay of a tree.
func (w *tree) plant(ctx context.Context, p patch) error {
	texts, err := w.patched(ctx, p)
	if err != nil {
		return err
	}
	return w.setOverlay(texts)
}

// plantAll puts all bugs into the overlay of a tree. bugVariable turns one of them on.
func (w *tree) plantAll(ctx context.Context, patches []patch) error {
	variants := map[string][]variant{}
	for _, p := range patches {
		texts, err := w.patched(ctx, p)
		if err != nil {
			return fmt.Errorf("%s does not apply: %w", p.name, err)
		}
		for file, text := range texts {
			variants[file] = append(variants[file], variant{p.name, text})
		}
	}
	merged := map[string]string{}
	for i, file := range slices.Sorted(maps.Keys(variants)) {
		original, err := os.ReadFile(filepath.Join(w.root, file))
		if err != nil {
			return err
		}
		if merged[file], err = merge(string(original), fmt.Sprint("plantedBug", i), variants[file]); err != nil {
			return fmt.Errorf("cannot merge the bugs of %s: %w", file, err)
		}
	}
	return w.setOverlay(merged)
}

// patched applies a patch to copies of the files that it changes, and returns their texts.
func (w *tree) patched(ctx context.Context, p patch) (map[string]string, error) {
	dir := filepath.Join(w.temp, "patched")
	for _, file := range p.targets {
		text, err := os.ReadFile(filepath.Join(w.root, file))
		if err != nil {
			return nil, err
		}
		if err := writeFile(filepath.Join(dir, file), text); err != nil {
			return nil, err
		}
	}
	if out, err := apply(ctx, dir, p.file); err != nil {
		return nil, fmt.Errorf("%w: %s", err, strings.TrimSpace(out))
	}
	texts := map[string]string{}
	for _, file := range p.targets {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		texts[file] = string(text)
	}
	return texts, nil
}

// setOverlay has the compiler take these texts instead of the files of the checkout.
func (w *tree) setOverlay(texts map[string]string) error {
	replace := map[string]string{}
	for file, text := range texts {
		to := filepath.Join(w.temp, "overlay", file)
		if err := writeFile(to, []byte(text)); err != nil {
			return err
		}
		replace[filepath.Join(w.root, file)] = to
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	w.overlay = filepath.Join(w.temp, "overlay.json")
	return writeFile(w.overlay, overlay)
}

func writeFile(name string, text []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, text, 0o600))
}

// apply applies a patch to a directory that is not a repository. more are additional options of git apply.
func apply(ctx context.Context, dir, file string, more ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", append(append([]string{"apply"}, more...), file)...)
	cmd.Dir = dir
	// Inside another repository, git would silently ignore files outside the current directory.
	cmd.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir))
	out, err := cmd.CombinedOutput()
	return string(out), err
}
