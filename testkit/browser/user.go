package browser

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

// Size sets the size of the window; mobile emulates a phone.
func (p *Page) Size(width, height int, mobile bool) {
	p.do(command(emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
		Width: int64(width), Height: int64(height), DeviceScaleFactor: 1, Mobile: mobile,
	}))
}

// Dark selects the dark or the light colour scheme.
func (p *Page) Dark(on bool) {
	scheme := map[bool]string{true: "dark", false: "light"}[on]
	p.do(command(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	}))
}

// Reload loads the page again, and waits until it has loaded.
func (p *Page) Reload() {
	p.t.Helper()
	p.do(chromedp.Reload())
}

// Eval returns the value of an expression in the page, or nil if the page navigates meanwhile.
func (p *Page) Eval(expression string) any {
	p.t.Helper()
	value, err := run(p, chromedp.Evaluate[any](expression, chromedp.EvalAwaitPromise))
	if err != nil && strings.Contains(err.Error(), "navigated") {
		return nil
	}
	require.NoError(p.t, err, expression)
	return value
}

// find is the visible element that a user would name so: a button, link, label or
// heading with the text, or what a CSS selector gives.
const find = `(name => {
	const shown = e => e.getClientRects().length && !e.closest("[inert]")
	const top = document.elementFromPoint(0, 0)?.closest("dialog") // by its backdrop
	const all = s => [...(top ?? document).querySelectorAll(s)].filter(shown)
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
	for begin := time.Now(); p.Eval("!!("+expression+")") != true; time.Sleep(50*time.Millisecond + time.Since(begin)/100) {
		if time.Since(begin) > p.Patience {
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

// guardClick keeps the next click from the page if its element has moved from under the mouse, since it would hit another.
const guardClick = `(element => {
	const swallow = e => {
		e.preventDefault()
		e.stopImmediatePropagation()
	}
	window.clickMissed = false
	addEventListener("mousedown", e => {
		const r = element()?.getBoundingClientRect()
		if (r && r.left - 1 <= e.clientX && e.clientX <= r.right + 1 && r.top - 1 <= e.clientY && e.clientY <= r.bottom + 1) return
		window.clickMissed = true
		swallow(e)
		for (const kind of ["mouseup", "click"]) addEventListener(kind, swallow, {capture: true, once: true})
	}, {capture: true, once: true})
})`

// Click presses the mouse on what a user would name so, when it keeps its place.
func (p *Page) Click(name string) {
	p.t.Helper()
	for missed := true; missed; {
		x, y := p.place(name, "center")
		p.Eval(guardClick + "(() => " + find + "(" + quote(name) + "))")
		p.do(chromedp.MouseEvent(chromedp.MouseMoved, x, y), chromedp.MouseClickXY(x, y))
		missed = p.Eval("window.clickMissed") == true
	}
}

// RightClick asks for the context menu of what a user would name so.
func (p *Page) RightClick(name string) {
	p.t.Helper()
	x, y := p.place(name, "center")
	p.do(chromedp.MouseEvent(chromedp.MouseMoved, x, y), chromedp.MouseClickXY(x, y, chromedp.ButtonRight))
}

// ClickAt presses the mouse within an element, at parts of its width and height.
func (p *Page) ClickAt(name string, across, down float64) {
	p.t.Helper()
	x, y := p.place(name, "center")
	element := find + "(" + quote(name) + ")"
	x += (across - 0.5) * p.Eval(element+".clientWidth").(float64)
	y += (down - 0.5) * p.Eval(element+".clientHeight").(float64)
	p.do(chromedp.MouseEvent(chromedp.MouseMoved, x, y), chromedp.MouseClickXY(x, y))
}

// Drag moves the mouse with its button held from what a user would name so to another one. What
// is to be seen meanwhile is for the function, after which the button is let go.
func (p *Page) Drag(from, to string, meanwhile func()) {
	p.t.Helper()
	event := func(kind input.DispatchMouseEventType, x, y float64) {
		p.do(chromedp.MouseEvent(kind, x, y, chromedp.ButtonLeft, chromedp.ClickCount(1), func(e *input.DispatchMouseEventParams) { e.Buttons = 1 }))
	}
	x, y := p.place(from, "nearest")
	event(chromedp.MouseMoved, x, y)
	event(chromedp.MousePressed, x, y)
	event(chromedp.MouseMoved, x+10, y+10) // whatever makes room for the targets does so now
	toX, toY := p.place(to, "nearest")
	for i := range 10 {
		part := float64(i+1) / 10
		event(chromedp.MouseMoved, x+(toX-x)*part, y+(toY-y)*part)
	}
	meanwhile()
	event(chromedp.MouseReleased, toX, toY)
}

// DragByFinger does the same on a touch screen, after a press that is long enough.
func (p *Page) DragByFinger(from, to string, meanwhile func()) {
	p.t.Helper()
	event := func(kind input.DispatchTouchEventType, points ...*input.TouchPoint) {
		p.do(command(input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: kind, TouchPoints: append([]*input.TouchPoint{}, points...)}))
	}
	at := func(x, y float64) *input.TouchPoint { return &input.TouchPoint{X: x, Y: y} }
	x, y := p.place(from, "nearest")
	event(input.DispatchTouchEventTypeTouchStart, at(x, y))
	time.Sleep(time.Second)
	toX, toY := p.place(to, "nearest")
	for i := range 10 {
		part := float64(i+1) / 10
		event(input.DispatchTouchEventTypeTouchMove, at(x+(toX-x)*part, y+(toY-y)*part))
	}
	meanwhile()
	event(input.DispatchTouchEventTypeTouchEnd)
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

// Upload gives files to a field.
func (p *Page) Upload(selector string, files ...string) {
	p.t.Helper()
	p.do(chromedp.SetUploadFiles(chromedp.CSS(selector), files))
}

// Type inserts text at the keyboard focus.
func (p *Page) Type(text string) { p.do(command(input.InsertText, input.InsertTextParams{Text: text})) }

// namedKeys are the keys that have no character.
var namedKeys = map[string]string{
	"Enter": kb.Enter, "Tab": kb.Tab, "Escape": kb.Escape, "ArrowDown": kb.ArrowDown, "ArrowUp": kb.ArrowUp, "ContextMenu": kb.ContextMenu,
}

// Key presses one of namedKeys or the key of a character, each also after "Shift-" or "Ctrl-".
func (p *Page) Key(name string) {
	p.t.Helper()
	name, shift := strings.CutPrefix(name, "Shift-")
	name, control := strings.CutPrefix(name, "Ctrl-")
	for _, key := range cmp.Or(namedKeys[name], name) {
		events := kb.Encode(key) // keydown, the character if the key has one, keyup
		down, up := *events[0], *events[len(events)-1]
		// Send the character with the keydown. As a separate event it would
		// reach even a page that has cancelled the keydown.
		down.Text, down.UnmodifiedText = events[1].Text, events[1].UnmodifiedText
		for _, e := range []input.DispatchKeyEventParams{down, up} {
			if shift {
				e.Modifiers |= int64(chromedp.ModifierShift)
			}
			if control {
				e.Modifiers |= int64(chromedp.ModifierCtrl)
				e.Text = ""
			}
			p.do(command(input.DispatchKeyEvent, e))
		}
	}
}

// Picture takes one of the window, into build/pictures or the folder that RINGO_PICTURES
// names from the tree's root.
func (p *Page) Picture(name string) {
	p.t.Helper()
	data, err := run(p, chromedp.CaptureScreenshot())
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
