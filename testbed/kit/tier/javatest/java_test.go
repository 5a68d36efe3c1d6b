// Package javatest compiles the Java programs of all tests in CI. A test compiles its own program only when it runs, so an error in the
// program of a long story would otherwise show in a release.
package javatest

//tier:norace The test only starts the Java compiler.

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"baton/testbed/e2e/kafka"
)

// withOwnClassPath needs the jars of Kafka's tests. TestOneTestOfKafka compiles it in CI.
const withOwnClassPath = "testbed/e2e/kafkatests/java"

// inGoString matches a Java program in a raw string of Go, and the name of its class.
var inGoString = regexp.MustCompile("`(import java[^`]*\npublic class (\\w+)[^`]*)`")

func TestEveryJavaProgramCompiles(t *testing.T) {
	kafka.RequireSmallJava(t)
	root, err := kafka.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	sources, repository := map[string][]byte{}, os.DirFS(root)
	add := func(name string, text []byte) {
		if sources[name] != nil {
			t.Errorf("two programs have the name %s; rename one, because all are compiled together", name)
		}
		sources[name] = text
	}
	err = fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (name == withOwnClassPath || name == "testbed/e2e/logs" || name != "." && strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case path.Ext(name) != ".java" && path.Ext(name) != ".go":
			return nil
		}
		text, err := fs.ReadFile(repository, name)
		if path.Ext(name) == ".java" {
			add(d.Name(), text)
		}
		for _, m := range inGoString.FindAllSubmatch(text, -1) {
			add(string(m[2])+".java", m[1])
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if sources["IdleClients.java"] == nil || sources["ForgetfulStore.java"] == nil {
		t.Errorf("found only %d programs, without one that is known to be in a file or in a string", len(sources))
	}
	classpath, err := kafka.Fetch(t.Context(), kafka.DefaultVersion)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kafka.Compile(t.Context(), kafka.DefaultVersion, classpath, sources); err != nil {
		t.Error(err)
	}
}
