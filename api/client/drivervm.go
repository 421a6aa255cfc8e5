package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "ringo/api/v1"
)

// DriverVMs lists the node's driver VMs.
func (n Node) DriverVMs(ctx context.Context) ([]v1.DriverVM, error) {
	return Get[[]v1.DriverVM](ctx, n.c, "/v1/driver-vms")
}

// RestartDriverVM destroys a driver VM, as a crash would. It does not wait for the new one.
func (n Node) RestartDriverVM(ctx context.Context, name string) error {
	return n.c.Do(ctx, http.MethodPost, "/v1/driver-vms/"+url.PathEscape(name)+"/restart", "", nil, nil)
}
