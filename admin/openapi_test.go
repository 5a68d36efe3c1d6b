package admin

import (
	"cmp"
	"encoding"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"
)

// object is a JSON object.
type object = map[string]any

// apiDocument is the OpenAPI description of the examples.
type apiDocument struct {
	paths    object
	schemas  object
	names    map[reflect.Type]string
	nullable map[string]bool              // schemas in whose place null can be
	comments map[string]map[string]string // by package directory, then by type and field
}

func newOpenAPI() *apiDocument {
	return &apiDocument{paths: object{}, schemas: object{}, names: map[reflect.Type]string{}, nullable: map[string]bool{},
		comments: map[string]map[string]string{}}
}

// add describes a request.
func (x *apiDocument) add(t *testing.T, e example) {
	t.Helper()
	method, path, _ := strings.Cut(e.route, " ")
	operation := object{"summary": strings.ReplaceAll(e.text, "[snapshot format](snapshot.md)", "snapshot format"),
		"parameters": parametersOf(t, path, e)}
	responses := object{"default": response("Failure", "application/json", reference("Error"))}
	operation["responses"] = responses
	switch {
	case method == "POST":
		var sent any
		if err := json.Unmarshal([]byte(e.send), &sent); err != nil {
			t.Fatalf("%s: %v", e.route, err)
		}
		operation["requestBody"] = object{"required": true,
			"content": object{"application/json": object{"schema": reference("Command"), "example": sent}}}
		responses["200"] = response("One such object on each line: first the progress, then one with `done`. "+
			"The command was refused or has failed if that one has `error`.", "application/x-ndjson", x.line(t, e.body))
	case e.body != nil:
		responses["200"] = response("Success", "application/json", x.value(t, reflect.TypeOf(e.body)))
	case e.media != "":
		responses["200"] = response("Success", e.media, object{"type": "string"})
	default:
		t.Errorf("the example for %s needs the type of its body, or a media type", e.route)
	}
	if e.isProbe {
		responses["503"] = response("The reason", e.media, object{"type": "string"})
	}
	if x.paths[path] == nil {
		x.paths[path] = object{}
	}
	x.paths[path].(object)[strings.ToLower(method)] = operation
}

// parametersOf describes the parameters of a request, with their values in its example.
func parametersOf(t *testing.T, path string, e example) []object {
	t.Helper()
	parameters := []object{}
	if e.query == "" && !strings.Contains(path, "{") {
		return parameters
	}
	sent, err := url.Parse(e.send)
	if err != nil {
		t.Fatalf("%s: %v", e.route, err)
	}
	for i, part := range strings.Split(path, "/") {
		if name := strings.Trim(part, "{}"); name != part {
			parameters = append(parameters, object{"name": name, "in": "path", "required": true, "schema": object{"type": "string"},
				"example": strings.Split(sent.Path, "/")[i]})
		}
	}
	for line := range strings.Lines(e.query) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), ": ")
		p := object{"name": name, "in": "query", "description": text, "schema": object{"type": "string"}}
		if sent.Query().Has(name) {
			p["example"] = sent.Query().Get(name)
		}
		parameters = append(parameters, p)
	}
	return parameters
}

func response(text, media string, schema object) object {
	return object{"description": text, "content": object{media: object{"schema": schema}}}
}

func reference(name string) object { return object{"$ref": "#/components/schemas/" + name} }

// line describes a Line whose result has the type of a value. For nil, it has no result.
func (x *apiDocument) line(t *testing.T, result any) object {
	t.Helper()
	name, properties := "Line", object{}
	x.properties(t, reflect.TypeFor[Line](), properties)
	if delete(properties, "result"); result != nil {
		of := reflect.TypeOf(result)
		properties["result"] = x.value(t, of)
		if of.Kind() == reflect.Slice {
			name, of = "List"+name, of.Elem()
		}
		name = x.names[of] + name
	}
	x.schemas[name] = object{"type": "object", "properties": properties}
	return reference(name)
}

func (x *apiDocument) text(t *testing.T) string {
	t.Helper()
	// These come last, so that their parts take no name from a schema of an earlier release.
	x.schema(t, reflect.TypeFor[errorBody]())
	x.schema(t, reflect.TypeFor[body]())
	for name := range x.nullable {
		x.schemas[name].(object)["nullable"] = true
	}
	text, err := json.MarshalIndent(object{
		"openapi": "3.0.3", "info": object{"title": "Baton", "version": "v1", "description": "The HTTP API of Baton, a controller for Kafka clusters that use ZooKeeper."},
		"paths": x.paths, "components": object{"schemas": x.schemas},
	}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(text) + "\n"
}

// value describes a type, and the null that encoding/json writes for nil.
func (x *apiDocument) value(t *testing.T, of reflect.Type) object {
	t.Helper()
	schema := x.schema(t, of)
	if k := of.Kind(); k != reflect.Pointer && k != reflect.Slice && k != reflect.Map {
		return schema
	}
	// In OpenAPI 3.0.3, nullable counts only beside a type, and not beside a reference. Each part of an allOf has to allow null, too.
	if ref, ok := schema["$ref"].(string); ok {
		x.nullable[filepath.Base(ref)], schema = true, object{"type": "object", "allOf": []object{schema}}
	}
	schema["nullable"] = true
	return schema
}

// schema describes a type. Structs have a name and are described once.
func (x *apiDocument) schema(t *testing.T, of reflect.Type) object {
	t.Helper()
	switch pointer := reflect.PointerTo(of); {
	case of == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case of == reflect.TypeFor[json.RawMessage]():
		return object{"type": "object"}
	case pointer.Implements(reflect.TypeFor[json.Marshaler]()), pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		t.Fatalf("%v has its own JSON: describe it in admin/openapi_test.go", of)
	}
	switch of.Kind() {
	case reflect.Pointer:
		return x.schema(t, of.Elem())
	case reflect.Slice, reflect.Array:
		return object{"type": "array", "items": x.value(t, of.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": x.value(t, of.Elem())}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Interface:
		return object{}
	case reflect.Float32, reflect.Float64:
		return object{"type": "number", "format": "double"}
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Uint8, reflect.Uint16:
		return object{"type": "integer", "format": "int32"}
	case reflect.Struct:
	default: // without a format, generated clients have 32 bits
		return object{"type": "integer", "format": "int64"}
	}
	name := x.names[of]
	if name == "" {
		name = x.name(of)
		x.names[of] = name
		x.schemas[name] = object{} // the type may contain itself
		properties := object{}
		x.properties(t, of, properties)
		x.schemas[name] = object{"type": "object", "properties": properties}
	}
	return reference(name)
}

// name returns the name of a type, with its package if another type has the same one.
func (x *apiDocument) name(of reflect.Type) string {
	switch of {
	case reflect.TypeFor[errorBody]():
		return "Error"
	case reflect.TypeFor[body]():
		return "Command"
	}
	name, parameter, generic := strings.Cut(of.Name(), "[")
	if generic {
		name += strings.ToUpper(parameter[:1]) + strings.TrimSuffix(parameter[1:], "]")
	}
	// Released schemas have some of the names of the job's types and of entry.Info, and must keep them.
	if pkg := filepath.Base(of.PkgPath()); x.schemas[name] != nil || pkg == "job" || pkg+name == "entryInfo" {
		if pkg == "unknownlogs" { // the name of a schema does not follow a renamed package
			pkg = "unknown"
		}
		name = strings.ToUpper(pkg[:1]) + pkg[1:] + name
	}
	return name
}

func (x *apiDocument) properties(t *testing.T, of reflect.Type, out object) {
	t.Helper()
	keys := map[string]string{} // by field
	for f := range of.Fields() {
		keys[f.Name], _, _ = strings.Cut(f.Tag.Get("json"), ",")
	}
	for f := range of.Fields() {
		key := keys[f.Name]
		switch {
		case f.Anonymous && key == "":
			embedded := f.Type
			if embedded.Kind() == reflect.Pointer {
				embedded = embedded.Elem()
			}
			x.properties(t, embedded, out)
		case f.IsExported() && key != "-":
			describe := x.value
			if strings.Contains(f.Tag.Get("json"), ",omit") { // nil is left out
				describe = x.schema
			}
			schema := describe(t, f.Type)
			if text := described(x.comment(t, of, f.Name), f.Name, keys); text != "" {
				if schema["$ref"] != nil {
					schema = object{"allOf": []object{schema}}
				}
				schema["description"] = text
			}
			out[cmp.Or(key, f.Name)] = schema
		}
	}
}

var camelCase = regexp.MustCompile(`\b[A-Z][A-Za-z]*[a-z][A-Za-z]*\b`)

// described turns the comment of a field into a description: it begins without the field's name, and has the keys of other fields.
func described(comment, field string, keys map[string]string) string {
	for _, verb := range []string{" is ", " are ", " has ", " lists ", " names ", ": "} {
		if rest, ok := strings.CutPrefix(comment, field+verb); ok {
			comment = strings.ToUpper(rest[:1]) + rest[1:]
			break
		}
	}
	return camelCase.ReplaceAllStringFunc(comment, func(word string) string {
		if key := keys[word]; key != "" && key != "-" && len(word) > 1 && !strings.HasPrefix(comment, word+" ") {
			return key
		}
		return word
	})
}

// comment returns the comment of a field.
func (x *apiDocument) comment(t *testing.T, of reflect.Type, field string) string {
	t.Helper()
	dir := filepath.Join("..", strings.TrimPrefix(of.PkgPath(), "baton/"))
	if x.comments[dir] == nil {
		all := map[string]string{}
		x.comments[dir] = all
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool {
				spec, ok := n.(*ast.TypeSpec)
				if !ok {
					return true
				}
				if s, ok := spec.Type.(*ast.StructType); ok {
					for _, f := range s.Fields.List {
						for _, id := range f.Names {
							all[spec.Name.Name+"."+id.Name] = strings.Join(strings.Fields(f.Doc.Text()+" "+f.Comment.Text()), " ")
						}
					}
				}
				return false
			})
		}
	}
	name, _, _ := strings.Cut(of.Name(), "[")
	return x.comments[dir][name+"."+field]
}
