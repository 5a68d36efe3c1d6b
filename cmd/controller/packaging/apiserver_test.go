package packaging

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"baton/testbed/kit/securetest"
	"baton/testbed/kit/tier"
)

// controlPlane is a real Kubernetes without nodes, on the loopback interface.
type controlPlane struct {
	url, token string
	client     *http.Client
}

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	dir := t.TempDir()
	file := func(name, text string) string { return write(t, filepath.Join(dir, name), text) }
	ca, err := securetest.NewCA("Kubernetes")
	must(t, err)
	pair, err := ca.Host("127.0.0.1")
	must(t, err)
	store, err := pair.KeyStore(securetest.PEM, "")
	must(t, err)
	keys, roots := file("keys.pem", string(store)), x509.NewCertPool()
	roots.AddCert(ca.Certificate)
	etcd, peers, port := "http://127.0.0.1:"+freePort(t), "http://127.0.0.1:"+freePort(t), freePort(t)
	k := &controlPlane{url: "https://127.0.0.1:" + port, token: rand.Text(),
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}}

	background(t, exec.Command(program(t, "etcd"), "--data-dir", dir+"/etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers))
	background(t, exec.Command(program(t, "kube-apiserver"), "--etcd-servers", etcd, "--bind-address", "127.0.0.1", "--secure-port", port,
		"--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.96.0.0/24",
		"--tls-cert-file", keys, "--tls-private-key-file", keys, "--service-account-issuer", k.url,
		"--service-account-key-file", keys, "--service-account-signing-key-file", keys,
		"--token-auth-file", file("tokens", k.token+",test,test,system:masters\n"), "--authorization-mode", "RBAC"))
	await(t, func() error { return k.send(http.MethodGet, "/readyz", nil, nil) })
	access := fmt.Sprintf(`{"current-context": "x", "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
		"clusters": [{"name": "x", "cluster": {"server": %q, "certificate-authority": %q}}], "users": [{"name": "x", "user": {"token": %q}}]}`,
		k.url, file("ca.pem", string(securetest.Certificates(ca.Certificate))), k.token)
	background(t, exec.Command(program(t, "kube-controller-manager"), "--kubeconfig", file("kubeconfig", access), "--secure-port", "0",
		"--leader-elect=false", "--controllers", "statefulset,serviceaccount,disruption"))
	return k
}

// send sends a request. A warning is an error, too.
func (k *controlPlane) send(method, path string, body, result any) error {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body)
	}
	r, err := http.NewRequest(method, k.url+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + k.token}, "Content-Type": {"application/json"}}
	resp, err := k.client.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch text, err = io.ReadAll(resp.Body); {
	case resp.StatusCode >= http.StatusMultipleChoices || resp.Header.Get("Warning") != "":
		return fmt.Errorf("%s %s: status %d, warnings %q: %s", method, path, resp.StatusCode, resp.Header.Values("Warning"), text)
	case err != nil || result == nil:
		return err
	}
	return json.Unmarshal(text, result)
}

// create creates an object in the namespace. An unknown key is an error.
func (k *controlPlane) create(object map[string]any) error {
	api := "/api/v1"
	if version := object["apiVersion"].(string); version != "v1" {
		api = "/apis/" + version
	}
	kind := strings.ToLower(object["kind"].(string))
	return k.send(http.MethodPost, api+"/namespaces/"+namespace+"/"+kind+"s?fieldValidation=Strict", object, nil)
}

// TestAPIServer applies the manifest in a namespace with the Pod Security level restricted. That is only enforced for pods, so Kubernetes'
// own controller creates them.
func TestAPIServer(t *testing.T) {
	tier.Need(t, tier.Release)
	m, k := readManifest(t), startControlPlane(t)
	must(t, k.send(http.MethodPost, "/api/v1/namespaces", json.RawMessage(`{"metadata": {"name": "`+namespace+`", "labels": {
		"pod-security.kubernetes.io/enforce": "restricted", "pod-security.kubernetes.io/warn": "restricted"}}}`), nil))
	await(t, func() error {
		return k.send(http.MethodGet, "/api/v1/namespaces/"+namespace+"/serviceaccounts/default", nil, nil)
	})
	for _, object := range m.objects {
		must(t, k.create(object))
	}
	for index := range m.set.Replicas {
		var pod struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct{ Hostname, Subdomain string }
		}
		await(t, func() error {
			return k.send(http.MethodGet, "/api/v1/namespaces/"+namespace+"/pods/"+podName(index), nil, &pod)
		})
		// The imitation of a kubelet takes these for granted.
		if pod.Metadata.Labels["apps.kubernetes.io/pod-index"] != fmt.Sprint(index) || pod.Spec.Hostname != podName(index) ||
			pod.Spec.Subdomain != m.set.ServiceName {
			t.Errorf("%s: %+v", podName(index), pod)
		}
	}
	await(t, func() error {
		var budget struct{ Status struct{ ExpectedPods int } }
		err := k.send(http.MethodGet, "/apis/policy/v1/namespaces/"+namespace+"/poddisruptionbudgets/baton", nil, &budget)
		if err == nil && budget.Status.ExpectedPods != m.set.Replicas {
			err = fmt.Errorf("the disruption budget covers %d pods", budget.Status.ExpectedPods)
		}
		return err
	})

	err := k.create(map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": json.RawMessage(`{"name": "unrestricted"}`),
		"spec": json.RawMessage(`{"containers": [{"name": "baton", "image": "baton"}]}`)})
	if err == nil || !strings.Contains(err.Error(), "violates PodSecurity") {
		t.Errorf("the namespace does not enforce its level: %v", err)
	}
}
