//go:build !linux

package localkdc

import "os/exec"

func endWithParent(*exec.Cmd) {}
