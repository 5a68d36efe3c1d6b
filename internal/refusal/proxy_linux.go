package refusal

import (
	"encoding/binary"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hasWindowScale is TCPI_OPT_WSCALE.
const hasWindowScale = 4

// windowScale returns the scale that the other end has announced. A host or a firewall may have switched that option off.
func windowScale(socket syscall.Conn) (scale int, known bool) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) { // it fails only for a closed connection
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.SOL_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		// unix.TCPInfo omits the bit fields after Options. The first four bits are tcpi_snd_wscale.
		bits := *(*uint8)(unsafe.Add(unsafe.Pointer(&info.Options), 1))
		if bigEndian := binary.NativeEndian.Uint16([]byte{0, 1}) == 1; bigEndian {
			bits >>= 4
		}
		scale, known = int(bits&0xf), info.Options&hasWindowScale != 0
	})
	return scale, known
}
