package secure

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"baton/config"
	"baton/testbed/kit/securetest"
)

// BenchmarkLargeWrites sends requests of 8 MB, as with 100,000 partitions.
func BenchmarkLargeWrites(b *testing.B) {
	ca, err := securetest.NewCA("CA")
	if err != nil {
		b.Fatal(err)
	}
	host, err := ca.Host("localhost")
	if err != nil {
		b.Fatal(err)
	}
	files, err := host.Write(b.TempDir(), "host", securetest.PEM, "")
	if err != nil {
		b.Fatal(err)
	}
	l, err := New([]config.ListenerSecurity{{Listener: "A", Protocol: "SSL", TLS: config.TLS{
		KeyStore: config.Store{Location: files.KeyStore}, TrustStore: config.Store{Location: files.TrustStore}, VerifyHost: true,
	}}, {Listener: "PLAIN", Protocol: "PLAINTEXT"}}, nil)
	if err != nil {
		b.Fatal(err)
	}
	request := make([]byte, 8<<20)
	_, _ = rand.Read(request)
	for _, c := range []struct {
		name, listener string
		of             func(net.Conn) net.Conn
	}{
		{"plaintext", "PLAIN", func(nc net.Conn) net.Conn { return nc }},
		{"records", "A", func(nc net.Conn) net.Conn { return nc.(*clientConn).tlsConn.Conn }},
		{"batches", "A", func(nc net.Conn) net.Conn { return nc }},
	} {
		b.Run(c.name, func(b *testing.B) {
			near, far := pipe(b)
			defer near.Close()
			go func() {
				defer far.Close()
				if s, _, err := l.Server(b.Context(), far, c.listener); err == nil {
					for buf := make([]byte, 64<<10); err == nil; {
						_, err = s.Read(buf)
					}
				}
			}()
			nc, err := l.Client(b.Context(), near, c.listener, "localhost")
			if err != nil {
				b.Fatal(err)
			}
			nc = c.of(nc)
			b.SetBytes(int64(len(request)))
			for b.Loop() {
				if _, err := nc.Write(request); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// TestLargeWrites checks that large and small writes arrive in their order, while the connection is also read.
func TestLargeWrites(t *testing.T) {
	w := newWorld(t)
	l := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "SSL", TLS: w.settings(w.issue(securetest.Options{Hosts: []string{"a"}}), securetest.PEM)})
	near, far := pipe(t)
	defer near.Close()
	go func() {
		defer far.Close()
		if s, _, err := l.Server(t.Context(), far, "A"); err == nil {
			_, _ = io.CopyBuffer(struct{ io.Writer }{s}, struct{ io.Reader }{s}, make([]byte, 100_000))
		}
	}()
	nc, err := l.Client(t.Context(), near, "A", "a")
	if err != nil {
		t.Fatal(err)
	}
	var sent []byte
	sizes := []int{1, recordSize, recordSize + 1, batchSize, 3*batchSize + 5, 7}
	for _, size := range sizes {
		part := make([]byte, size)
		_, _ = rand.Read(part)
		sent = append(sent, part...)
	}
	written := make(chan error, 1)
	go func() {
		rest := sent
		for _, size := range sizes {
			if n, err := nc.Write(rest[:size]); n != size || err != nil {
				written <- fmt.Errorf("wrote %d of %d: %w", n, size, err)
				return
			}
			rest = rest[size:]
		}
		written <- nil
	}()
	got := make([]byte, len(sent))
	if _, err := io.ReadFull(nc, got); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("received something else: %v", err)
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
}

// TestBrokenConnection checks that a connection whose large write has failed is not used any more.
func TestBrokenConnection(t *testing.T) {
	w := newWorld(t)
	l := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "SSL", TLS: w.settings(w.issue(securetest.Options{Hosts: []string{"a"}}), securetest.PEM)})
	near, far := pipe(t)
	defer near.Close()
	defer far.Close()
	go func() { _, _, _ = l.Server(t.Context(), far, "A") }() // which reads nothing more
	nc, err := l.Client(t.Context(), near, "A", "a")
	if err != nil {
		t.Fatal(err)
	}
	if err := nc.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := nc.Write(make([]byte, 64<<20)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
	if err := nc.SetWriteDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	if _, err := nc.Write([]byte("x")); err == nil {
		t.Error("wrote after a part of a record")
	}
}
