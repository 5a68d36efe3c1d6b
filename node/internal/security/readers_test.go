package security

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/analysis/verdict"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
)

func TestVerdictWarnsWhileAReaderFileIsInvalid(t *testing.T) {
	const key = "admin.users.file"
	valid := "ann:$2y$10$" + strings.Repeat("a", 53)
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "file")
		env := processtest.New(t, key+"="+path+"\n").Env
		s := Open(env, record.NewAlarms(env))
		go s.WatchReaderFiles(t.Context())
		verdictAfter := func(d time.Duration, content string) verdict.Report {
			if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			time.Sleep(d)
			synctest.Wait()
			return verdict.Judge(&verdict.Facts{Now: time.Now(), Alarms: s.alarms.ForVerdict(true)}, 0)
		}
		for _, d := range []time.Duration{readerFilesPause, 2 * time.Hour} { // other alarms end after an hour
			if r := verdictAfter(d, "sesame"); r.Severity != verdict.Warning || !strings.Contains(r.Summary, key) {
				t.Errorf("invalid %s after %v: %s", key, d, r.Summary)
			}
			if all := s.alarms.List(); len(all) != 1 || all[0].Count > 1 || strings.Contains(all[0].Text, "sesame") {
				t.Errorf("want one alarm without the content of %s, got %+v", key, all)
			}
			if r := verdictAfter(readerFilesPause, valid); r.Severity != verdict.OK {
				t.Errorf("corrected %s: %s", key, r.Summary)
			}
		}
	})
}
