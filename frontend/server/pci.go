package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control/node/host"
)

// PCINamed is the input of the operations on one PCI device.
type PCINamed struct {
	Device string `path:"device" maxLength:"63" doc:"its address, or its name in node.pci"`
}

func (s *Server) pciRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/node/pci", "list-pci", "List the machine's PCI devices, their owners, and why VMs cannot have them"),
		func(_ context.Context, _ *nothing) (*body[[]v1.PCIDevice], error) {
			return list(host.DescribePCI(s.cfg.Node)), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/node/pci/{device}", "set-pci", "Name a PCI device in node.pci, which takes it from Ringo's driver"),
		func(_ context.Context, in *struct {
			PCINamed
			Body v1.PCIEntry
		}) (*nothing, error) {
			return nil, s.control.Settings.SetPCI(in.Device, &in.Body)
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/node/pci/{device}", "unset-pci", "Remove a PCI device from node.pci; its driver gets it at the node's next start"),
		func(_ context.Context, in *PCINamed) (*nothing, error) {
			return nil, s.control.Settings.SetPCI(in.Device, nil)
		})
}
