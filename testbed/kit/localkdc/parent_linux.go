package localkdc

import (
	"os/exec"
	"syscall"
)

// endWithParent leaves no KDC behind if this process is killed.
func endWithParent(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
