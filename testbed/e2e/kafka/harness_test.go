package kafka_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
)

func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestBrokerThatCannotStart is told apart from a slow one at once, with the reason.
func TestBrokerThatCannotStart(t *testing.T) {
	kafka.RequireJava(t)
	_, err := kafka.New(within(t, time.Minute), t, kafka.Options{Brokers: 1, Chroot: "/a/b",
		Overrides: map[string]string{"num.partitions": "none"}})
	if !errors.Is(err, kafka.ErrHopeless) || !strings.Contains(err.Error(), "num.partitions") {
		t.Error(err)
	}
}
