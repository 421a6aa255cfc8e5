package browser

import (
	"context"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

const (
	program = "chromium"
	// timeout limits each action, and at first each wait. It allows for a busy machine.
	timeout = 2 * time.Minute
)

// shared starts the browser that all pages use; nil outside Main.
var shared func() (context.Context, error)

// Main runs a package's tests with one browser for all their pages, started on first use.
// Call it from TestMain. Without it, each page has a browser of its own.
func Main(m *testing.M) {
	stop := func() {}
	shared = sync.OnceValues(func() (ctx context.Context, err error) {
		ctx, stop, err = start()
		return ctx, err
	})
	m.Run()
	stop()
}

// start launches Chromium. chromedp's defaults turn background networking off, and the sandbox
// only for root.
func start() (ctx context.Context, stop func(), err error) {
	ctx, stop = chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.DisableGPU,
		chromedp.IgnoreCertErrors, // each node under test has its own CA
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND , EXCLUDE 127.0.0.1"),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("lang", "en"),
	)...)
	ctx, _ = chromedp.NewContext(ctx) // ends with the allocator
	return ctx, stop, chromedp.Do(ctx)
}

// running returns a browser that runs at least until the test ends.
func running(t testing.TB) context.Context {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		tier.Missing(t, "there is no Chromium; make install fetches one")
	}
	if shared != nil {
		ctx, err := shared()
		require.NoError(t, err)
		return ctx
	}
	ctx, stop, err := start()
	t.Cleanup(stop)
	require.NoError(t, err)
	return ctx
}

// Page is a browser window that shares no state with others.
type Page struct {
	// Patience is how long a wait may take.
	Patience time.Duration

	t   testing.TB
	ctx context.Context

	mu     sync.Mutex // protects errors
	errors []string
}

// Open goes to an address in a window with cookies and storage of its own. The window
// closes with the test.
func Open(t testing.TB, address string) *Page {
	t.Helper()
	ctx, cancel := chromedp.NewContext(running(t), chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	p := &Page{Patience: timeout, t: t, ctx: ctx}
	require.NoError(t, chromedp.Listen(ctx, p.recordError))
	p.Size(1280, 800, false)
	p.do(
		command(emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}), // whichever window is in front
		chromedp.Navigate(address),
	)
	return p
}

func (p *Page) recordError(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		p.errors = append(p.errors, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	case *runtime.EventConsoleAPICalled:
		if e.Type == "error" {
			text := "console.error:"
			for _, arg := range e.Args {
				text += " " + string(arg.Value) + arg.Description
			}
			p.errors = append(p.errors, text)
		}
	}
}

// Errors returns the uncaught exceptions and the console errors of the page's scripts.
func (p *Page) Errors() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.errors)
}

// CPUTime returns what the page's process has used so far. It counts on through a reload.
func (p *Page) CPUTime() time.Duration {
	p.t.Helper()
	var seconds float64
	p.do(command(performance.Enable, performance.EnableParams{}), chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		found, err := cdp.Call(ctx, t, performance.GetMetrics, cdp.Empty{})
		for _, m := range found.Metrics {
			if m.Name == "ProcessTime" {
				seconds = m.Value
			}
		}
		return err
	}))
	return time.Duration(seconds * float64(time.Second))
}

// run runs an action within the timeout.
func run[T any](p *Page, a chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	return chromedp.Run(ctx, a)
}

// do runs actions, and fails the test if one fails.
func (p *Page) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	_, err := run(p, chromedp.Steps(steps...))
	require.NoError(p.t, err)
}

// command makes an action of a protocol command for which chromedp has none.
func command[P, R any](cmd cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, cmd, params)
		return err
	})
}
