package docs_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"baton/docs"
	"baton/internal/version"
)

var (
	hash    = regexp.MustCompile(`\b[0-9a-f]{7,40}\b`)
	oldName = regexp.MustCompile("`controller\\s[a-z-]+")
)

func packaged(page string) bool {
	return strings.HasPrefix(page, "docs/") && !strings.HasPrefix(page, "docs/development/")
}

// TestReleasesHaveNumbers: upgrade.md names the oldest release beside which this one works, and no page for operators names a commit.
func TestReleasesHaveNumbers(t *testing.T) {
	if !strings.Contains(docs.Section(docs.Text("upgrade.md"), "## Releases"), "works beside release "+version.OldestPeer+" ") {
		t.Errorf("upgrade.md does not name the release %s", version.OldestPeer)
	}
	for page, text := range pages(t) {
		if !packaged(page) || strings.HasPrefix(page, "docs/reference/") {
			continue // the examples of the reference have ids
		}
		for _, word := range hash.FindAllString(text, -1) {
			if strings.ContainsAny(word, "abcdef") && strings.ContainsAny(word, "0123456789") {
				t.Errorf("%s names the commit %s: use the number of the release", page, word)
			}
		}
	}
}

// TestIndex: each page is at most two links from the README.
func TestIndex(t *testing.T) {
	const index = "docs/README.md"
	all := pages(t)
	if !slices.Contains(linkedFiles("README.md", all["README.md"]), index) {
		t.Error("the README has no link to the index")
	}
	listed := append(linkedFiles(index, all[index]), index)
	for page := range all {
		if strings.HasPrefix(page, "docs/") && !slices.Contains(listed, page) {
			t.Errorf("the index has no link to %s", page)
		}
	}
}

// TestInstalledManual: pages that packages install link to none that they leave out.
func TestInstalledManual(t *testing.T) {
	all := pages(t)
	for page, text := range all {
		if !packaged(page) {
			continue
		}
		text, _, _ = strings.Cut(text, "\n## Developers\n") // install.sh cuts the index there
		for _, target := range linkedFiles(page, text) {
			if all[target] != "" && !packaged(target) {
				t.Errorf("%s links to %s, which packages do not install", page, target)
			}
		}
	}
}

// linkedFiles returns the paths from the root of what a page links to.
func linkedFiles(page, text string) (out []string) {
	for _, m := range link.FindAllStringSubmatch(text, -1) {
		if file, _, _ := strings.Cut(m[1], "#"); file != "" {
			out = append(out, path.Join(path.Dir(page), file))
		}
	}
	return out
}

// TestOneName: the manual and the alerts call the program baton.
func TestOneName(t *testing.T) {
	all := pages(t)
	all["alerts.yml"] = alerts(t)
	for page, text := range all {
		if old := oldName.FindString(text); old != "" {
			t.Errorf("%s has %s`: write baton", page, old)
		}
	}
}

func alerts(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../admin/metrics/rules/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
