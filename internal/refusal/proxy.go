package refusal

import (
	"net"
	"syscall"
)

// mostBrokerScale is the TCP window scale of a socket with a fixed receive buffer of 1 MiB. Kafka fixes the buffer of its listeners
// (socket.receive.buffer.bytes, 100 KiB). Proxies leave it to the kernel, which then announces a scale of 7 or more.
const mostBrokerScale = 5

// MayBeProxy reports whether the other end of a connection may be another program than a broker. Only the handshake on Linux shows that it
// is not. A broker whose receive buffer is -1 or several megabytes looks like a proxy.
func MayBeProxy(nc net.Conn) bool {
	if _, tcp := nc.RemoteAddr().(*net.TCPAddr); !tcp {
		simulated, ok := nc.RemoteAddr().(interface{ WindowScale() int })
		return ok && simulated.WindowScale() > mostBrokerScale
	}
	socket, ok := Socket(nc).(syscall.Conn)
	if !ok {
		return true
	}
	scale, known := windowScale(socket)
	return !known || scale > mostBrokerScale
}

// Socket returns the connection below those of TLS and SASL.
func Socket(nc net.Conn) net.Conn {
	for {
		over, ok := nc.(interface{ NetConn() net.Conn })
		if !ok {
			return nc
		}
		nc = over.NetConn()
	}
}
