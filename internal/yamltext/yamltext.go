// Package yamltext reads YAML that a user has written, with memory in proportion to the text.
//
// It uses only the parser of the library. The library's decoder, yaml.Node.Decode included, expands aliases and writes an error for each
// pair of equal keys, so a file of 80 kB can take gigabytes there.
package yamltext

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// maxMarks limits the characters that can begin a key or a value. The parser needs up to 500 bytes for each.
const maxMarks = 100_000

// ErrNoMapping is the error of Mapping for a node of another kind.
var ErrNoMapping = errors.New("expected keys with values")

// Parse returns the first document of a text, and whether anything but empty documents follows it.
func Parse(text string) (root *yaml.Node, more bool, _ error) {
	marks := 0
	for _, mark := range []string{":", ",", "-", "?", "[", "{"} {
		marks += strings.Count(text, mark)
	}
	switch {
	case !utf8.ValidString(text):
		return nil, false, errors.New("the text is not in UTF-8")
	case marks > maxMarks:
		return nil, false, fmt.Errorf("the text has more than %d of the characters :,-?[{", maxMarks)
	case strings.Contains(text, "%TAG"): // the parser copies its prefix into each node that uses it
		return nil, false, errors.New("the directive %TAG is not supported")
	}
	d := yaml.NewDecoder(strings.NewReader(text))
	var first, second yaml.Node
	if err := d.Decode(&first); err != nil && !errors.Is(err, io.EOF) {
		return nil, false, errors.New(strings.TrimPrefix(err.Error(), "yaml: "))
	}
	err := d.Decode(&second)
	return content(&first), !errors.Is(err, io.EOF) && (err != nil || !IsNull(&second)), nil
}

// content returns the node that a document or an alias stands for.
func content(n *yaml.Node) *yaml.Node {
	switch {
	case n.Kind == yaml.AliasNode:
		return n.Alias
	case n.Kind == yaml.DocumentNode && len(n.Content) == 1:
		return n.Content[0]
	}
	return n
}

// IsNull reports whether a node has no value.
func IsNull(n *yaml.Node) bool { return content(n).ShortTag() == "!!null" }

// Text returns the value of a scalar, and "" for null and for all other nodes.
func Text(n *yaml.Node) string {
	if n = content(n); n.Kind != yaml.ScalarNode || IsNull(n) {
		return ""
	}
	return n.Value
}

// Items returns the items of a list. Any other node is its own only item.
func Items(n *yaml.Node) []*yaml.Node {
	if n = content(n); n.Kind == yaml.SequenceNode {
		return n.Content
	}
	return []*yaml.Node{n}
}

// Mapping returns the values of a mapping by their keys, with those that it merges with <<.
func Mapping(n *yaml.Node) (map[string]*yaml.Node, error) {
	values := map[string]*yaml.Node{}
	return values, addKeys(values, n, map[*yaml.Node]bool{})
}

// addKeys adds the keys of a mapping that values lacks. It reads each mapping once, however many aliases lead to it.
func addKeys(values map[string]*yaml.Node, n *yaml.Node, visited map[*yaml.Node]bool) error {
	if n = content(n); n.Kind != yaml.MappingNode {
		return ErrNoMapping
	}
	if visited[n] {
		return nil
	}
	visited[n] = true
	lines := map[string]int{}
	var merged []*yaml.Node
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		switch line, repeated := lines[key.Value]; {
		case key.Kind != yaml.ScalarNode:
			return ErrNoMapping
		case repeated:
			return fmt.Errorf("line %d: mapping key %.40q already defined at line %d", key.Line, key.Value, line)
		case key.ShortTag() == "!!merge" && value.Kind == yaml.SequenceNode:
			merged = value.Content
		case key.ShortTag() == "!!merge":
			merged = []*yaml.Node{value}
		case values[key.Value] == nil:
			values[key.Value] = value
		}
		lines[key.Value] = key.Line
	}
	for _, other := range merged {
		if err := addKeys(values, other, visited); err != nil {
			return err
		}
	}
	return nil
}
