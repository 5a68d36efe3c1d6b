package clusters

import (
	"maps"
	"strings"
	"testing"
)

func findProd(text string) (*Cluster, error) {
	f, err := Parse("/home/ann/baton/clusters.yaml", []byte(text))
	if err != nil {
		return nil, err
	}
	return f.Find("prod", "/home/ann")
}

const prod = "clusters:\n  prod:\n    bootstrap-server: a:1,b:2\n    command-config: p\n"

func TestWaysToWriteACluster(t *testing.T) {
	want := map[string]string{"bootstrap-server": "a:1,b:2", "command-config": "/home/ann/baton/p"}
	for _, text := range []string{
		prod, "\ufeff" + strings.ReplaceAll(prod, "\n", " \r\n"), strings.ReplaceAll(prod, " ", "\u00a0"), "---\n" + prod + "---\n",
		prod + "  broken: 1\n  2024: {socket: s}\n",
		"clusters:\n  prod: # live\n    brokers:\n    - a:1\n    - b:2\n    --command-config: ~/baton/p",
		"common: &c {command_config: $HOME/baton/p}\nclusters:\n  prod:\n    <<: *c\n    bootstrap.servers: 'a:1,b:2'",
	} {
		if c, err := findProd(text); err != nil || !maps.Equal(c.Flags, want) {
			t.Errorf("%q: %+v, %v", text, c, err)
		}
	}
}

func TestMistakes(t *testing.T) {
	for _, c := range [][2]string{
		{"", `:1: expected "clusters:"`},
		{"sesame", `:1: expected "clusters:"`},
		{"prod:\n  socket: s", `expected "clusters:"`},
		{"clusters:\n  Prod: {socket: s}", `has no cluster "prod", only Prod`},
		{"clusters:\n  prod:\n    zookeeper=z:1", `:3: expected indented lines`},
		{"clusters:\n  prod: {ca: c}", "expected one of bootstrap-server"},
		{strings.ReplaceAll(prod, "  ", "\t"), "not with tabs"},
		{prod + "---\n" + prod, "one YAML document"},
		{prod + "  prod: {socket: s}", `"prod" already defined`},
		{prod + strings.Repeat("  prod:\n", 10_000), `"prod" already defined`},
		{prod + "    zookeeper: [&a " + strings.Repeat("z", 500_000) + strings.Repeat(",*a", 90_000) + "]", "zookeeper: expected at most"},
		{prod + "    zookeeper: [z, [z]]", "zookeeper: expected a value"},
		{prod + "    brokers: c:3", "bootstrap-server twice"},
		{prod + "    zookeper: z:1", `:5: unknown key "zookeper": expected zookeeper`},
		{prod + "    password: sesame", "in the file of command-config"},
		{prod + "    key: |\n      sesame\n      sesame", "key: expected a value on one line"},
		{prod + "    socket:", "socket: expected a value"},
		{prod + "    socket: s\n    address: a", "either address or socket"},
	} {
		if _, err := findProd(c[0]); err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q: %v, want %q", c[0], err, c[1])
		}
	}
}
