package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"

	v1 "ringo/api/v1"
)

// VMs groups the requests for VMs. A change takes the VM's version, or Any.
type VMs struct{ c *Client }

// VMs returns the typed methods for VMs.
func (c *Client) VMs() VMs { return VMs{c} }

// List returns the node's VMs.
func (v VMs) List(ctx context.Context) ([]v1.VM, error) {
	return Get[[]v1.VM](ctx, v.c, "/v1/vms")
}

// ListCluster returns the VMs of the whole cluster, each with its node. It
// returns only one node's VMs if Config.Via is set, or if the node's release is
// 0.3 or earlier.
func (v VMs) ListCluster(ctx context.Context) ([]v1.VM, error) {
	return listCluster[v1.VM](ctx, v.c, "/v1/vms?")
}

// Get returns one VM.
func (v VMs) Get(ctx context.Context, name string) (v1.VM, error) {
	return Get[v1.VM](ctx, v.c, vmPath(name))
}

// Details returns a VM with its counters.
func (v VMs) Details(ctx context.Context, name string) (v1.VMDetails, error) {
	return Get[v1.VMDetails](ctx, v.c, vmPath(name))
}

// Create defines a VM, and does not start it.
func (v VMs) Create(ctx context.Context, d v1.Definition) (v1.VM, error) {
	return call[v1.VM](ctx, v.c, http.MethodPost, "/v1/vms", "", d)
}

// Text returns a VM's definition as YAML.
func (v VMs) Text(ctx context.Context, name string) (v1.Settings, error) {
	return Get[v1.Settings](ctx, v.c, vmPath(name)+"/text")
}

// SetText replaces a VM's definition by YAML.
func (v VMs) SetText(ctx context.Context, name, version, text string) error {
	return v.c.Do(ctx, http.MethodPut, vmPath(name)+"/text", version, v1.NewSettings{Text: text}, nil)
}

// Delete deletes a stopped VM. Its volumes stay.
func (v VMs) Delete(ctx context.Context, name, version string) error {
	return v.c.Do(ctx, http.MethodDelete, vmPath(name), version, nil, nil)
}

// DeleteWithTPM deletes a VM even if it has a TPM, and discards the TPM's
// state.
func (v VMs) DeleteWithTPM(ctx context.Context, name, version string) error {
	return v.c.Do(ctx, http.MethodDelete, vmPath(name)+"?discard-tpm=true", version, nil, nil)
}

// Act applies an action, such as v1.ActionStart.
func (v VMs) Act(ctx context.Context, name, version, action string) (v1.VM, error) {
	return call[v1.VM](ctx, v.c, http.MethodPost, vmPath(name)+"/"+url.PathEscape(action), version, nil)
}

// Clone starts to copy a VM.
func (v VMs) Clone(ctx context.Context, name, version, to string) (v1.Task, error) {
	return v.CloneWith(ctx, name, version, v1.Clone{Name: to})
}

// CloneWith starts to copy a VM, with all options of v1.Clone.
func (v VMs) CloneWith(ctx context.Context, name, version string, to v1.Clone) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/clone", version, to)
}

// EnrollCertificates adds Microsoft's certificates of 2023 to a stopped VM's
// Secure Boot variables. That changes PCR 7, so BitLocker asks for its recovery
// key unless it is suspended.
func (v VMs) EnrollCertificates(ctx context.Context, name, version string, o v1.EnrollCertificates) (v1.Enrollment, error) {
	return call[v1.Enrollment](ctx, v.c, http.MethodPost, vmPath(name)+"/enroll-certificates", version, o)
}

// MoveDisk starts to move a disk of a VM to another backend. The VM may be
// running.
func (v VMs) MoveDisk(ctx context.Context, name, version string, disk int, to v1.DiskMove) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/disks/"+strconv.Itoa(disk)+"/move", version, to)
}

// MoveStorage starts to move all volumes of a VM, with their snapshots, to a pool.
func (v VMs) MoveStorage(ctx context.Context, name, version string, to v1.StorageMove) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/move-storage", version, to)
}

// Migrate starts a migration, or its precheck.
func (v VMs) Migrate(ctx context.Context, name, version string, m v1.Move) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/move", version, m)
}

// Protect makes a VM an HA VM. Nodes up to release 0.3 require the VM to be
// stopped.
func (v VMs) Protect(ctx context.Context, name, version string, p v1.Protect) error {
	return v.c.Do(ctx, http.MethodPost, vmPath(name)+"/protect", version, p, nil)
}

// Protection returns the priority and the placement rules of an HA VM.
func (v VMs) Protection(ctx context.Context, name string) (v1.Protect, error) {
	return Get[v1.Protect](ctx, v.c, vmPath(name)+"/protection")
}

// SetProtection replaces the priority and the placement rules of an HA VM, even
// while it runs.
func (v VMs) SetProtection(ctx context.Context, name string, p v1.Protect) error {
	return v.c.Do(ctx, http.MethodPut, vmPath(name)+"/protection", "", p, nil)
}

// Unprotect makes an HA VM a local VM of its node. Nodes up to release 0.3
// require the VM to be stopped.
func (v VMs) Unprotect(ctx context.Context, name, version string) error {
	return v.c.Do(ctx, http.MethodPost, vmPath(name)+"/unprotect", version, nil, nil)
}

func vmPath(name string) string { return "/v1/vms/" + url.PathEscape(name) }

// ResizeMemory asks a running guest to resize its RAM to size bytes. It does
// not wait for the guest.
func (v VMs) ResizeMemory(ctx context.Context, name, version string, size uint64) (v1.VM, error) {
	return call[v1.VM](ctx, v.c, http.MethodPut, vmPath(name)+"/memory", version, v1.MemorySize{Size: size})
}

// InventoryCSV returns the VMs of the cluster as a CSV file.
func (v VMs) InventoryCSV(ctx context.Context) ([]byte, error) {
	a, err := v.c.open(ctx, "/v1/inventory")
	if err != nil {
		return nil, err
	}
	defer a.Body.Close()
	return io.ReadAll(io.LimitReader(a.Body, maxAnswer))
}
