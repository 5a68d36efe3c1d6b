package kafka

import (
	"archive/zip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing/fstest"
)

// Compile compiles sources, by file name, against a class path that the version names, and returns the directory of the
// classes. It puts them where their sources' hash says, so that a changed program is compiled again and an unchanged one
// is not. Two processes may do it at once: the rename decides.
func Compile(ctx context.Context, version, classpath string, sources map[string][]byte) (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	hash := sha256.New()
	java, err := javaVersion() // an older one cannot load the classes
	if err != nil {
		return "", fmt.Errorf("java -version: %w", err)
	}
	_, _ = io.WriteString(hash, version+string(java))
	names := slices.Sorted(maps.Keys(sources))
	for _, name := range names {
		_, _ = hash.Write(sources[name])
	}
	dir := filepath.Join(cache, "java", version+"-"+hex.EncodeToString(hash.Sum(nil)[:8]))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", err
	}
	tmp, err := os.MkdirTemp(filepath.Dir(dir), "compile-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(tmp) }()
	// javac ends before the optimising compiler would pay off, and the sources have no annotations to process.
	args := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none",
		"-nowarn", "-encoding", "UTF-8", "-d", filepath.Join(tmp, "classes"), "-cp", classpath}
	for _, name := range names {
		file := filepath.Join(tmp, name)
		if err := os.WriteFile(file, sources[name], 0o644); err != nil {
			return "", err
		}
		args = append(args, file)
	}
	if out, err := exec.CommandContext(ctx, "javac", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("javac: %w\n%s", err, out)
	}
	if err := os.Rename(filepath.Join(tmp, "classes"), dir); err != nil {
		if _, statErr := os.Stat(dir); statErr != nil {
			return "", err
		}
	}
	return dir, nil
}

// PackJar writes a jar with a directory of classes, and with more files by their names.
func PackJar(jar, classes string, more map[string]string) error {
	files := fstest.MapFS{}
	for name, text := range more {
		files[name] = &fstest.MapFile{Data: []byte(text), Mode: 0o644}
	}
	f, err := os.Create(jar)
	if err != nil {
		return err
	}
	z := zip.NewWriter(f)
	return errors.Join(z.AddFS(os.DirFS(classes)), z.AddFS(files), z.Close(), f.Close())
}
