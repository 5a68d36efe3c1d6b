package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"baton/internal/version"
)

func (g *runCommands) versionCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "version", Short: "Show the version of this program", Args: cobra.NoArgs,
		Long:    "Shows version, commit, Go version and platform.\n\n" + exitCodes,
		Example: "  baton version\n  baton version -o json",
		RunE: func(*cobra.Command, []string) error {
			v := version.Get()
			return g.term.print(v, func(w io.Writer) {
				modified := ""
				if v.Modified {
					modified = ", modified"
				}
				_, _ = fmt.Fprintf(w, "%s %s (commit %s%s, %s, %s)\n", g.term.name, v.Version, v.Commit, modified, v.Go, v.Platform)
			})
		},
	}
	g.term.outputFlag(c)
	return c
}
