package stories

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// terminal is a shell that stays open, so that a test can act between commands that share variables and background jobs.
type terminal struct {
	shell
	keyboard io.Writer
	screen   *bufio.Scanner
}

func (sh shell) open(environ ...string) terminal {
	sh.Helper()
	cmd := exec.CommandContext(sh.ctx, "bash", "-euo", "pipefail")
	cmd.Dir, cmd.Env = sh.dir, append(append(os.Environ(), "PATH="+sh.bin+":"+os.Getenv("PATH")), environ...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // with its background jobs
	keyboard, err := cmd.StdinPipe()
	sh.must(err)
	screen, err := cmd.StdoutPipe()
	sh.must(err)
	cmd.Stderr = cmd.Stdout
	sh.must(cmd.Start())
	sh.Cleanup(func() {
		cmd.Cancel()
		cmd.Wait()
	})
	return terminal{sh, keyboard, bufio.NewScanner(screen)}
}

// enter runs commands, none of which may fail, and returns their output.
func (t terminal) enter(commands string) string {
	t.Helper()
	const prompt = "the commands have ended"
	_, err := fmt.Fprintf(t.keyboard, "{\n%s\n} < /dev/null\necho %s\n", commands, prompt)
	t.must(err)
	var out strings.Builder
	for t.screen.Scan() {
		if t.screen.Text() == prompt {
			return out.String()
		}
		out.WriteString(t.screen.Text() + "\n")
	}
	t.Fatalf("a command has failed:\n%s\n%s", commands, &out)
	return ""
}
