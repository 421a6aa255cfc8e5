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
	query := fmt.Sprintf("?lines=%d", lines)
	if watch {
		query += "&watch=1"
	}
	return c.socket(ctx, vmPath(vm)+"/console"+query)
}
