package judge

import "testing"

func TestReports(t *testing.T) {
	seen, intact := Fate{Committed: 3, Acknowledged: 2, Evidence: ShortLogSeen}, Fate{LogsIntact: true}
	for name, c := range map[string]struct {
		fate   Fate
		report Report
		want   Class // empty: the report is right
	}{
		"hidden":                     {seen, Report{}, A},
		"a mark is no report":        {seen, Report{Damaged: true}, A},
		"possible":                   {seen, Report{Possible: true}, ""},
		"not compared":               {seen, Report{Uncompared: true}, ""},
		"certain":                    {seen, Report{Certain: 3}, ""},
		"too many":                   {seen, Report{Certain: 4}, A},
		"invisible":                  {Fate{Committed: 3, Acknowledged: 3}, Report{}, ""},
		"a doubt beside a short log": {Fate{}, Report{Possible: true, Damaged: true}, ""},
		"never committed":            {intact, Report{Certain: 1}, A},
		"an intact log is damaged":   {intact, Report{Damaged: true}, A},
		"a doubt without a reason":   {intact, Report{Possible: true}, C},
		"a wait has ended":           {intact, Report{Uncompared: true}, ""},
	} {
		message := Hidden("t-0", c.fate, c.report) + Invented("t-0", c.fate, c.report)
		if (message == "") != (c.want == "") || message != "" && ClassOf(message) != c.want {
			t.Errorf("%s: got %q, want the class %q", name, message, c.want)
		}
	}
}
