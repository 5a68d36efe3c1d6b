package rolling

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// Shell runs commands so that they outlive this process, its terminal and its pipes.
type Shell struct {
	Env  []string
	Dir  string   // gets the output of each command; "": there is no such directory
	Show *os.File // shows the output while this process runs; may be nil
}

// keeper stands between a command and its file. So a full disk does not end the command, and `> /dev/stderr` truncates nothing.
const keeper = "command -p cat; command -p cat > /dev/null"

const (
	showEvery = 200 * time.Millisecond
	// outputWait is how long output is shown after the end of a command. A process that it has left running may keep the pipe for ever.
	outputWait = time.Second
)

// Execute implements Options.Execute.
func (s Shell) Execute(id int32, line string) error {
	out := s.Show
	if s.Dir != "" {
		file, err := os.OpenFile(filepath.Join(s.Dir, fmt.Sprintf("broker-%d.log", id)), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return fmt.Errorf("it has not begun, because its output cannot be kept: %w", err)
		}
		defer file.Close()
		defer s.show(file)()
		out = file
	}
	keep, cmd := s.detached(keeper), s.detached(line)
	read, write, err := os.Pipe()
	if err != nil {
		return err
	}
	if keep.Stdin, cmd.Stdout, cmd.Stderr = read, write, write; out != nil {
		keep.Stdout = out
	}
	err = keep.Start()
	if _ = read.Close(); err == nil {
		err = cmd.Run()
	}
	_ = write.Close()
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		_ = keep.Wait() // only the result of the operator's command decides
	}()
	select {
	case <-kept:
	case <-time.After(outputWait):
	}
	return err
}

func (s Shell) detached(line string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Env, cmd.SysProcAttr = s.Env, &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// show copies a file while it grows. stop copies the rest.
func (s Shell) show(file *os.File) (stop func()) {
	ended, shown := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(shown)
		var offset int64
		for more := s.Show != nil; more; {
			select {
			case <-ended:
				more = false
			case <-time.After(showEvery):
			}
			if info, err := file.Stat(); err == nil && info.Size() > offset {
				_, _ = io.Copy(s.Show, io.NewSectionReader(file, offset, info.Size()-offset)) // the file has it anyway
				offset = info.Size()
			}
		}
	}()
	return func() {
		close(ended)
		<-shown
	}
}
