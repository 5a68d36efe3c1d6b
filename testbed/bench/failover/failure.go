package main

import (
	"errors"
	"syscall"
	"time"

	"baton/testbed/e2e/kafka"
)

// failure is what happens to a broker.
type failure int

const (
	killed    failure = iota // kill -9. Its host refuses new connections.
	removed                  // The process ends and closes its connections. Then its host is silent, as after the deletion of a pod.
	frozen                   // SIGSTOP. Its host accepts connections, but the broker does not answer.
	powerless                // Its host is silent at once, and closes nothing.
)

func (f failure) needsHosts() bool { return f == removed || f == powerless }

// inflict returns the time at which the broker has failed.
func (s *site) inflict(b *kafka.Broker) (time.Time, error) {
	at := time.Now()
	switch s.failure {
	case killed:
		return at, b.Signal(syscall.SIGKILL)
	case frozen:
		return at, b.Pause()
	}
	end := b.Kill
	if s.failure == powerless {
		end = b.Pause // It sends nothing from now on, and the kernel only answers packets, which are dropped.
	}
	err := s.hosts.Vanish(s.brokerHost(b), func() error { at = time.Now(); return end() })
	return at, err
}

// repair lets a frozen broker continue. After other failures, it leaves a broker that has ended on a host that works.
func (s *site) repair(b *kafka.Broker) error {
	switch {
	case s.failure == frozen:
		return b.Resume()
	case s.failure.needsHosts():
		return errors.Join(b.Kill(), s.hosts.Restore(s.brokerHost(b)))
	}
	return b.Kill() // it has ended, or is about to
}
