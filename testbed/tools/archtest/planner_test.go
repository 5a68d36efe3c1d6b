package archtest

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"iter"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
)

// plannerLayers are the packages in controller/planner/internal. Each one may import only those after it.
var plannerLayers = []string{"clients", "insync", "forget", "restore", "topics",
	"jobs", "elections", "reassign", "deletion", "logs", "brokers", "kernel", "outbox"}

const plannerParts = "controller/planner/internal/"

func plannerRules() (rs []rule) {
	for i, layer := range plannerLayers {
		r := in(plannerParts+layer).ban("the planner's packages import only downwards", "baton/controller/planner")
		for _, below := range plannerLayers[i+1:] {
			r = r.allow("baton/" + plannerParts + below)
		}
		rs = append(rs, r)
	}
	return rs
}

func TestPlannerImportsDownwards(t *testing.T) {
	var found []string
	for _, dir := range packagesIn(t, "controller/planner/internal") {
		found = append(found, path.Base(dir))
	}
	if slices.Sort(found); !slices.Equal(found, slices.Sorted(slices.Values(plannerLayers))) {
		t.Errorf("controller/planner/internal has the packages %v, and plannerLayers %v", found, plannerLayers)
	}
	checkImports(t, plannerRules())
}

// compiledImports reads the packages that the planner and its readers import from the build cache.
var compiledImports = sync.OnceValues(func() (types.Importer, error) {
	out, err := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}",
		"baton/analysis/...").Output()
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }), err
})

// TestOutboxCallsNoArea: it cannot import the areas, and nothing that they give it is a function.
func TestOutboxCallsNoArea(t *testing.T) {
	imports, err := compiledImports()
	if err != nil {
		t.Fatal(err)
	}
	outbox, err := imports.Import("baton/controller/planner/internal/outbox")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range callbacksOf(outbox.Scope()) {
		t.Errorf("outbox.%s is a function or has methods: pass a value, or return a fact", name)
	}
	kernel, err := imports.Import("baton/controller/planner/internal/kernel")
	if err != nil || !slices.Contains(callbacksOf(kernel.Scope()), "Write.then") {
		t.Errorf("the function that the kernel's Write is given is not found: %v", err)
	}
}

// callbacksOf lists the parameters and exported fields through which a package could call back.
func callbacksOf(scope *types.Scope) (found []string) {
	check := func(name string, vars iter.Seq[*types.Var]) {
		for v := range vars {
			_, function := v.Type().Underlying().(*types.Signature)
			methods, isInterface := v.Type().Underlying().(*types.Interface)
			if (function || isInterface && !methods.Empty()) && (!v.IsField() || v.Exported()) {
				found = append(found, name+"."+v.Name())
			}
		}
	}
	for _, name := range scope.Names() {
		switch t := scope.Lookup(name).Type().Underlying().(type) {
		case *types.Signature:
			if token.IsExported(name) { // the export data also has private functions that generic code calls
				check(name, t.Params().Variables())
			}
		case *types.Struct:
			check(name, t.Fields())
			for m := range types.NewMethodSet(types.NewPointer(scope.Lookup(name).Type())).Methods() {
				if m.Obj().Exported() {
					check(m.Obj().Name(), m.Obj().(*types.Func).Signature().Params().Variables())
				}
			}
		}
	}
	return found
}
