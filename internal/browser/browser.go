package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"
)

// patience is how long the page may take for anything, on a busy machine.
const patience = 2 * time.Minute

// Page is a browser window that shares no state with others.
type Page struct {
	t      testing.TB
	socket *websocket.Conn
	ctx    context.Context

	mu      sync.Mutex
	last    int
	answers map[int]chan answer
	errors  []string // what scripts threw and wrote to the console as errors
}

type answer struct {
	ID     int             `json:"id"`
	Method string          `json:"method"`
	Params json.RawMessage `json:"params"`
	Result json.RawMessage `json:"result"`
	Error  *struct {
		Message string `json:"message"`
	} `json:"error"`
}

// Open goes to an address in a window with cookies and storage of its own. The window
// closes with the test.
func Open(t testing.TB, address string) *Page {
	t.Helper()
	url := devTools(t)
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	p := &Page{t: t, ctx: ctx, answers: map[int]chan answer{}}
	p.attach(url)
	p.call("Page.enable", nil)
	p.call("Runtime.enable", nil)
	p.call("Emulation.setFocusEmulationEnabled", map[string]any{"enabled": true}) // whichever window is in front
	p.Size(1280, 800, false)
	p.call("Page.navigate", map[string]any{"url": address})
	return p
}

// attach opens a window in a new browser context and connects to it.
func (p *Page) attach(url string) {
	p.dial(url)
	var made struct {
		Context string `json:"browserContextId"`
		Target  string `json:"targetId"`
	}
	require.NoError(p.t, json.Unmarshal(p.call("Target.createBrowserContext", map[string]any{"disposeOnDetach": true}), &made))
	require.NoError(p.t, json.Unmarshal(p.call("Target.createTarget", map[string]any{"url": "about:blank", "browserContextId": made.Context}), &made))
	host := strings.Split(strings.TrimPrefix(url, "ws://"), "/")[0]
	p.dial("ws://" + host + "/devtools/page/" + made.Target)
}

func (p *Page) dial(url string) {
	socket, _, err := websocket.Dial(p.ctx, url, nil)
	require.NoError(p.t, err)
	p.listen(socket)
}

// listen sends further commands to a socket, and takes what comes from it.
func (p *Page) listen(socket *websocket.Conn) {
	socket.SetReadLimit(1 << 28) // pictures are large
	p.socket = socket
	go func() {
		for {
			_, data, err := socket.Read(p.ctx)
			if err != nil {
				return
			}
			var a answer
			if json.Unmarshal(data, &a) == nil {
				p.take(a)
			}
		}
	}()
}

func (p *Page) take(a answer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.answers[a.ID]; c != nil && a.Method == "" {
		delete(p.answers, a.ID)
		c <- a
		return
	}
	if a.Method == "Runtime.exceptionThrown" {
		p.errors = append(p.errors, string(a.Params))
	}
}

// call sends a command and gives its result.
func (p *Page) call(method string, params map[string]any) json.RawMessage {
	p.t.Helper()
	c := make(chan answer, 1)
	p.mu.Lock()
	p.last++
	id := p.last
	p.answers[id] = c
	p.mu.Unlock()
	data, err := json.Marshal(map[string]any{"id": id, "method": method, "params": params})
	require.NoError(p.t, err)
	require.NoError(p.t, p.socket.Write(p.ctx, websocket.MessageText, data))
	select {
	case a := <-c:
		if a.Error != nil && strings.Contains(a.Error.Message, "navigated") {
			return nil // the page has been loaded anew meanwhile
		}
		if a.Error != nil {
			require.Fail(p.t, method+": "+a.Error.Message)
		}
		return a.Result
	case <-time.After(patience):
		require.Fail(p.t, fmt.Sprintf("the browser has not answered %s", method))
		return nil
	}
}

// Errors are what the page's scripts threw and nobody caught.
func (p *Page) Errors() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.errors
}
