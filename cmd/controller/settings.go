package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/config"
)

// settingsFlags owns --config and --set, and reads the settings that they name.
type settingsFlags struct {
	environ  environment
	packaged packages
	vars     *flagVariables

	file string
	set  []string
}

func (s *settingsFlags) configFlags(c *cobra.Command) {
	c.Flags().StringVar(&s.file, "config", "",
		"properties `file` to read; can be a broker's server.properties. Default: "+packaged.config+", if it exists")
	c.Flags().StringArrayVar(&s.set, "set", nil,
		"override a setting, `key=value`; repeatable. In the variable: one per line; the flag adds to them")
	_ = c.MarkFlagFilename("config", "properties")
}

// load reads the configuration.
func (s *settingsFlags) load() (*config.Config, []config.Warning, error) {
	if s.file == "" {
		return nil, nil, admin.Usage("missing --config FILE (or $%s)", variable("config"))
	}
	return config.Load(s.file, s.set, s.environ)
}

// loadWithoutNode reads settings that need not be those of a Baton.
func (s *settingsFlags) loadWithoutNode() (*config.Config, []config.Warning, error) {
	return config.LoadWithoutNode(s.file, s.set, s.environ)
}

// useFile stands in for a missing --config.
func (s *settingsFlags) useFile(path string) { s.file = path }

// usesPackagedFile reports whether the command has the packages' file only because that exists.
func (s *settingsFlags) usesPackagedFile() bool {
	return s.vars.has("config") && s.file == s.packaged.config
}

func namesZooKeeper(setting string) bool {
	key, _, _ := strings.Cut(setting, "=")
	return strings.TrimSpace(key) == "zookeeper.connect"
}

// givenSettings returns the values of --set without those of its variable, which come first.
func (s *settingsFlags) givenSettings() []string {
	value, _ := s.environ.lookup(variable("set"))
	return s.set[min(len(valueLines(value)), len(s.set)):]
}

// ignoreSetVariable drops the settings that the variable of --set has added.
func (s *settingsFlags) ignoreSetVariable() { s.set = s.givenSettings() }

// ignoreClusterOfSetVariable drops that variable's zookeeper.connect, or all of its settings if the command line has none.
func (s *settingsFlags) ignoreClusterOfSetVariable() {
	own := s.givenSettings()
	if ofVariable := s.set[:len(s.set)-len(own)]; s.vars.has("set") {
		s.set = nil
	} else {
		s.set = append(slices.DeleteFunc(slices.Clone(ofVariable), namesZooKeeper), own...)
	}
}
