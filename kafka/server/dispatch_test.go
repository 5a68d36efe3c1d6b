package server

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAValidRequestWithoutABrokerIsNotMalformed(t *testing.T) {
	var s Server
	for version, want := range map[int16]error{-1: errMalformed, 9: errForward, 12: errBackend, 99: errMalformed} {
		if err := s.checkForward(header{key: kmsg.Metadata, version: version}); !errors.Is(err, want) {
			t.Errorf("version %d: %v, want %v", version, err, want)
		}
	}
}
