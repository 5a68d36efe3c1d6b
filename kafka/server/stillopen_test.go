package server

import (
	"crypto/tls"
	"net"
	"net/http/httptest"
	"testing"
	"time"
)

// A TLS server sends session tickets after the handshake, and a message before it closes the connection.
func TestStillOpenWithTLS(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	certificates := certified.TLS.Certificates
	certified.Close()
	ln, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certificates, MinVersion: tls.VersionTLS13})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	for _, end := range []func(net.Conn){func(nc net.Conn) { _ = nc.Close() }, func(nc net.Conn) { _, _ = nc.Write([]byte("unexpected")) }} {
		accepted := make(chan net.Conn, 1)
		go func() {
			nc, err := ln.Accept()
			if err == nil {
				_, _ = nc.Write([]byte("x")) // after the handshake and the tickets
			}
			accepted <- nc
		}()
		client, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		server := <-accepted
		if _, err := client.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if !stillOpen(client) {
				t.Fatal("an open connection is not used any more")
			}
		}
		end(server)
		for deadline := time.Now().Add(time.Minute); stillOpen(client); time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the connection is still used")
			}
		}
		_, _ = client.Close(), server.Close()
	}
}
