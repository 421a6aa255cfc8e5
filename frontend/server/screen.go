package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/coder/websocket"
	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/frontend/rfb"
	"ringo/frontend/screen"
	"ringo/frontend/server/auth"
	"ringo/hv"
	"ringo/node/log"
	"ringo/node/vm"
)

func (s *Server) screenRoutes(r *routes) {
	open := operation(http.MethodGet, "/v1/vms/{name}/screen", "open-screen", "Open a VM's screen as a WebSocket")
	open.Parameters = []*huma.Param{path("name"), query("watch", "1: ignore the keyboard and the pointer, as for the role view", huma.TypeString)}
	open.Responses = map[string]*huma.Response{"101": {
		Description: "binary messages carry RFB 3.8 without a password; the screen is black while the VM is off, and the node closes the socket when the VM has left it",
	}}
	r.stream(v1.RoleView, open, s.openScreen)

	shot := operation(http.MethodGet, "/v1/vms/{name}/screenshot", "get-screenshot", "Take a picture of a VM's screen")
	shot.Parameters = []*huma.Param{path("name")}
	shot.Responses = map[string]*huma.Response{"200": {
		Description: "the screen of a VM that is running, paused or crashed",
		Content:     map[string]*huma.MediaType{"image/png": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}},
	}}
	r.stream(v1.RoleView, shot, s.screenshot)
	s.sendKeysRoute(r)
}

// screenshot answers GET /v1/vms/NAME/screenshot.
func (s *Server) screenshot(w http.ResponseWriter, r *http.Request) {
	v, leave, err := s.admitViewer(r)
	if err != nil {
		fail(w, r, err)
		return
	}
	defer leave()
	current, err := v.Screen()
	if err != nil {
		fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "image/png")
	_ = screen.WritePNG(w, current.Display.Frame()) // fails only if the client has disconnected
}

// admitViewer finds the VM of a request, which must have a screen when it is on.
func (s *Server) admitViewer(r *http.Request) (v *vm.VM, leave func(), err error) {
	if v, err = s.findVM(r); err != nil {
		return nil, nil, err
	}
	if _, err := v.Screen(); errors.Is(err, hv.ErrNoScreen) {
		return nil, nil, err
	}
	leave, err = s.viewers.Admit(v.Ref(), auth.From(r.Context()).May(keys.RightConsole))
	if errors.Is(err, screen.ErrViewers) {
		err = errcode.TooMany.New(err.Error(), "close one of them")
	}
	return v, leave, err
}

// openScreen answers GET /v1/vms/NAME/screen.
func (s *Server) openScreen(w http.ResponseWriter, r *http.Request) {
	v, leave, err := s.admitViewer(r)
	if err != nil {
		fail(w, r, err)
		return
	}
	defer leave()
	socket, err := accept(w, r)
	if err != nil {
		return // it has sent the error response
	}
	defer socket.CloseNow()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	who := auth.From(ctx)
	s.spawn("a viewer of a screen", func() {
		defer cancel()
		s.superviseViewer(ctx, socket, v, who)
	})
	viewer := screen.NewViewer(v.Screen)
	defer viewer.Close()
	c := rfb.Config{Name: v.Name(), Screen: viewer}
	if who.May(keys.RightConsole) && r.URL.Query().Get("watch") != "1" {
		c.Input = screen.Source(v.Screen)
	}
	conn := viewerConn{websocket.NetConn(ctx, socket, websocket.MessageBinary), socket}
	if err = rfb.Accept(conn, nil); err == nil {
		err = rfb.Serve(conn, c)
	}
	switch {
	case errors.Is(err, rfb.ErrPanic):
		s.log.Logf(log.LevelError, "management API: input of %s to VM %s failed inside Ringo: %v", who.Name, v.Name(), err)
	case errors.Is(err, rfb.ErrProtocol):
		s.log.Logf(log.LevelInfo, "management API: %s is disconnected from the screen of VM %s: %v", who.Name, v.Name(), err)
	}
}

// superviseViewer returns when the VM has left the node, the viewer's credentials have ended, or
// it does not answer a ping.
func (s *Server) superviseViewer(ctx context.Context, socket *websocket.Conn, v *vm.VM, who *auth.Identity) {
	changed := s.cfg.Node.VMs.Watch()
	defer changed.Close()
	beat := time.NewTicker(beatTime)
	defer beat.Stop()
	for {
		if here, _ := s.cfg.Node.VMs.Find(v.Name()); here != v {
			return
		}
		select {
		case <-changed.C:
		case <-beat.C:
			ping, cancel := context.WithTimeout(ctx, stallTime)
			alive := s.auth.Valid(who, time.Now()) && socket.Ping(ping) == nil
			cancel()
			if !alive {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// viewerConn is the byte stream of a viewer's WebSocket.
type viewerConn struct {
	net.Conn
	socket *websocket.Conn
}

// Write sends p in pieces, each with a deadline of its own.
func (c viewerConn) Write(p []byte) (n int, err error) {
	defer c.SetWriteDeadline(time.Time{})
	for n < len(p) && err == nil {
		var written int
		_ = c.SetWriteDeadline(time.Now().Add(stallTime))
		written, err = c.Conn.Write(p[n:min(n+2*pieceSize, len(p))])
		n += written
	}
	return n, err
}

// Close does not wait for the viewer.
func (c viewerConn) Close() error { return c.socket.CloseNow() }
