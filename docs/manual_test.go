package docs_test

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"baton/docs"
	"baton/internal/base/version"
)

var (
	hash    = regexp.MustCompile(`\b[0-9a-f]{7,40}\b`)
	oldName = regexp.MustCompile("`controller\\s[a-z-]+")
)

func packaged(page string) bool {
	return strings.HasPrefix(page, "docs/") && !strings.HasPrefix(page, "docs/development/")
}

// TestReleasesHaveNumbers: the list of releases has this one, and no other passage for operators names a commit.
func TestReleasesHaveNumbers(t *testing.T) {
	list := docs.Section(docs.Text("upgrade.md"), "## Releases")
	if number := version.Get().Version; !strings.Contains(list, "\n| "+number+" |") {
		t.Errorf("upgrade.md does not list the release %s", number)
	}
	for page, text := range pages(t) {
		if !packaged(page) || strings.HasPrefix(page, "docs/reference/") {
			continue // the examples of the reference have ids
		}
		for _, word := range hash.FindAllString(strings.Replace(text, list, "", 1), -1) {
			if strings.ContainsAny(word, "abcdef") && strings.ContainsAny(word, "0123456789") {
				t.Errorf("%s names the commit %s: use the number of the release", page, word)
			}
		}
	}
}

// TestInstalledManual: the README leads to each page, and pages that packages install link to none that they leave out.
func TestInstalledManual(t *testing.T) {
	all := pages(t)
	for page, text := range all {
		if !packaged(page) {
			continue
		}
		if !strings.Contains(all["README.md"], "("+page+")") {
			t.Errorf("the README has no link to %s", page)
		}
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			file, _, _ := strings.Cut(m[1], "#")
			if target := path.Join(path.Dir(page), file); all[target] != "" && !packaged(target) {
				t.Errorf("%s links to %s, which packages do not install", page, target)
			}
		}
	}
}

// TestOneName: guides and alerts call the program baton. The reference shows JSON values, which keep the older name.
func TestOneName(t *testing.T) {
	all := pages(t)
	all["alerts.yml"] = alerts(t)
	for page, text := range all {
		if old := oldName.FindString(text); old != "" && !strings.HasPrefix(page, "docs/reference/") {
			t.Errorf("%s has %s`: write baton", page, old)
		}
	}
}

// TestLinksOfAlerts: each page that the alerts name exists, with its heading.
func TestLinksOfAlerts(t *testing.T) {
	all := pages(t)
	for _, m := range regexp.MustCompile(`(docs/[\w/-]+\.md)(?:#([\w-]+))?`).FindAllStringSubmatch(alerts(t), -1) {
		if all[m[1]] == "" || m[2] != "" && !anchors(all[m[1]])[m[2]] {
			t.Errorf("alerts.yml: %s leads nowhere", m[0])
		}
	}
}

func alerts(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../metrics/rules/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
