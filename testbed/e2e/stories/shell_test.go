package stories

import (
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// shell is that of an operator who follows a page of the docs, in an empty directory and with `baton` in the PATH.
type shell struct {
	*story
	bin, dir string
}

func (s *story) shell() shell {
	s.Helper()
	sh := shell{s, s.TempDir(), s.TempDir()}
	s.must(os.Symlink(s.binary(), filepath.Join(sh.bin, "baton")))
	return sh
}

// binary returns the path of Baton's binary.
func (s *story) binary() string {
	s.Helper()
	path, err := batonproc.Build(s.ctx)
	s.must(err)
	return path
}

// command puts a script into the PATH.
func (sh shell) command(name, script string) {
	sh.Helper()
	sh.must(os.WriteFile(filepath.Join(sh.bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
}

// java puts one of the newest Kafka's tools into the PATH, by its main class and first arguments.
func (sh shell) java(name, main string) {
	sh.Helper()
	classpath, err := kafka.Fetch(sh.ctx, kafka.DefaultVersion)
	sh.must(err)
	sh.command(name, "exec java $KAFKA_OPTS -cp '"+classpath+"' "+main+` "$@"`)
}

// run runs commands, none of which may fail, and returns their output.
func (sh shell) run(commands string, environ ...string) string {
	sh.Helper()
	cmd := exec.CommandContext(sh.ctx, "bash", "-euo", "pipefail", "-c", commands)
	cmd.Dir, cmd.Env = sh.dir, append(append(os.Environ(), "PATH="+sh.bin+":"+os.Getenv("PATH")), environ...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	sh.Logf("%s", out)
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(sh.dir, "baton.log")) // if the page has started a Baton
		sh.Fatalf("%v\n%s", err, log)
	}
	return string(out)
}
