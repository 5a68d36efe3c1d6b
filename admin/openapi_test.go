package admin

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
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
	comments map[string]map[string]string // by package directory, then by type and field
}

func newOpenAPI() *apiDocument {
	return &apiDocument{paths: object{}, schemas: object{}, names: map[reflect.Type]string{}, comments: map[string]map[string]string{}}
}

// add describes a request. Its example response must have no other keys than the description.
func (x *apiDocument) add(t *testing.T, e example, exchange string) {
	t.Helper()
	method, path, _ := strings.Cut(e.route, " ")
	parameters := []object{}
	for _, m := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(path, -1) {
		parameters = append(parameters, object{"name": m[1], "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for line := range strings.Lines(e.query) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), ": ")
		parameters = append(parameters, object{"name": name, "in": "query", "description": text, "schema": object{"type": "string"}})
	}
	response := object{"description": "Success"}
	if e.body != nil {
		schema := x.schema(t, reflect.TypeOf(e.body))
		response["content"] = object{"application/json": object{"schema": schema}}
		if _, body, ok := strings.Cut(exchange, "\nHTTP 200\n"); ok && method == "GET" {
			var found any
			if err := json.Unmarshal([]byte(body), &found); err != nil {
				t.Fatalf("%s: %v", e.route, err)
			}
			x.conforms(t, e.route, schema, found)
		}
	}
	operation := object{"summary": strings.ReplaceAll(e.text, "[snapshot format](snapshot.md)", "snapshot format"), "parameters": parameters, "responses": object{"200": response}}
	if method == "POST" {
		var body any
		if err := json.Unmarshal([]byte(e.send), &body); err != nil {
			t.Fatalf("%s: %v", e.route, err)
		}
		operation["requestBody"] = object{"content": object{"application/json": object{"schema": object{"type": "object"}, "example": body}}}
	}
	if x.paths[path] == nil {
		x.paths[path] = object{}
	}
	x.paths[path].(object)[strings.ToLower(method)] = operation
}

// conforms reports keys of a response that its schema does not have.
func (x *apiDocument) conforms(t *testing.T, at string, schema object, found any) {
	t.Helper()
	if ref, ok := schema["$ref"].(string); ok {
		schema = x.schemas[filepath.Base(ref)].(object)
	}
	switch found := found.(type) {
	case []any:
		items, ok := schema["items"].(object)
		if !ok {
			t.Errorf("%s is a list: openapi.json has %v", at, schema)
			return
		}
		for _, one := range found {
			x.conforms(t, at+"[]", items, one)
		}
	case object:
		properties, _ := schema["properties"].(object)
		for key, value := range found {
			described, _ := properties[key].(object)
			switch more := schema["additionalProperties"]; {
			case described != nil:
				if all, ok := described["allOf"].([]object); ok {
					described = all[0]
				}
				x.conforms(t, at+"."+key, described, value)
			case more != nil:
				x.conforms(t, at+"."+key, more.(object), value)
			default:
				t.Errorf("openapi.json lacks %s.%s", at, key)
			}
		}
	}
}

func (x *apiDocument) text(t *testing.T) string {
	t.Helper()
	text, err := json.MarshalIndent(object{
		"openapi": "3.0.3", "info": object{"title": "Baton", "version": "v1", "description": "The HTTP API of Baton, a controller for Kafka clusters that use ZooKeeper."},
		"paths": x.paths, "components": object{"schemas": x.schemas},
	}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(text) + "\n"
}

// schema describes a type. Structs have a name and are described once.
func (x *apiDocument) schema(t *testing.T, of reflect.Type) object {
	t.Helper()
	switch {
	case of == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case of == reflect.TypeFor[json.RawMessage]():
		return object{}
	}
	switch of.Kind() {
	case reflect.Pointer:
		return x.schema(t, of.Elem())
	case reflect.Slice, reflect.Array:
		return object{"type": "array", "items": x.schema(t, of.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": x.schema(t, of.Elem())}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Interface:
		return object{}
	case reflect.Float32, reflect.Float64:
		return object{"type": "number"}
	case reflect.Struct:
	default:
		return object{"type": "integer"}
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
	return object{"$ref": "#/components/schemas/" + name}
}

// name returns the name of a type, with its package if another type has the same one.
func (x *apiDocument) name(of reflect.Type) string {
	name, parameter, generic := strings.Cut(of.Name(), "[")
	if generic {
		name += strings.ToUpper(parameter[:1]) + strings.TrimSuffix(parameter[1:], "]")
	}
	// Released schemas have some of the names of the job's types, and must keep them.
	if pkg := filepath.Base(of.PkgPath()); x.schemas[name] != nil || pkg == "job" {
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
		case f.IsExported() && key != "-" && key != "":
			schema := x.schema(t, f.Type)
			if text := described(x.comment(t, of, f.Name), f.Name, keys); text != "" {
				if schema["$ref"] != nil {
					schema = object{"allOf": []object{schema}}
				}
				schema["description"] = text
			}
			out[key] = schema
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
