package main

import (
	"context"
	"embed"
	"io/fs"
	"path"

	"baton/testbed/e2e/kafka"
)

//go:embed java/*.java
var sources embed.FS

// services let JUnit find our classes.
var services = map[string]string{
	"META-INF/MANIFEST.MF": "Manifest-Version: 1.0\nPremain-Class: baton.Agent\n",
	"META-INF/services/org.junit.platform.launcher.TestExecutionListener": "baton.Recorder\n",
	"META-INF/services/org.junit.jupiter.api.extension.Extension":         "baton.Selection\n",
}

// buildAgent compiles our classes and packs them into a jar for -javaagent.
func buildAgent(ctx context.Context, version, classpath, jar string) error {
	files, err := fs.Glob(sources, "java/*.java")
	if err != nil {
		return err
	}
	texts := map[string][]byte{}
	for _, name := range files {
		if texts[path.Base(name)], err = sources.ReadFile(name); err != nil {
			return err
		}
	}
	classes, err := kafka.Compile(ctx, version+"-kafkatests", classpath, texts)
	if err != nil {
		return err
	}
	return kafka.PackJar(jar, classes, services)
}
