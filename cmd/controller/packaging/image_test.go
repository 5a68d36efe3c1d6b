package packaging

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"baton/testbed/kit/securetest"
	"baton/testbed/kit/tier"
)

var publicCAs = flag.String("public-cas", "", "file for the certificates of the CAs that the image trusts")

// TestPublicCAs writes Mozilla's CAs for image.sh. They come from a module and not from the host, so that each build has the same ones.
func TestPublicCAs(t *testing.T) {
	var text []byte
	for root := range bundle.Roots() {
		if root.Constraint == nil { // a file cannot say that a CA is trusted only until some day
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	if n := strings.Count(string(text), "BEGIN"); n < 50 || !x509.NewCertPool().AppendCertsFromPEM(text) {
		t.Fatalf("only %d certificates, or none is valid", n)
	}
	if *publicCAs != "" {
		must(t, os.WriteFile(*publicCAs, text, 0o644))
	}
}

// image is an image that buildah has built and unpacked.
type image struct {
	root            string
	User            string
	Entrypoint, Cmd []string
}

func buildImage(t *testing.T) *image {
	t.Helper()
	dir, path := t.TempDir(), program(t, "buildah")
	tree := filepath.Join(dir, "tree")
	output(t, "env", "CGO_ENABLED=0", "go", "build", "-trimpath", "-o", filepath.Join(tree, "bin", "baton"), "..")
	output(t, "./image.sh", tree)
	buildah := func(args ...string) string {
		t.Helper()
		return output(t, path, append([]string{"--root", dir + "/storage", "--runroot", dir + "/run", "--storage-driver", "vfs"}, args...)...)
	}
	buildah("bud", "--isolation", "chroot", "--pull-never", "--tag", "localhost/baton", tree)
	var inspected struct{ OCIv1 struct{ Config *image } }
	must(t, json.Unmarshal([]byte(buildah("inspect", "--type", "image", "localhost/baton")), &inspected))
	im := inspected.OCIv1.Config
	im.root = buildah("mount", buildah("from", "--pull-never", "localhost/baton"))
	return im
}

// TestImage builds the image, and runs it with the user, the volumes and the probes of the manifest, and with certificates.
func TestImage(t *testing.T) {
	tier.Need(t, tier.Release)
	if os.Geteuid() != 0 {
		tier.Unable(t, "only root can run a program in the image's files")
	}
	m, im := readManifest(t), buildImage(t)
	security := m.set.Template.Spec.Security
	if want := fmt.Sprint(security.User, ":", security.Group); im.User != want {
		t.Errorf("the image has the user %s, and the manifest %s", im.User, want)
	}
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(read(t, im.root+"/etc/ssl/certs/ca-certificates.crt"))) {
		t.Error("the image has no CAs")
	}
	// This stands for readOnlyRootFilesystem.
	must(t, filepath.WalkDir(im.root, func(path string, _ fs.DirEntry, _ error) error { return os.Lchown(path, 0, 0) }))

	must(t, os.MkdirAll(im.root+"/etc/baton", 0o755))
	write(t, im.root+"/etc/baton/baton.properties", m.settings)
	pair, err := (*securetest.Pair)(nil).Host("127.0.0.1")
	must(t, err)
	store, err := pair.KeyStore(securetest.PEM, "")
	must(t, err)
	write(t, im.root+"/etc/baton/store.pem", string(store))
	listener, probed := "PLAINTEXT://127.0.0.1:"+freePort(t), freePort(t)
	settings := []string{"zookeeper.connect=" + cluster(t), "listeners=" + listener, "advertised.listeners=" + listener,
		"admin.listener=127.0.0.1:" + probed, "admin.security.protocol=SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location=/etc/baton/store.pem"}
	command := func(args ...string) *exec.Cmd {
		return &exec.Cmd{Path: im.Entrypoint[0], Args: append(im.Entrypoint[:1:1], args...), Dir: "/",
			Env: append(m.environment(t, 0), "BATON_SET="+strings.Join(settings, "\n")),
			SysProcAttr: &syscall.SysProcAttr{Chroot: im.root,
				Credential: &syscall.Credential{Uid: security.User, Gid: security.Group, Groups: []uint32{security.FSGroup}}}}
	}
	// The second pod finds the journal of the first one. The third one has its journal at the top of the volume, which belongs to root.
	volume := m.claimed(t)
	for _, c := range []struct {
		dir      string
		journals int
	}{{volume + "/journal", 1}, {volume + "/journal", 2}, {volume, 1}} {
		for _, mount := range m.container.Mounts {
			mountVolume(t, im.root+mount.Path, int(security.FSGroup))
		}
		settings = append(settings, "journal.dir="+c.dir)
		stop := background(t, command(im.Cmd...))
		await(t, func() error { return m.container.Readiness.send(http.DefaultClient, "127.0.0.1", probed) })
		must(t, m.container.Liveness.send(http.DefaultClient, "127.0.0.1", probed))
		await(t, func() error {
			if out, err := command("takeover", "--yes").CombinedOutput(); err != nil {
				return fmt.Errorf("takeover: %w: %s", err, out)
			}
			if found, _ := filepath.Glob(im.root + c.dir + "/2000000-*"); len(found) != c.journals {
				return fmt.Errorf("%s has the journals %q, want %d", c.dir, found, c.journals)
			}
			return nil
		})
		must(t, stop())
	}
}

func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
}
