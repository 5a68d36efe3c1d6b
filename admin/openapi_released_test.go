package admin

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

const releasedSchemas = "testdata/released_schemas.txt"

var pinSchemas = flag.String("pin-schemas", "", "for make released-schemas: write the names in this openapi.json to "+releasedSchemas)

// Generated clients have a type for each schema. Its name comes from the Go type that TestReference meets first, so a new type can take it.
func TestReleasedSchemasKeepTheirNamesAndFields(t *testing.T) {
	if *pinSchemas != "" {
		document, err := os.ReadFile(*pinSchemas)
		if err == nil {
			err = os.WriteFile(releasedSchemas, []byte(strings.Join(schemaLines(t, document), "\n")+"\n"), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	now := schemaLines(t, openAPI)
	released, err := os.ReadFile(releasedSchemas)
	if err != nil || len(released) == 0 {
		t.Fatalf("%s is missing or empty: %v", releasedSchemas, err)
	}
	for line := range strings.Lines(string(released)) {
		if _, found := slices.BinarySearch(now, strings.TrimSpace(line)); !found {
			t.Errorf("openapi.json no longer has %q: give the new type another name in apiDocument.name", strings.TrimSpace(line))
		}
	}
}

// apiSchema is the part of a schema that determines a type in a generated client.
type apiSchema struct {
	Ref                         string `json:"$ref"`
	Type, Format                string
	AllOf                       []*apiSchema
	Items, AdditionalProperties *apiSchema
	Properties                  map[string]*apiSchema
}

func (s *apiSchema) String() string {
	switch {
	case s.Ref != "":
		return path.Base(s.Ref)
	case len(s.AllOf) > 0:
		return s.AllOf[0].String()
	case s.Items != nil:
		return "[]" + s.Items.String()
	case s.AdditionalProperties != nil:
		return "map " + s.AdditionalProperties.String()
	}
	return strings.TrimSpace(s.Type + " " + s.Format)
}

// schemaLines returns a sorted line for each schema, for each of its fields, and for each response.
func schemaLines(t *testing.T, document []byte) (lines []string) {
	t.Helper()
	var d struct {
		Components struct{ Schemas map[string]*apiSchema }
		Paths      map[string]map[string]struct {
			Responses map[string]struct {
				Content map[string]struct{ Schema *apiSchema }
			}
		}
	}
	if err := json.Unmarshal(document, &d); err != nil {
		t.Fatal(err)
	}
	for name, s := range d.Components.Schemas {
		lines = append(lines, name)
		for key, field := range s.Properties {
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s.%s %v", name, key, field)))
		}
	}
	for route, methods := range d.Paths {
		for method, operation := range methods {
			for _, content := range operation.Responses["200"].Content {
				lines = append(lines, fmt.Sprintf("%s %s %v", route, method, content.Schema))
			}
		}
	}
	slices.Sort(lines)
	return lines
}
