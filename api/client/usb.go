package client

import (
	"context"

	"ringo/api/v1"
)

// USB lists the host's USB devices.
func (n Node) USB(ctx context.Context) ([]v1.USBDevice, error) {
	return Get[[]v1.USBDevice](ctx, n.c, "/v1/node/usb")
}
