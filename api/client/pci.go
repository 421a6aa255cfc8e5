package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// PCI lists the host's PCI devices.
func (n Node) PCI(ctx context.Context) ([]v1.PCIDevice, error) {
	return Get[[]v1.PCIDevice](ctx, n.c, "/v1/node/pci")
}

// SetPCI adds or replaces a device's entry in node.pci. device is the PCI
// address, or the name of the entry.
func (n Node) SetPCI(ctx context.Context, device string, e v1.PCIEntry) error {
	return n.c.Do(ctx, http.MethodPut, "/v1/node/pci/"+url.PathEscape(device), "", e, nil)
}

// UnsetPCI removes a device's entry from node.pci.
func (n Node) UnsetPCI(ctx context.Context, device string) error {
	return n.c.Do(ctx, http.MethodDelete, "/v1/node/pci/"+url.PathEscape(device), "", nil, nil)
}
