package browser

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/stretchr/testify/require"
)

// Size is that of the window; mobile is a phone.
func (p *Page) Size(width, height int, mobile bool) {
	p.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": mobile})
}

// Dark has the page look as in the evening.
func (p *Page) Dark(on bool) {
	scheme := map[bool]string{true: "dark", false: "light"}[on]
	p.call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}})
}

// Reload loads the page again, and waits until the old document is gone.
func (p *Page) Reload() {
	p.t.Helper()
	p.Eval("window.beforeReload = true")
	p.call("Page.reload", nil)
	p.Wait(`!window.beforeReload && document.readyState === "complete"`)
}

// Eval gives the value of an expression in the page, or nil if that is loaded anew meanwhile.
func (p *Page) Eval(expression string) any {
	p.t.Helper()
	var r struct {
		Result struct {
			Value any `json:"value"`
		} `json:"result"`
		Wrong *struct {
			Text      string `json:"text"`
			Exception struct {
				Description string `json:"description"`
			} `json:"exception"`
		} `json:"exceptionDetails"`
	}
	data := p.call("Runtime.evaluate", map[string]any{"expression": expression, "returnByValue": true, "awaitPromise": true})
	if data == nil {
		return nil
	}
	require.NoError(p.t, json.Unmarshal(data, &r))
	if r.Wrong != nil {
		require.Fail(p.t, expression+": "+r.Wrong.Exception.Description)
	}
	return r.Result.Value
}

// find is the visible element that a user would name so: a button, link, label or
// heading with the text, or what a CSS selector gives.
const find = `(name => {
	const shown = e => e.getClientRects().length && !e.closest("[inert]")
	const all = s => [...(document.querySelector("dialog[open]") ?? document).querySelectorAll(s)].filter(shown)
	const words = e => (e.getAttribute("aria-label") ?? e.placeholder ?? "") === name || e.textContent.trim() === name
	const found = all("button, a, [role=button], summary, option").find(words) ??
		all("label").filter(l => (l.querySelector("span") ?? l.firstChild)?.textContent.trim() === name || l.textContent.trim() === name).map(l => l.control)[0] ??
		all("input, select, textarea, h1, h2").find(words)
	if (found) return found
	try { return all(name)[0] } catch { return undefined }
})`

// Wait waits until an expression is true.
func (p *Page) Wait(expression string) {
	p.t.Helper()
	for end := time.Now().Add(patience); p.Eval("!!("+expression+")") != true; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			p.Picture("failed")
			require.Fail(p.t, "the page never came to: "+expression, "%v\n%v", p.Eval("document.body.innerText"), p.Errors())
		}
	}
}

// See waits until the page shows a text.
func (p *Page) See(text string) {
	p.t.Helper()
	p.Wait("document.body?.innerText?.includes(" + quote(text) + ")")
}

// place is the middle of what a user would name so, when it keeps its place in the window.
func (p *Page) place(name, scroll string) (x, y float64) {
	p.t.Helper()
	p.Wait(find + "(" + quote(name) + ")")
	var at, last struct{ X, Y float64 }
	for first := true; first || at != last; first = false {
		last = at
		place := p.Eval(`(() => {
			const e = ` + find + `(` + quote(name) + `)
			if (!e) return "{}"
			e.scrollIntoView({block: "` + scroll + `"})
			const r = e.getBoundingClientRect()
			return JSON.stringify({x: r.left + r.width / 2, y: r.top + r.height / 2})
		})()`)
		text, ok := place.(string)
		if !ok {
			text = "{}"
		}
		require.NoError(p.t, json.Unmarshal([]byte(text), &at))
		time.Sleep(50 * time.Millisecond)
	}
	return at.X, at.Y
}

// Click presses the mouse on what a user would name so, when it keeps its place.
func (p *Page) Click(name string) {
	p.t.Helper()
	x, y := p.place(name, "center")
	for _, kind := range []string{"mouseMoved", "mousePressed", "mouseReleased"} {
		p.call("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": x, "y": y, "button": "left", "clickCount": 1})
	}
}

// Drag moves the mouse with its button held from what a user would name so to another one. What
// is to be seen meanwhile is for the function, after which the button is let go.
func (p *Page) Drag(from, to string, meanwhile func()) {
	p.t.Helper()
	event := func(kind string, x, y float64) {
		p.call("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": x, "y": y, "button": "left", "buttons": 1, "clickCount": 1})
	}
	x, y := p.place(from, "nearest")
	event("mouseMoved", x, y)
	event("mousePressed", x, y)
	event("mouseMoved", x+10, y+10) // whatever makes room for the targets does so now
	toX, toY := p.place(to, "nearest")
	for i := range 10 {
		part := float64(i+1) / 10
		event("mouseMoved", x+(toX-x)*part, y+(toY-y)*part)
	}
	meanwhile()
	event("mouseReleased", toX, toY)
}

// DragByFinger does the same on a touch screen, after a press that is long enough.
func (p *Page) DragByFinger(from, to string, meanwhile func()) {
	p.t.Helper()
	event := func(kind string, points ...map[string]any) {
		p.call("Input.dispatchTouchEvent", map[string]any{"type": kind, "touchPoints": append([]map[string]any{}, points...)})
	}
	at := func(x, y float64) map[string]any { return map[string]any{"x": x, "y": y} }
	x, y := p.place(from, "nearest")
	event("touchStart", at(x, y))
	time.Sleep(time.Second)
	toX, toY := p.place(to, "nearest")
	for i := range 10 {
		part := float64(i+1) / 10
		event("touchMove", at(x+(toX-x)*part, y+(toY-y)*part))
	}
	meanwhile()
	event("touchEnd")
}

// Fill replaces what is in a field, as by keys.
func (p *Page) Fill(name, text string) {
	p.t.Helper()
	p.Click(name)
	p.Eval(find + "(" + quote(name) + ").select?.()")
	p.Type(text)
}

// Choose picks an option of a list by its words.
func (p *Page) Choose(name, option string) {
	p.t.Helper()
	p.Wait(find + "(" + quote(name) + ")")
	p.Wait(`(() => {
		const s = ` + find + `(` + quote(name) + `)
		const o = [...s.options].find(o => o.textContent === ` + quote(option) + `)
		if (!o) return false
		s.value = o.value
		s.dispatchEvent(new Event("change", {bubbles: true}))
		return true
	})()`)
}

// Upload gives a file to a field.
func (p *Page) Upload(selector, file string) {
	p.t.Helper()
	var r struct {
		Result struct {
			ID string `json:"objectId"`
		} `json:"result"`
	}
	p.Wait("document.querySelector(" + quote(selector) + ")")
	require.NoError(p.t, json.Unmarshal(p.call("Runtime.evaluate", map[string]any{"expression": "document.querySelector(" + quote(selector) + ")"}), &r))
	p.call("DOM.setFileInputFiles", map[string]any{"files": []string{file}, "objectId": r.Result.ID})
}

// Type types text where the keyboard is.
func (p *Page) Type(text string) { p.call("Input.insertText", map[string]any{"text": text}) }

// Key presses a key such as Enter, Tab or Escape.
func (p *Page) Key(name string) {
	codes := map[string]int{"Enter": 13, "Tab": 9, "Escape": 27}
	text := map[string]string{"Enter": "\r"}[name]
	p.call("Input.dispatchKeyEvent", map[string]any{"type": "keyDown", "key": name, "code": name, "windowsVirtualKeyCode": codes[name], "text": text})
	p.call("Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": name, "code": name, "windowsVirtualKeyCode": codes[name]})
}

// Picture takes one of the window, into build/pictures or the folder that RINGO_PICTURES
// names from the tree's root.
func (p *Page) Picture(name string) {
	p.t.Helper()
	var r struct{ Data string }
	require.NoError(p.t, json.Unmarshal(p.call("Page.captureScreenshot", map[string]any{"format": "png"}), &r))
	data, err := base64.StdEncoding.DecodeString(r.Data)
	require.NoError(p.t, err)
	dir := filepath.Join(p.root(), cmp.Or(os.Getenv("RINGO_PICTURES"), "build/pictures"))
	require.NoError(p.t, os.MkdirAll(dir, 0o755))
	require.NoError(p.t, os.WriteFile(filepath.Join(dir, name+".png"), data, 0o644))
}

// root is the directory above the test's own that has go.mod.
func (p *Page) root() string {
	dir, err := os.Getwd()
	require.NoError(p.t, err)
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return "."
}

// quote makes a JavaScript string.
func quote(s string) string {
	b, _ := json.Marshal(s) // a string always has a form
	return string(b)
}
