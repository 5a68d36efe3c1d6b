package main

// go test starts each test binary through this program, which adds the processor time to the binary's output.

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const (
	timedCommand  = "timed"
	processorLine = "processor time of the package: "
)

// runTimed runs a command and returns its exit code. The time includes the processes that the command has waited for.
func runTimed(argv []string) int {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT)
	if err := cmd.Start(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	go func() {
		for s := range signals {
			_ = cmd.Process.Signal(s)
		}
	}()
	err := cmd.Wait()
	fmt.Printf("%s%v\n", processorLine, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// processorTime reads the line that runTimed prints.
func processorTime(line string) (time.Duration, bool) {
	text, ok := strings.CutPrefix(strings.TrimSpace(line), processorLine)
	used, err := time.ParseDuration(text)
	return used, ok && err == nil
}
