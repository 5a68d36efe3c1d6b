package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagVariables sets flags from their environment variables, and knows which ones it has set.
type flagVariables struct {
	environ  environment
	packaged packages

	flags map[string]bool // that were set from the environment
}

// variable is the name of a flag's environment variable: BATON_CONFIG for --config.
func variable(flag string) string {
	return "BATON_" + strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(flag))
}

// nameVariables adds the environment variable to the help of each flag.
func nameVariables(c *cobra.Command) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && !strings.Contains(f.Usage, "[$") {
			f.Usage += " [$" + variable(f.Name) + "]"
		}
	})
	for _, sub := range c.Commands() {
		nameVariables(sub)
	}
}

// fromEnvironment sets the flags that are not on the command line: from their environment variables, otherwise to the
// command's default, because several commands store their flags in the same field.
func (v *flagVariables) fromEnvironment(cmd *cobra.Command) error {
	var errs []error
	v.flags = map[string]bool{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		value, _ := v.environ.lookup(variable(f.Name))
		if list, ok := f.Value.(pflag.SliceValue); ok && f.Name == "set" && f.Changed && value != "" {
			// The flag adds to the variable's settings and takes precedence.
			errs = append(errs, list.Replace(append(valueLines(value), list.GetSlice()...)))
		}
		if f.Changed || f.Name == "help" {
			return
		}
		if value == "" && f.Name == "config" {
			if value = v.packaged.configuration(); value != "" {
				v.flags["config"] = true
			}
			errs = append(errs, f.Value.Set(value))
			return
		}
		if value == "" {
			if !strings.HasSuffix(f.Value.Type(), "Slice") && !strings.HasSuffix(f.Value.Type(), "Array") { // Set would append
				errs = append(errs, f.Value.Set(f.DefValue))
			}
			return
		}
		values := []string{value}
		if f.Value.Type() == "stringArray" {
			values = valueLines(value)
		}
		v.flags[f.Name] = true
		for _, v := range values {
			if err := cmd.Flags().Set(f.Name, v); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", variable(f.Name), plainFlagError(err)))
			}
		}
	})
	return errors.Join(errs...)
}

// valueLines splits the environment variable of a repeatable flag into its values.
func valueLines(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == '\n' || r == '\r' })
}

// plainFlagError names what a flag expects. The library's own error names a Go function instead.
func plainFlagError(err error) error {
	bad, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	expected, ok := map[string]string{"int32": "a number", "int": "a number", "int32Slice": "numbers, comma-separated", "bool": "true or false",
		"duration": "a duration such as 30s or 2m"}[bad.GetFlag().Value.Type()]
	if !ok {
		return err
	}
	isTooLarge := func(number string) bool {
		_, err := strconv.ParseInt(number, 0, 32)
		return errors.Is(err, strconv.ErrRange)
	}
	if strings.Contains(expected, "number") && slices.ContainsFunc(strings.Split(bad.GetValue(), ","), isTooLarge) {
		expected += " up to 2147483647"
	}
	return fmt.Errorf("--%s %q: expected %s", bad.GetFlag().Name, bad.GetValue(), expected)
}

// ignore resets the named flags if they were set by environment variables, and reports whether there were any.
func (v *flagVariables) ignore(c *cobra.Command, names ...string) (found bool) {
	for _, name := range names {
		if f := c.Flags().Lookup(name); v.has(name) {
			_ = f.Value.Set(f.DefValue)
			f.Changed, found = false, true
			delete(v.flags, name)
		}
	}
	return found
}

// isGiven reports whether a flag is on the command line.
func (v *flagVariables) isGiven(cmd *cobra.Command, name string) bool {
	return cmd.Flags().Changed(name) && !v.has(name)
}

// has reports whether a flag has its value from a variable, or from what stands in for one.
func (v *flagVariables) has(name string) bool { return v.flags[name] }

// setAsVariable sets a flag that takes any text, as its variable would.
func (v *flagVariables) setAsVariable(cmd *cobra.Command, name, text string) {
	_ = cmd.Flags().Set(name, text)
	v.flags[name] = true
}

// setAsGiven sets a flag that takes any text, as the command line would.
func (v *flagVariables) setAsGiven(cmd *cobra.Command, name, text string) {
	_ = cmd.Flags().Set(name, text)
	delete(v.flags, name)
}
