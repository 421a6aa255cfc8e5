package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control/node/host"
)

func (s *Server) usbRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/node/usb", "list-usb", "List the machine's USB devices, their owners, and why VMs cannot have them"),
		func(_ context.Context, _ *nothing) (*body[[]v1.USBDevice], error) {
			return list(host.DescribeUSB(s.cfg.Node)), nil
		})
}
