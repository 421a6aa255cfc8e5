package client

import (
	"context"
	"net/http"
	"strconv"

	"ringo/api/v1"
)

// Insert puts a medium into a CD drive, also while the VM runs.
func (v VMs) Insert(ctx context.Context, name, version string, drive int, medium v1.DefinedCDROM) (v1.VM, error) {
	return call[v1.VM](ctx, v.c, http.MethodPut, drivePath(name, drive), version, medium)
}

// Eject empties a CD drive.
func (v VMs) Eject(ctx context.Context, name, version string, drive int) (v1.VM, error) {
	return call[v1.VM](ctx, v.c, http.MethodDelete, drivePath(name, drive), version, nil)
}

func drivePath(name string, drive int) string { return vmPath(name) + "/cdroms/" + strconv.Itoa(drive) }
