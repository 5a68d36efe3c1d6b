package kafka

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"
)

// A class-data archive holds Kafka's classes as the JVM has them in memory: with one, a broker starts with half the
// processor time. It is made once, by a broker that ends, and used by every JVM with the same class path.

var archives sync.Map // class path -> where its archive is, or will be

// javaVersion is part of an archive's name, because another Java refuses the archive.
var javaVersion = sync.OnceValues(func() ([]byte, error) { return exec.Command("java", "-version").CombinedOutput() })

// archivePath returns where the archive of a class path belongs. The JVM refuses the archive once a jar has changed, so
// that the name depends on each jar's size and time.
func archivePath(classpath string) (string, error) {
	if path, ok := archives.Load(classpath); ok {
		return path.(string), nil
	}
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	hash := sha256.New()
	version, err := javaVersion()
	if err != nil {
		return "", fmt.Errorf("java -version: %w", err)
	}
	_, _ = hash.Write(version)
	for _, jar := range filepath.SplitList(classpath) {
		info, err := os.Stat(jar)
		if err != nil {
			return "", err
		}
		_, _ = fmt.Fprintln(hash, jar, info.Size(), info.ModTime().UnixNano())
	}
	path := filepath.Join(cache, "java", hex.EncodeToString(hash.Sum(nil)[:8])+".jsa")
	archives.Store(classpath, path)
	return path, os.MkdirAll(filepath.Dir(path), 0o755)
}

// sharedClasses are the flags for the archive of a class path, none if there is no archive.
func sharedClasses(classpath string) []string {
	path, err := archivePath(classpath)
	if err != nil {
		return nil
	}
	if _, err := os.Stat(path); err != nil {
		return nil
	}
	// The JVM starts without an archive that it cannot use, and says so on standard output, where tools print their results.
	return []string{"-XX:SharedArchiveFile=" + path, "-Xshare:auto", "-Xlog:disable"}
}

var archiveFailed sync.Map // class path -> true, so that one process tries only once

// makeArchive makes the archive of a version unless it exists.
func makeArchive(ctx context.Context, version, classpath string) error {
	path, err := archivePath(classpath)
	if err != nil {
		return err
	}
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	unlock, err := lockFile(path + ".lock")
	if err != nil {
		return err
	}
	defer unlock()
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	if _, failed := archiveFailed.Load(classpath); failed {
		return nil
	}
	if err := archiveABroker(ctx, version, path); err != nil {
		archiveFailed.Store(classpath, true)
		return fmt.Errorf("no class-data archive, brokers start slowly: %w", err)
	}
	return nil
}

// archiveABroker runs a broker whose JVM writes the archive when it ends.
func archiveABroker(ctx context.Context, version, path string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	env, err := NewRun("archive", func(string, ...any) {})
	if err != nil {
		return err
	}
	defer env.Close()
	tmp := path + ".tmp"
	o := Options{Version: version, Brokers: 1, archive: tmp,
		Overrides: map[string]string{"controlled.shutdown.enable": "false"}} // there is no other broker to move leaders to
	var c interface {
		Create(context.Context, NewTopic) error
		Broker(id int) *Broker
	}
	if AtLeast(version, 4, 0) {
		c, err = NewKRaft(ctx, env, o)
	} else {
		c, err = New(ctx, env, o)
	}
	if err != nil {
		return err
	}
	if err := errors.Join(c.Create(ctx, NewTopic{Name: "archived", Partitions: 1, Factor: 1}), c.Broker(1).Terminate(ctx)); err != nil {
		return err
	}
	return os.Rename(tmp, path)
}
