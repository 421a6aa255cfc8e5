package browser

import (
	"os"
	"path/filepath"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// Download calls start, which makes the page download a file, and gives its path once it is complete.
func (p *Page) Download(start func()) string {
	p.t.Helper()
	dir, c := p.t.TempDir(), chromedp.FromContext(p.ctx)
	_, err := cdp.Call(p.ctx, c.Browser, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{
		Behavior: browser.SetDownloadBehaviorBehaviorAllow, BrowserContextID: c.BrowserContextID, DownloadPath: dir,
	})
	require.NoError(p.t, err)
	start()
	for end := time.Now().Add(p.Patience); ; time.Sleep(50 * time.Millisecond) {
		files, err := os.ReadDir(dir)
		require.NoError(p.t, err)
		if len(files) == 1 && filepath.Ext(files[0].Name()) != ".crdownload" && files[0].Name()[0] != '.' {
			return filepath.Join(dir, files[0].Name())
		}
		if time.Now().After(end) {
			require.Fail(p.t, "no file was downloaded", "%v\n%v", files, p.Eval("document.body.innerText"))
		}
	}
}
