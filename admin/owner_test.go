package admin

import (
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"

	"baton/internal/testkit/tier"
)

func TestFindOwner(t *testing.T) {
	const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
   1: 0100007F:C350 0100007F:1F90 01 00000000:00000000 00:00000000 00000000 65534        0 2 1 0 20 4 30 10 -1
   2: 00000000000000000000000001000000:C351 00000000000000000000000001000000:1F90 01 00000000:00000000 00:00000000 00000000  1000        0 3 1 0 20 4 30 10 -1
   3: 0000000000000000FFFF00000100007F:C352 0000000000000000FFFF00000100007F:1F90 01 00000000:00000000 00:00000000 00000000  1001        0 4 1 0 20 4 30 10 -1
   4: 0100007F:C354 0100007F:1F90 05 00000000:00000000 03:00001766 00000000     0        0 0 3 0
   5: 0100007F:C355 0100007F:1F90 06 00000000:00000000 03:00001766 00000000     0        0 0 3 0
   6: 0100007F:C356 0100007F:1F90 05 00000000:00000000 00:00000000 00000000  1002        0 5 1 0 20 4 30 10 -1
`
	for client, want := range map[string]int{"127.0.0.1:50000": 65534, "[::1]:50001": 1000, "127.0.0.1:50002": 1001, "127.0.0.1:50003": -1,
		"127.0.0.1:50004": -1, "127.0.0.1:50005": -1, "127.0.0.1:50006": 1002} {
		server := "127.0.0.1:8080"
		if strings.HasPrefix(client, "[") {
			server = "[::1]:8080"
		}
		uid, found := findOwner(strings.NewReader(table), netip.MustParseAddrPort(client), netip.MustParseAddrPort(server))
		if found != (want >= 0) || found && uid != want {
			t.Errorf("%s: %d, %v", client, uid, found)
		}
	}
}

func TestOwnerOfARealConnection(t *testing.T) {
	if runtime.GOOS != "linux" {
		tier.Unable(t, "Linux only")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	client, server := netip.MustParseAddrPort(c.LocalAddr().String()), netip.MustParseAddrPort(l.Addr().String())
	if uid, err := ownerOf(client, server); err != nil || uid != os.Getuid() {
		t.Errorf("an open connection: %d, %v", uid, err)
	}
	_ = c.(*net.TCPConn).CloseWrite()
	if uid, err := ownerOf(client, server); err != nil || uid != os.Getuid() {
		t.Errorf("a client that has sent everything, and waits for the response: %d, %v", uid, err)
	}
	_ = c.Close()
	if uid, err := ownerOf(client, server); err == nil {
		t.Errorf("a closed connection belongs to user %d", uid)
	}
}
