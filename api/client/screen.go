package client

import (
	"context"
	"io"
	"net"
	"net/http"

	"github.com/coder/websocket"

	v1 "ringo/api/v1"
)

// Screen opens the screen of a VM. The connection carries RFB 3.8 without a
// password, as package frontend/rfb implements it. It ends with ctx, or when
// the VM leaves its node. The caller must read from it continuously, because
// reading answers the node's pings. With watch, the node ignores the viewer's
// input.
func (c *Client) Screen(ctx context.Context, vm string, watch bool) (net.Conn, error) {
	path := vmPath(vm) + "/screen"
	if watch {
		path += "?watch=1"
	}
	s, err := c.socket(ctx, path)
	if err != nil {
		return nil, err
	}
	return websocket.NetConn(ctx, s, websocket.MessageBinary), nil
}

// Screenshot returns the screen of a VM as a PNG file.
func (v VMs) Screenshot(ctx context.Context, name string) ([]byte, error) {
	a, err := v.c.open(ctx, vmPath(name)+"/screenshot")
	if err != nil {
		return nil, err
	}
	defer a.Body.Close()
	return io.ReadAll(io.LimitReader(a.Body, maxAnswer))
}

// SendKeys types text and presses keys on the keyboard of a VM.
func (v VMs) SendKeys(ctx context.Context, name string, k v1.Keys) error {
	return v.c.Do(ctx, http.MethodPost, vmPath(name)+"/keys", "", k, nil)
}
