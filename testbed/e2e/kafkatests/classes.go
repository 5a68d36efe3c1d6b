package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"strings"
)

//go:embed classes.txt
var classList []byte

// classSetting is one line of classes.txt.
type classSetting struct{ class, key, value string }

func parseClasses(text []byte) ([]classSetting, error) {
	var all []classSetting
	for n, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 3 {
			return nil, fmt.Errorf("classes.txt:%d: want class, setting and value", n+1)
		}
		s := classSetting{fields[0], fields[1], strings.Join(fields[2:], " ")}
		if s.key == principalMap && !strings.Contains(s.value, "/") {
			return nil, fmt.Errorf("classes.txt:%d: %q is not LISTENER/PRINCIPAL=RESULT", n+1, s.value)
		}
		all = append(all, s)
	}
	return all, nil
}

const principalMap = "controller.principal.map"

// classesTSV is what the JVM reads: class, setting and value, with tabs between.
func classesTSV(all []classSetting) []byte {
	var b bytes.Buffer
	for _, s := range all {
		fmt.Fprintf(&b, "%s\t%s\t%s\n", s.class, s.key, s.value)
	}
	return b.Bytes()
}
