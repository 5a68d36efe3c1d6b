package term

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	observed "go.uber.org/zap/zaptest/observer"
)

func TestWarningsAboutOfflinePartitionsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, lines := observed.New(zap.InfoLevel)
		log, limit := zap.New(core), offlineLog{}
		for minute := 1; minute <= 2; minute++ {
			for range 3 * offlineWarnings {
				log.Log(limit.level(log), "offline")
			}
			if got := lines.FilterMessage("offline").Len(); got != minute*offlineWarnings || lines.Len() != got+minute {
				t.Fatalf("after minute %d, %d of %d lines are about one partition", minute, got, lines.Len())
			}
			time.Sleep(time.Minute)
		}
	})
}
