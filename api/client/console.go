package client

import (
	"context"
	"fmt"

	"github.com/coder/websocket"
)

// maxMessage bounds a message of a console, in bytes.
const maxMessage = 256 << 10

// Console opens the serial console of a VM, starting with the last lines of its
// output. Binary messages carry output and input. Text messages are
// v1.ConsoleMessage.
func (c *Client) Console(ctx context.Context, vm string, lines int, watch bool) (*websocket.Conn, error) {
	return c.console(ctx, vmPath(vm)+"/console", lines, watch)
}

// SecondConsole opens the console of a VM's second serial port in the same way.
func (c *Client) SecondConsole(ctx context.Context, vm string, lines int, watch bool) (*websocket.Conn, error) {
	return c.console(ctx, vmPath(vm)+"/second-console", lines, watch)
}

func (c *Client) console(ctx context.Context, path string, lines int, watch bool) (*websocket.Conn, error) {
	query := fmt.Sprintf("?lines=%d", lines)
	if watch {
		query += "&watch=1"
	}
	return c.socket(ctx, path+query)
}
