// Package clusters reads the file in which a user names clusters. The keys of a cluster are the flags for connections:
//
//	clusters:
//	  prod:
//	    bootstrap-server: kafka1:9093,kafka2:9093
//	    command-config: prod.properties
//
// Errors repeat no value, because a password may have been pasted into the file.
package clusters

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/internal/plaintext"
	"baton/internal/spelling"
	"baton/internal/yamltext"
)

// maxValueBytes limits a list, in which aliases can repeat a long text.
const maxValueBytes = 64 << 10

var (
	// Locations are the keys that say where a cluster is. A cluster without any has a command-config with bootstrap.servers.
	Locations = []string{"bootstrap-server", "zookeeper", "address", "socket", "config"}
	// Keys are all keys.
	Keys = slices.Concat(Locations, []string{"command-config", "cert", "key", "ca", "login-file"})

	lists   = []string{"bootstrap-server", "zookeeper"}
	paths   = []string{"socket", "config", "command-config", "cert", "key", "ca", "login-file"}
	aliases = map[string]string{"bootstrap-servers": "bootstrap-server", "brokers": "bootstrap-server", "zookeeper-connect": "zookeeper"}
)

// Cluster is one entry of the file.
type Cluster struct {
	Name  string
	Where string            // the file and the line
	Flags map[string]string // by key; no value is empty
}

// File is a parsed file. A mistake in one cluster does not affect the others.
type File struct {
	path    string
	entries map[string]*yaml.Node
}

// Parse reads the content of the file at a path.
func Parse(path string, data []byte) (*File, error) {
	f := &File{path: path}
	data, err := plaintext.File(path, data)
	if err != nil {
		return nil, err
	}
	text := strings.ReplaceAll(string(data), "\u00a0", " ") // a web page indents with these
	root, more, err := yamltext.Parse(text)
	switch {
	case err != nil && strings.Contains(text, "\t"):
		return nil, fmt.Errorf("%s: expected YAML: %w; indent with spaces, and not with tabs", path, err)
	case err != nil:
		return nil, fmt.Errorf("%s: expected YAML: %w", path, err)
	case more:
		return nil, fmt.Errorf("%s: expected one YAML document with all clusters, found more text after it", path)
	}
	const expected = `"clusters:", and below it an indented "NAME:" for each cluster`
	top, err := f.mapping(root, expected)
	if err != nil {
		return nil, err
	}
	f.entries, err = f.mapping(cmp.Or(top["clusters"], &yaml.Node{}), expected)
	return f, err
}

func (f *File) where(n *yaml.Node) string { return fmt.Sprintf("%s:%d", f.path, max(n.Line, 1)) }

// mapping returns the keys of a node, which has to have some.
func (f *File) mapping(n *yaml.Node, expected string) (map[string]*yaml.Node, error) {
	switch values, err := yamltext.Mapping(n); {
	case errors.Is(err, yamltext.ErrNoMapping), err == nil && len(values) == 0:
		return nil, fmt.Errorf("%s: expected %s", f.where(n), expected)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", f.path, err)
	default:
		return values, nil
	}
}

// Names returns the names of the clusters, sorted.
func (f *File) Names() []string { return ordered.Keys(f.entries) }

// Find returns the cluster with exactly this name. In its paths, ~ is home, and relative ones begin at the file's directory.
func (f *File) Find(name, home string) (*Cluster, error) {
	const shownNames = 20
	entry, ok := f.entries[name]
	if !ok {
		return nil, fmt.Errorf("%s has no cluster %q, only %s", f.path, name, phrase.Some(f.Names(), shownNames, len(f.entries)))
	}
	values, err := f.mapping(entry, fmt.Sprintf(`indented lines below "%s:", such as "bootstrap-server: kafka1:9092"`, name))
	if err != nil {
		return nil, err
	}
	c := &Cluster{Name: name, Where: f.where(entry), Flags: map[string]string{}}
	for _, written := range ordered.Keys(values) {
		key, value, err := setting(written, values[written])
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", f.where(values[written]), err)
		case c.Flags[key] != "":
			return nil, fmt.Errorf("%s: cluster %s has %s twice", f.where(values[written]), name, key)
		case slices.Contains(paths, key):
			value = f.resolve(value, home)
		}
		c.Flags[key] = value
	}
	switch {
	case !c.Has(Locations...) && !c.Has("command-config"):
		return nil, fmt.Errorf("%s: cluster %s: expected one of %s", c.Where, name, strings.Join(Locations, ", "))
	case c.Has("address") && c.Has("socket"):
		return nil, fmt.Errorf("%s: cluster %s: expected either address or socket", c.Where, name)
	}
	return c, nil
}

// Has reports whether the cluster has one of some keys.
func (c *Cluster) Has(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return c.Flags[key] != "" })
}

// setting returns the flag that a key means, and its value.
func setting(written string, n *yaml.Node) (key, value string, err error) {
	key = strings.TrimLeft(strings.NewReplacer("_", "-", ".", "-").Replace(strings.ToLower(written)), "-")
	if key = cmp.Or(aliases[key], key); !slices.Contains(Keys, key) {
		written, _, _ = strings.Cut(written, "=")
		return "", "", fmt.Errorf("unknown key %.40q: expected %s", written,
			cmp.Or(spelling.Nearest(key, Keys), "one of "+strings.Join(Keys, ", ")+"; TLS and SASL are in the file of command-config"))
	}
	if !slices.Contains(lists, key) {
		value = yamltext.Text(n)
	} else if value, err = joined(n); err != nil {
		return "", "", fmt.Errorf("%s: %w", written, err)
	}
	if value = strings.TrimSpace(value); value == "" || strings.Contains(value, "\n") && !slices.Contains(lists, key) {
		return "", "", fmt.Errorf("%s: expected a value on one line, as for --%s", written, key)
	}
	return key, value, nil
}

// joined returns a value, or the items of a list with commas between them.
func joined(n *yaml.Node) (string, error) {
	var items []string
	size := 0
	for _, item := range yamltext.Items(n) {
		text := yamltext.Text(item)
		switch size += len(text); {
		case size > maxValueBytes:
			return "", fmt.Errorf("expected at most %d bytes", maxValueBytes)
		case text != "":
			items = append(items, text)
		case !yamltext.IsNull(item):
			return "", errors.New("expected a value on one line, or a list of such values")
		}
	}
	return strings.Join(items, ","), nil
}

func (f *File) resolve(path, home string) string {
	for _, prefix := range []string{"~/", "$HOME/", "${HOME}/"} {
		if rest, ok := strings.CutPrefix(path, prefix); ok && home != "" {
			return filepath.Join(home, rest)
		}
	}
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(f.path), path)
}
