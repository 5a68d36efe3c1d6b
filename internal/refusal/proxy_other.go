//go:build !linux

package refusal

import "syscall"

func windowScale(syscall.Conn) (scale int, known bool) { return 0, false }
