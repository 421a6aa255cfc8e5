package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"ringo/api/v1"
	"ringo/storage/sparse"
)

// Exports groups the requests by which a client makes backups, exports and
// restores.
type Exports struct{ c *Client }

// Exports returns the requests for exports.
func (c *Client) Exports() Exports { return Exports{c} }

// Open opens an export, which is a readable view of a VM at one instant.
func (x Exports) Open(ctx context.Context, vm string, n v1.NewExport) (v1.Export, error) {
	return call[v1.Export](ctx, x.c, http.MethodPost, vmPath(vm)+"/exports", "", n)
}

// Close ends an export. If it fails, the downloaded data may not be from a
// single instant.
func (x Exports) Close(ctx context.Context, vm, id string) error {
	return x.c.Do(ctx, http.MethodDelete, vmPath(vm)+"/exports/"+url.PathEscape(id), "", nil, nil)
}

// Bases lists the snapshots that exports with a key have left behind, or
// deletes some of them.
func (x Exports) Bases(ctx context.Context, vm string, b v1.ExportBases) (v1.ExportSource, error) {
	return call[v1.ExportSource](ctx, x.c, http.MethodPost, vmPath(vm)+"/export-bases", "", b)
}

// Download reads a disk of an export in ascending order, starting at the offset
// from. It reads the whole disk, or with changes only what has changed since
// the base. Each call of write gets a run of zeroes that begins at the offset
// at, and the data that follows them. Download resumes after a broken
// connection.
func (x Exports) Download(ctx context.Context, vm, id string, d v1.ExportDisk, from uint64, changes bool, write func(at, zeroes uint64, data []byte) error) error {
	return x.c.persist(ctx, func() (bool, error) {
		before := from
		path := fmt.Sprintf("%s/exports/%s/content?disk=%d&offset=%d&changes=%t", vmPath(vm), url.PathEscape(id), d.Number, from, changes)
		a, err := x.c.open(ctx, path)
		if err != nil {
			return false, err
		}
		defer a.Body.Close()
		err = sparse.ReadDelta(a.Body, from, d.Size, func(at, zeroes uint64, data []byte) error {
			if err := write(at, zeroes, data); err != nil {
				return fmt.Errorf("%w: %w", errLocal, err)
			}
			from = at + zeroes + uint64(len(data))
			return nil
		})
		return from > before, err
	})
}

// Restore defines a VM from a backup, or only checks the definition if r asks
// for that.
func (x Exports) Restore(ctx context.Context, r v1.RestoreVM) error {
	return x.c.Do(ctx, http.MethodPost, "/v1/restores", "", r, nil)
}

// Configuration returns the cluster's policy and its HA VMs.
func (x Cluster) Configuration(ctx context.Context) (v1.ClusterConfiguration, error) {
	return Get[v1.ClusterConfiguration](ctx, x.c, "/v1/cluster/configuration")
}

// Support says whether a VM can have snapshots.
func (s Snapshots) Support(ctx context.Context, vm string) (v1.SnapshotSupport, error) {
	return Get[v1.SnapshotSupport](ctx, s.c, vmPath(vm)+"/snapshot-support")
}
