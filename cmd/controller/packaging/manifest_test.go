package packaging

// This file reads kubernetes.yaml, and does with it what a kubelet does.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const namespace = "kafka"

type manifest struct {
	objects  []map[string]any
	settings string // baton.properties
	service  struct {
		PublishNotReadyAddresses bool `yaml:"publishNotReadyAddresses"`
	}
	set       statefulSet
	container container
}

type statefulSet struct {
	Replicas    int
	ServiceName string `yaml:"serviceName"`
	Template    struct {
		Spec struct {
			Grace    int `yaml:"terminationGracePeriodSeconds"`
			Security struct {
				User    uint32 `yaml:"runAsUser"`
				Group   uint32 `yaml:"runAsGroup"`
				FSGroup uint32 `yaml:"fsGroup"`
			} `yaml:"securityContext"`
			Containers []container
		}
	}
	Claims []struct{ Metadata struct{ Name string } } `yaml:"volumeClaimTemplates"`
}

type container struct {
	Env []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
	Mounts    []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
}

type probe struct {
	Get   struct{ Scheme, Path, Port string } `yaml:"httpGet"`
	Delay int                                 `yaml:"initialDelaySeconds"`
}

func readManifest(t *testing.T) *manifest {
	t.Helper()
	m := &manifest{}
	for d := yaml.NewDecoder(strings.NewReader(read(t, "kubernetes.yaml"))); ; {
		var whole yaml.Node
		err := d.Decode(&whole)
		if errors.Is(err, io.EOF) {
			m.container = m.set.Template.Spec.Containers[0]
			return m
		}
		var object map[string]any
		var parts struct {
			Data map[string]string
			Spec yaml.Node
		}
		must(t, errors.Join(err, whole.Decode(&object), whole.Decode(&parts)))
		switch m.objects = append(m.objects, object); object["kind"] {
		case "ConfigMap":
			m.settings = parts.Data["baton.properties"]
		case "Service":
			must(t, parts.Spec.Decode(&m.service))
		case "StatefulSet":
			must(t, parts.Spec.Decode(&m.set))
		}
	}
}

func podName(index int) string { return fmt.Sprint("baton-", index) }

// environment returns the variables of a pod.
func (m *manifest) environment(t *testing.T, index int) (env []string) {
	t.Helper()
	fields := map[string]string{"metadata.name": podName(index), "metadata.namespace": namespace,
		"metadata.labels['apps.kubernetes.io/pod-index']": strconv.Itoa(index)}
	for _, v := range m.container.Env {
		value := cmp.Or(v.Value, fields[v.From.Field.Path])
		if value == "" {
			t.Fatalf("the tests do not know the value of %s", v.Name)
		}
		env = append(env, v.Name+"="+value)
	}
	return env
}

// claimed returns where the persistent volume is mounted.
func (m *manifest) claimed(t *testing.T) string {
	t.Helper()
	for _, mount := range m.container.Mounts {
		if mount.Name == m.set.Claims[0].Metadata.Name {
			return mount.Path
		}
	}
	t.Fatal("the persistent volume is not mounted")
	return ""
}

// port returns the number of a port that has a name.
func (m *manifest) port(name string) string {
	for _, p := range m.container.Ports {
		if p.Name == name {
			return strconv.Itoa(p.Number)
		}
	}
	return name
}

// send sends a probe to a port of a pod.
func (p probe) send(client *http.Client, host, port string) error {
	scheme := "http"
	if p.Get.Scheme == "HTTPS" {
		scheme = "https"
	}
	resp, err := client.Get(scheme + "://" + net.JoinHostPort(host, port) + p.Get.Path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s: status %d: %s", p.Get.Path, resp.StatusCode, bytes.TrimSpace(body))
	}
	return nil
}

// mountVolume does what a kubelet does for the fsGroup of each new pod.
func mountVolume(t *testing.T, dir string, group int) {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o755))
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		added := fs.FileMode(0o660)
		if info.IsDir() {
			added = 0o770 | fs.ModeSetgid
		}
		return errors.Join(os.Lchown(path, -1, group), os.Chmod(path, info.Mode()|added))
	}))
}
