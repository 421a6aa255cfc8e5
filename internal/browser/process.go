package browser

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/tier"
)

// process is a running Chromium.
type process struct {
	cmd     *exec.Cmd
	profile string // its directory
	url     string // of its DevTools WebSocket
}

// shared starts the browser that all pages use; nil outside Main.
var shared func() (*process, error)

// Main runs a package's tests with one browser for all their pages, started on first use.
// Call it from TestMain. Without it, each page has a browser of its own.
func Main(m *testing.M) {
	var p *process
	shared = sync.OnceValues(func() (_ *process, err error) {
		p, err = start()
		return p, err
	})
	m.Run()
	if p != nil {
		p.stop()
	}
}

// devTools returns the address of a browser that runs at least until the test ends.
func devTools(t testing.TB) string {
	t.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		tier.Missing(t, "there is no Chromium; make install fetches one")
	}
	if shared != nil {
		p, err := shared()
		require.NoError(t, err)
		return p.url
	}
	p, err := start()
	require.NoError(t, err)
	t.Cleanup(p.stop)
	return p.url
}

func start() (*process, error) {
	profile, err := os.MkdirTemp("", "browser")
	if err != nil {
		return nil, err
	}
	// Certificates of the nodes under test are of CAs of their own. Any name is resolved
	// to nothing, so that the page cannot reach others.
	cmd := exec.Command("chromium", "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
		"--ignore-certificate-errors", "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--lang=en",
		"--disable-extensions", "--no-startup-window",
		"--remote-debugging-address=127.0.0.1", "--remote-debugging-port=0", "--user-data-dir="+profile)
	// Its children end with it, and it ends with a test binary that panics.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(profile))
	}
	p := &process{cmd: cmd, profile: profile}
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if _, url, ok := strings.Cut(lines.Text(), "DevTools listening on "); ok {
			go func() {
				for lines.Scan() { // or the browser blocks on a full pipe
				}
			}()
			p.url = url
			return p, nil
		}
	}
	p.stop()
	return nil, errors.New("the browser did not start")
}

// stop kills the browser, and removes its files once no child writes them any more.
func (p *process) stop() {
	_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
	_ = p.cmd.Wait() // it was killed
	for end := time.Now().Add(patience); os.RemoveAll(p.profile) != nil && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
	}
}
