package page

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/internal/units"
)

// manyTopics has 20,000 topics. Broker 2 is offline, so ledger has no leader, and orders is under-replicated.
func manyTopics() *verdict.Facts {
	f := cluster(3, "orders", 2)
	d := f.Cluster
	add := func(name string, size, traffic int64) {
		d.Topics = append(d.Topics, snapshot.Topic{Name: name, Partitions: []snapshot.Partition{
			{Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, Sizes: []int64{size}, LastBytesIn: traffic}}})
	}
	add(markup, 3*units.TB, 0)
	add(strings.Repeat("w", 249), 2*units.TB, 0)
	for i := range int64(19_996) {
		add(fmt.Sprintf("shop.%s.%05d", []string{"EU", "US"}[i%2], i), i*units.KB, i*units.KB)
	}
	slices.SortFunc(d.Topics, func(a, b snapshot.Topic) int { return strings.Compare(a.Name, b.Name) })
	return f
}

// TestTopics sorts and searches the topics with the mouse and the keyboard, on a laptop and on a phone.
func TestTopics(t *testing.T) {
	t.Parallel()
	b := openBrowser(t)
	large := manyTopics()
	s := newStage(t, func() *verdict.Facts { return large })
	const rows = "[...document.querySelectorAll('#topics tbody tr')]"
	begins := func(names ...string) {
		t.Helper()
		b.holds(fmt.Sprint("the table begins with ", names), fmt.Sprintf("!byId('topic-table').matches('.dim') && "+
			"%s.slice(0, %d).map(r => r.cells[0].textContent).join() === %q", rows, len(names), strings.Join(names, ",")))
		b.holds("nothing is cut off", "document.documentElement.scrollWidth <= innerWidth && "+
			"[...document.querySelectorAll('#topics td, #topics th')].every(e => e.scrollWidth <= e.clientWidth + 1)")
	}
	for _, width := range []int{1440, 390} {
		b.resize(width)
		b.open(s.url)
		begins("ledger", "orders", markup, strings.Repeat("w", 249))
		b.wait("10 of 20,000 topics", "under-replicated (60)", "1.8 TB")
		b.holds("a name is not taken for HTML", "document.images.length === 0")
		b.holds("a finger hits the buttons",
			"innerWidth > 390 || [...document.querySelectorAll('#topics button')].every(e => e.offsetHeight >= 36)")
		if *pictures != "" {
			b.run("byId('topics').scrollIntoView()", nil)
			b.screenshot(filepath.Join(*pictures, fmt.Sprintf("topics-%d-light.png", width)))
		}
		for _, c := range []struct{ column, first string }{
			{"traffic", "shop.US.19995"}, {"partitions", "orders"}, {"state", "ledger"}, {"replication-factor", "orders"},
			{"name", markup}, {"name", strings.Repeat("w", 249)}, {"size", markup}, {"size", "shop.EU.00000"},
		} {
			b.click(fmt.Sprintf("[data-sort=%s]", c.column))
			begins(c.first)
		}
		b.holds("a screen reader gets the order", "document.querySelector('#topics [aria-sort=ascending] button').dataset.sort === 'size'")

		b.keys("#search", "1999 us")
		begins("shop.US.01999", "shop.US.11999", "shop.US.19991")
		b.wait("5 of 5 matching topics")
		b.holds("the focus stays in the search", "document.activeElement.id === 'search'")
		b.keys("#search", " & nothing#")
		b.wait("No topic has that in its name")
		b.run("byId('search').value = ''", nil)
		b.keys("#search", markup[:6])
		begins(markup)
		b.holds("a search is not taken for HTML", "document.images.length === 0")

		b.run("byId('search').value = ''", nil)
		b.keys("#search", "shop")
		b.wait("10 of 19,996 matching topics")
		b.click("#topics [data-rows]")
		b.holds("the page has only the rows that it shows", rows+".length === 100")
		b.run("byId('search').value = ''", nil)
		b.keys("#search", "ledg")
		begins("ledger")
		b.click("#topics tbody a")
		b.wait("Topic ledger")
		b.open("about:blank")
	}
}

// element returns the path of the first element that matches a CSS selector.
func (b *browser) element(selector string) string {
	b.Helper()
	var found map[string]string
	b.call(http.MethodPost, "/element", map[string]any{"using": "css selector", "value": selector}, &found)
	return "/element/" + found["element-6066-11e4-a52e-4f735466cecf"] // the key is a constant of WebDriver
}

// click fails if the element is hidden, or covered by another one.
func (b *browser) click(selector string) {
	b.Helper()
	b.call(http.MethodPost, b.element(selector)+"/click", map[string]any{}, nil)
}

// keys types a text into an element.
func (b *browser) keys(selector, text string) {
	b.Helper()
	b.call(http.MethodPost, b.element(selector)+"/value", map[string]any{"text": text}, nil)
}
