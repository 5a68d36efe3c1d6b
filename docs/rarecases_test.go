package docs_test

import (
	"fmt"
	"strings"

	"baton/testbed/judge/exemption"
)

func rareCasesPage() string {
	var b strings.Builder
	b.WriteString("# Rare cases\n\n" + generated + `Most of these cases need several failures at once. Look here to understand an incident;
[the limits](../limits.md) have what you need to know before you use Baton. Times are for the default settings.

| kind | means |
|---|---|
| physics | No controller can avoid it with what brokers and ZooKeeper offer. |
| price | Baton accepts it for the sake of something else. |
| defect | It is neither: Baton could avoid it, and does not yet. |
`)
	for _, g := range exemption.Groups() {
		fmt.Fprintf(&b, "\n## %s\n\n| what can happen | kind | why |\n|---|---|---|\n", g.Title)
		for _, c := range g.Cases {
			fmt.Fprintf(&b, "| %s | %s | %s |\n", cell(c.What), c.Kind, cell(c.Why))
		}
	}
	return b.String()
}
