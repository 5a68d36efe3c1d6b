package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const definitions = `
config.providers=file,dir, env,vault,none
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.vault.class=com.example.VaultConfigProvider
`

// providerFiles creates a configuration file with the text and some files for config providers.
func providerFiles(t *testing.T, text string) (dir string, load func() (*Config, []Warning, error)) {
	t.Helper()
	dir = t.TempDir()
	for name, content := range map[string]string{
		"values.properties": "partitions=7\nhosts = zk1:2181,zk2:2181\nname=Z\u00fcrich \U0001f41f \\u00fc\\\u00fc\nsecret=" + marker + "\ncolon\\:key=5\n",
		"latin1.properties": "name=Z\xfcrich\n", "broken.properties": "secret=" + marker + "\\u12\n",
		"files/rack": "rack-a\n", "files/secret": marker, "files/sub/x": "", "allowed/rack": "rack-b", "outside": marker,
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(minimal+definitions+text, "DIR", dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir, func() (*Config, []Warning, error) {
		return Load(file, nil, []string{"PARTITIONS=8", "SECRET=" + marker, "EMPTY="})
	}
}

func TestConfigProviders(t *testing.T) {
	dir, load := providerFiles(t, "num.partitions=${file:DIR/values.properties:partitions}\nzookeeper.connect=${file:DIR/values.properties:hosts}/kafka\n"+
		"broker.rack=${dir:DIR/files:rack}\nmin.insync.replicas=${env:PARTITIONS}\ninstance.name=${file:DIR/values.properties:name}${env:EMPTY}-${env:PARTITIONS}\n"+
		"offsets.topic.num.partitions=${file:DIR/values.properties:colon:key}\nssl.key.password=${vault:x:y}\n")
	c, warnings, err := load()
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range warnings {
		if strings.Contains(w.Text, "config.providers") {
			t.Errorf("the keys of config providers are used: %s", w.Text)
		}
	}
	if c.files.NumPartitions != 7 || fmt.Sprint(c.ZooKeeperServers) != "[zk1:2181 zk2:2181]" || c.ZooKeeperChroot != "/kafka" || c.Rack != "rack-a" ||
		c.files.MinInsyncReplicas != 8 || c.InstanceName != "Z\u00fcrich \U0001f41f \u00fc\u00fc-8" || c.files.OffsetsTopic.Partitions != 5 {
		t.Errorf("%+v", c)
	}
	for _, e := range c.Effective(c.Cluster(nil)) {
		if e.Key == "num.partitions" && (e.Value != "${file:"+dir+"/values.properties:partitions}" || e.Origin != OriginFileProvider) {
			t.Errorf("%+v", e)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "values.properties"), []byte("partitions=9\nhosts=zk1:2181,zk2:2181\nname=x\ncolon\\:key=5"), 0o600); err != nil {
		t.Fatal(err)
	}
	next, _, err := load()
	if err != nil {
		t.Fatal(err)
	}
	if applied, restart := c.Reloadable(next); fmt.Sprint(applied, restart) != "[num.partitions: changed] [instance.name: changed]" || c.Reload(next).files.NumPartitions != 9 {
		t.Errorf("%v %v", applied, restart)
	}
}

func TestConfigProviderErrors(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"no class", "num.partitions=${none:a}", "config.providers.none.class, the class of config provider none, to be set"},
		{"Java class", "num.partitions=${vault:a:b}", "a config provider of class FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider"},
		{"no file", "num.partitions=${file:/none:b}", "a readable properties file: open /none: no such file or directory (config provider file)"},
		{"a directory", "num.partitions=${file:DIR:b}", "a readable properties file: read "},
		{"no key", "num.partitions=${file:DIR/values.properties:b}", `key "b" in `},
		{"no path", "num.partitions=${file:b}", "the path of a properties file: ${file:PATH:KEY}"},
		{"not UTF-8", "num.partitions=${file:DIR/latin1.properties:name}", "is not in UTF-8"},
		{"broken file", "num.partitions=${file:DIR/broken.properties:secret}", `broken.properties:1: malformed \u escape`},
		{"wrong value", "num.partitions=${file:DIR/values.properties:secret}", "expected an integer of at least 1, from the config provider"},
		{"wrong listener", "advertised.listeners=${env:SECRET}", `expected NAME://host:port, comma-separated`},
		{"wrong name", "inter.broker.listener.name=${env:SECRET}", "expected a name that is in listener.security.protocol.map"},
		{"wrong ZooKeeper", "zookeeper.connect=${env:SECRET} x", `with an optional /chroot at the end; found "[hidden]"`},
		{"no variable", "num.partitions=${env:NONE}", "environment variable NONE to be set"},
		{"variable with a path", "num.partitions=${env:a:PARTITIONS}", "${env:VARIABLE} without a path"},
		{"no file in the directory", "num.partitions=${dir:DIR/files:none}", "files/none: no such file or directory"},
		{"out of the directory", "num.partitions=${dir:DIR/files:../outside}", "the name of a file in "},
		{"directory in the directory", "num.partitions=${dir:DIR/files:sub}", "is not a regular file"},
		{"directory without a path", "num.partitions=${dir:rack}", "the path of a directory: ${dir:PATH:FILE}"},
		{"nested", "num.partitions=${file:DIR/${env:PARTITIONS}:b}", "without another ${…} inside"},
		{"one without an end", "num.partitions=${env:PARTITIONS}${env:PARTITIONS", "expected an integer of at least 1, from the config provider"},
		{"not allowed", "broker.rack=${dir:DIR/files:rack}\nconfig.providers.dir.param.allowed.paths=DIR/allowed", "a path that config.providers.dir.param.allowed.paths allows"},
		{"not allowed with ..", "broker.rack=${dir:DIR/allowed/../files:rack}\nconfig.providers.dir.param.allowed.paths=DIR/allowed", "a path that config.providers.dir.param.allowed.paths allows"},
		{"relative allowed path", "broker.rack=${dir:DIR/files:rack}\nconfig.providers.dir.param.allowed.paths=files", "absolute paths in config.providers.dir.param.allowed.paths"},
		{"missing allowed path", "broker.rack=${file:DIR/values.properties:name}\nconfig.providers.file.param.allowed.paths=/none", "existing paths in config.providers.file.param.allowed.paths"},
		{"variable not allowed", "broker.rack=${env:SECRET}\nconfig.providers.env.param.allowlist.pattern=SEC", "an environment variable that config.providers.env.param.allowlist.pattern allows"},
		{"wrong pattern", "broker.rack=${env:SECRET}\nconfig.providers.env.param.allowlist.pattern=(?!x)", "a regular expression in config.providers.env.param.allowlist.pattern"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, load := providerFiles(t, tt.text+"\n")
			_, warnings, err := load()
			checkErrors(t, err, tt.want)
			checkHidden(t, "output", fmt.Sprint(warnings, err))
			key, _, _ := strings.Cut(tt.text, "=")
			if err != nil && !strings.Contains(err.Error(), ": "+key+`="${`) {
				t.Errorf("the key is missing in %v", err)
			}
		})
	}
}

// TestOrdinaryText: brokers resolve only references to providers that config.providers lists.
func TestOrdinaryText(t *testing.T) {
	for text, warned := range map[string]bool{"a${b}c": false, "${other:a}": true, "${": false, "${:a}": false} {
		_, load := providerFiles(t, "instance.name="+text+"\n")
		c, warnings, err := load()
		if err != nil || c.InstanceName != text || strings.Contains(fmt.Sprint(warnings), "not in config.providers") != warned {
			t.Errorf("%s: %v, %v, %v", text, c, warnings, err)
		}
	}
}

// The id of the broker is compared with Baton's, so it is resolved, too. A variable may be set only for the broker.
func TestBrokerIDFromAConfigProvider(t *testing.T) {
	_, load := providerFiles(t, "broker.id=${env:ID}\n")
	_, warnings, err := load()
	checkErrors(t, err, "expected separate listeners for Baton")
	if text := fmt.Sprint(warnings); !strings.Contains(text, `broker.id="${env:ID}" is not compared with node.id: expected environment variable ID to be set`) {
		t.Error(text)
	}
	_, load = providerFiles(t, "broker.id=${file:DIR/values.properties:partitions}\nnode.id=7\n")
	_, _, err = load()
	checkErrors(t, err, "expected separate listeners for Baton", "broker.id is 7 in the same file")
}

func TestAllowedByConfigProviders(t *testing.T) {
	_, load := providerFiles(t, "broker.rack=${dir:DIR/allowed:rack}\nnum.partitions=${env:PARTITIONS}\n"+
		"config.providers.dir.param.allowed.paths=/tmp,DIR/allowed\nconfig.providers.env.param.allowlist.pattern=PART.*|X\n")
	if c, _, err := load(); err != nil || c.Rack != "rack-b" || c.files.NumPartitions != 8 {
		t.Errorf("%+v, %v", c, err)
	}
}
