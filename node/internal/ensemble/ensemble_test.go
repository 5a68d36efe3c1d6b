package ensemble

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/node/internal/session"
)

// An election in the ensemble is logged once, with the new leader if that is soon known.
func TestElectionsAreRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := processtest.New(t, "zookeeper.connect=leader:2181,follower:2181")
		var asked atomic.Int32
		p.Network = processtest.Dialer(func(_ context.Context, addr string) (net.Conn, error) {
			asked.Add(1)
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				far.Read(make([]byte, 4))
				fmt.Fprintf(far, "Zookeeper version: 3.8.4\nZxid: 0x500000001\nMode: %s\n", strings.TrimSuffix(addr, ":2181"))
			}()
			return near, nil
		})
		e := New(p.Env, record.Journal{}, security.Open(p.Env, nil))
		for _, epoch := range []int64{4, 4, 3, 4, 5, 5} {
			e.SawEpoch(epoch)
		}
		if synctest.Wait(); p.Logged("new leader, leader:2181: epoch 4 -> 5") != 1 || p.Logged("new leader") != 1 {
			t.Errorf("%d elections", p.Logged("new leader"))
		}
		asked.Store(0)
		e.SawEpoch(6)
		if time.Sleep(leaderWait + time.Second); p.Logged("new leader: epoch 5 -> 6") != 1 || asked.Load() > 30 {
			t.Errorf("%d elections after %d requests", p.Logged("new leader"), asked.Load())
		}
		asked.Store(0)
		for range 10 {
			if time.Sleep(time.Second); len(e.Servers(t.Context(), nil)) != 2 {
				t.Error("a server is missing")
			}
		}
		if asked.Load() != 4 {
			t.Errorf("ten reports have sent %d requests", asked.Load())
		}
	})
}

type connectedSession struct{ session.Session }

func (connectedSession) Connected() bool { return true }

func (connectedSession) ReadEnsemble(context.Context) ([]string, int, error) { return nil, 1, nil }

// The verdict blames a firewall if the session works and all servers are offline.
func TestServersAreAskedAgainWhenTheSessionReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := processtest.New(t, "zookeeper.connect=zk:2181")
		var running atomic.Bool
		p.Network = processtest.Dialer(func(context.Context, string) (net.Conn, error) {
			if !running.Load() {
				return nil, errors.New("connection refused")
			}
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				far.Read(make([]byte, 4))
				fmt.Fprint(far, "Zookeeper version: 3.8.4\nZxid: 0x1\nMode: standalone\n")
			}()
			return near, nil
		})
		e := New(p.Env, record.Journal{}, security.Open(p.Env, nil))
		if servers := e.Servers(t.Context(), nil); !servers[0].Offline {
			t.Errorf("before the start: %+v", servers)
		}
		running.Store(true)
		if servers := e.Servers(t.Context(), connectedSession{}); servers[0].Offline {
			t.Errorf("with a session: %+v", servers)
		}
	})
}
