package page

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// browser is a headless Chromium. ChromeDriver controls it over HTTP (https://www.w3.org/TR/webdriver2).
type browser struct {
	testing.TB
	session string // URL
}

// openBrowser starts Chromium, which testbed/e2e/install.sh installs, until the test ends.
func openBrowser(t testing.TB) *browser {
	t.Helper()
	tier.Need(t, tier.CI)
	chromium, err := exec.LookPath("chromium")
	driver, driverErr := exec.LookPath("chromedriver")
	if err != nil || driverErr != nil {
		kafka.Unavailable(t, "chromium or chromedriver is not installed: run testbed/e2e/install.sh")
	}
	ports, err := kafka.ReservePorts(t, 1) // with --port=0, ChromeDriver ends if IPv4 does not have the port that it gets for IPv6
	must(t, err)
	p, err := kafka.StartProcess(t, "chromedriver", filepath.Join(t.TempDir(), "chromedriver.log"), driver, fmt.Sprint("--port=", ports[0]))
	must(t, err)
	eventually(t, "chromedriver", func() error {
		log, err := os.ReadFile(p.LogPath())
		return errors.Join(err, contains(string(log), []string{"started successfully"}))
	})
	args := []string{"--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
		"--hide-scrollbars", "--user-data-dir=" + t.TempDir()}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // Chromium does not start as root with it
	}
	b := &browser{t, fmt.Sprintf("http://127.0.0.1:%d/session", ports[0])}
	var started struct {
		SessionID string `json:"sessionId"`
	}
	b.call(http.MethodPost, "", map[string]any{"capabilities": map[string]any{"alwaysMatch": map[string]any{"browserName": "chrome",
		"goog:chromeOptions": map[string]any{"binary": chromium, "args": args}}}}, &started)
	b.session += "/" + started.SessionID
	t.Cleanup(func() {
		r, err := http.NewRequestWithContext(context.WithoutCancel(t.Context()), http.MethodDelete, b.session, nil)
		if err == nil {
			if resp, err := http.DefaultClient.Do(r); err == nil { // otherwise, the browser is killed
				_ = resp.Body.Close()
			}
		}
	})
	return b
}

// call sends a WebDriver command.
func (b *browser) call(method, path string, body, result any) {
	b.Helper()
	var r io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		must(b.TB, err)
		r = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(b.Context(), method, b.session+path, r)
	must(b.TB, err)
	resp, err := http.DefaultClient.Do(req)
	must(b.TB, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(b.TB, err)
	if resp.StatusCode != http.StatusOK {
		b.Fatalf("%s: %s", path, text)
	}
	if result != nil {
		must(b.TB, json.Unmarshal(text, &struct{ Value any }{result}))
	}
}

func (b *browser) open(url string) {
	b.Helper()
	b.call(http.MethodPost, "/url", map[string]any{"url": url}, nil)
}

// devTools sends a command of Chromium's own protocol.
func (b *browser) devTools(command string, params map[string]any, result any) {
	b.Helper()
	b.call(http.MethodPost, "/goog/cdp/execute", map[string]any{"cmd": command, "params": params}, result)
}

// resize sets the width of the page. A window cannot be as narrow as a phone.
func (b *browser) resize(width int) {
	b.Helper()
	b.resizeTo(width, 844)
}

func (b *browser) resizeTo(width, height int) {
	b.Helper()
	b.devTools("Emulation.setDeviceMetricsOverride",
		map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
}

// media sets a preference of the reader.
func (b *browser) media(name, value string) {
	b.Helper()
	b.devTools("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]string{"name": name, "value": value}}}, nil)
}

// holds waits until an expression is true in the page.
func (b *browser) holds(what, expression string) {
	b.Helper()
	eventually(b.TB, "page on which this holds: "+what, func() error {
		var is bool
		if b.run("return !!("+expression+")", &is); !is {
			return fmt.Errorf("false: %s", expression)
		}
		return nil
	})
}

// run runs a script in the page.
func (b *browser) run(script string, result any) {
	b.Helper()
	b.call(http.MethodPost, "/execute/sync", map[string]any{"script": script, "args": []any{}}, result)
}

// wait waits until the page shows all texts.
func (b *browser) wait(texts ...string) {
	b.Helper()
	var shown string
	eventually(b.TB, fmt.Sprintf("page with %q", texts), func() error {
		b.run("return document.body.innerText", &shown)
		return contains(shown, texts)
	})
}

// screenshot writes a picture of the window, with 256 colours, which makes the file small.
func (b *browser) screenshot(file string) {
	b.Helper()
	if *onlyShown && !isShown(b.TB, file) {
		return
	}
	var encoded string
	b.call(http.MethodGet, "/screenshot", nil, &encoded)
	picture, err := png.Decode(base64.NewDecoder(base64.StdEncoding, strings.NewReader(encoded)))
	must(b.TB, err)
	area, used := picture.Bounds(), map[color.Color]int{}
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			used[picture.At(x, y)]++
		}
	}
	colors := slices.SortedFunc(maps.Keys(used), func(a, b color.Color) int { return used[b] - used[a] })
	small := image.NewPaletted(area, colors[:min(len(colors), 256)])
	nearest := make(map[color.Color]uint8, len(colors)) // a search for each pixel would take seconds
	for _, c := range colors {
		nearest[c] = uint8(small.Palette.Index(c))
	}
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			small.SetColorIndex(x, y, nearest[picture.At(x, y)])
		}
	}
	var out bytes.Buffer
	must(b.TB, (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, small))
	must(b.TB, os.WriteFile(file, out.Bytes(), 0o644))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, what string, f func() error) {
	t.Helper()
	var err error
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if err = f(); err == nil {
			return
		}
	}
	t.Fatalf("no %s: %v", what, err)
}
