package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/coder/websocket"

	"ringo/api/errcode"
	"ringo/frontend/server/auth"
	"ringo/hv"
)

// connectTime is how long a guest may take to answer.
const connectTime = 10 * time.Second

// connect answers GET /v1/vms/NAME/vsock/PORT.
func (s *Server) connect(w http.ResponseWriter, r *http.Request) {
	v, err := s.findVM(r)
	if err != nil {
		fail(w, r, err)
		return
	}
	port, err := strconv.ParseUint(r.PathValue("port"), 10, 32)
	if err != nil || port == 0 {
		fail(w, r, errcode.BadRequest.New(fmt.Sprintf("found port %q, expected a number from 1 to 4294967295", r.PathValue("port")), ""))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), connectTime)
	defer cancel()
	guest, err := s.cfg.DialGuest(v, ctx, uint32(port))
	if err != nil {
		fail(w, r, err)
		return
	}
	defer guest.Close()
	socket, err := accept(w, r)
	if err != nil {
		return // it has sent the error response
	}
	defer socket.CloseNow()
	s.carry(r.Context(), socket, guest, auth.From(r.Context()))
}

// carry passes bytes between a client and a guest until the guest closes, one of them
// disconnects, or the client's credentials end.
func (s *Server) carry(ctx context.Context, socket *websocket.Conn, guest hv.Stream, who *auth.Identity) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = guest.Close() })()
	s.spawn("a client of a guest", func() {
		defer cancel()
		fromClient(ctx, socket, guest)
	})
	s.spawn("a client of a guest", func() {
		defer cancel()
		s.auth.WaitInvalid(ctx, who, beatTime)
	})
	if err := fromGuest(ctx, socket, guest); err != nil {
		_ = socket.Close(websocket.StatusGoingAway, "the connection to the guest has ended: "+err.Error())
		return
	}
	_ = socket.Close(websocket.StatusNormalClosure, "")
}

// fromClient copies from the client to the guest until the client disconnects.
func fromClient(ctx context.Context, socket *websocket.Conn, guest hv.Stream) {
	for {
		kind, p, err := socket.Read(ctx)
		if err != nil {
			return
		}
		if kind == websocket.MessageText {
			err = guest.CloseWrite()
		} else {
			_, err = guest.Write(p)
		}
		if err != nil && !errors.Is(err, io.ErrClosedPipe) { // a guest that reads no more may still send
			return
		}
	}
}

// fromGuest copies from the guest to the client until EOF.
func fromGuest(ctx context.Context, socket *websocket.Conn, guest hv.Stream) error {
	buf := make([]byte, pieceSize)
	for {
		n, err := guest.Read(buf)
		if n > 0 {
			write, cancel := context.WithTimeout(ctx, tunnelStallTime)
			err := socket.Write(write, websocket.MessageBinary, buf[:n])
			cancel()
			if err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
