package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"ringo/api/v1"
)

// Volumes groups the requests for pools and volumes. A volume's name is
// POOL/NAME.
type Volumes struct{ c *Client }

// Volumes returns the typed methods for pools and volumes.
func (c *Client) Volumes() Volumes { return Volumes{c} }

// Pools lists the pools.
func (v Volumes) Pools(ctx context.Context) ([]v1.Pool, error) {
	return Get[[]v1.Pool](ctx, v.c, "/v1/pools")
}

// ClusterPools returns the pools of all members, and each cluster pool once. The exceptions of ListCluster apply.
func (v Volumes) ClusterPools(ctx context.Context) ([]v1.Pool, error) {
	return listCluster[v1.Pool](ctx, v.c, "/v1/pools?")
}

// CreatePool formats the device of a pool that ringo.yaml defines.
func (v Volumes) CreatePool(ctx context.Context, name string, p v1.NewPool) error {
	return v.c.Do(ctx, http.MethodPost, "/v1/pools/"+url.PathEscape(name)+"/create", "", p, nil)
}

// List returns the volumes of all pools.
func (v Volumes) List(ctx context.Context) ([]v1.Volume, error) {
	return Get[[]v1.Volume](ctx, v.c, "/v1/volumes")
}

// ListCluster returns the volumes of all members, and each cluster volume once. Client.Missing names the members that
// did not answer. The list covers only one node if the client has Config.Via, or if the node's release is 0.4 or earlier.
func (v Volumes) ListCluster(ctx context.Context) ([]v1.Volume, error) {
	return listCluster[v1.Volume](ctx, v.c, "/v1/volumes?")
}

// Get returns one volume.
func (v Volumes) Get(ctx context.Context, name string) (v1.Volume, error) {
	return Get[v1.Volume](ctx, v.c, "/v1/volumes/"+inPool(name))
}

// Create makes an empty volume.
func (v Volumes) Create(ctx context.Context, name string, size uint64) error {
	return v.CreateWith(ctx, v1.NewVolume{Name: name, Size: size})
}

// CreateWith creates a volume, with all options of v1.NewVolume.
func (v Volumes) CreateWith(ctx context.Context, n v1.NewVolume) error {
	return v.c.Do(ctx, http.MethodPost, "/v1/volumes", "", n, nil)
}

// Details returns a volume with its copies, snapshots and linked clones.
func (v Volumes) Details(ctx context.Context, name string) (v1.VolumeDetails, error) {
	return Get[v1.VolumeDetails](ctx, v.c, "/v1/volumes/"+inPool(name)+"/details")
}

// SetCopies sets how many copies a volume of a cluster pool has.
func (v Volumes) SetCopies(ctx context.Context, name, version string, copies int) error {
	return v.c.Do(ctx, http.MethodPut, "/v1/volumes/"+inPool(name)+"/copies", version, v1.Copies{Copies: copies}, nil)
}

// Rename gives a volume another name in its pool.
func (v Volumes) Rename(ctx context.Context, name, version, to string) (v1.RenamedVolume, error) {
	return call[v1.RenamedVolume](ctx, v.c, http.MethodPost, "/v1/volumes/"+inPool(name)+"/rename", version, v1.VolumeRename{Name: to})
}

// MakeTemplate makes a volume of a cluster pool a template. This cannot be
// undone.
func (v Volumes) MakeTemplate(ctx context.Context, name, version string) error {
	return v.c.Do(ctx, http.MethodPost, "/v1/volumes/"+inPool(name)+"/template", version, nil, nil)
}

// Clone starts to copy a volume, or to make a linked clone of a template.
func (v Volumes) Clone(ctx context.Context, name string, to v1.VolumeClone) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, "/v1/volumes/"+inPool(name)+"/clone", "", to)
}

// Salvage starts a task that copies a stale copy of the volume name to a new
// volume to.
func (v Volumes) Salvage(ctx context.Context, name, to string) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, "/v1/volumes/"+inPool(name)+"/salvage", "", v1.Salvage{Name: to})
}

// Resize changes a volume's size.
func (v Volumes) Resize(ctx context.Context, name, version string, size uint64) error {
	return v.c.Do(ctx, http.MethodPatch, "/v1/volumes/"+inPool(name), version, v1.VolumeChange{Size: size}, nil)
}

// Delete moves a volume to the trash.
func (v Volumes) Delete(ctx context.Context, name, version string) error {
	return v.c.Do(ctx, http.MethodDelete, "/v1/volumes/"+inPool(name), version, nil, nil)
}

// Import starts a task that creates a volume from a file of the bundle.
func (v Volumes) Import(ctx context.Context, i v1.Import) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, "/v1/imports", "", i)
}

// Trash lists the volumes that can be restored.
func (v Volumes) Trash(ctx context.Context) ([]v1.Trashed, error) {
	return Get[[]v1.Trashed](ctx, v.c, "/v1/trash")
}

// Restore turns an entry of the trash back into a volume.
func (v Volumes) Restore(ctx context.Context, id, name string) error {
	return v.c.Do(ctx, http.MethodPost, "/v1/trash/"+inPool(id)+"/restore", "", v1.Restore{Name: name}, nil)
}

// inPool escapes POOL/NAME for a path.
func inPool(name string) string { return strings.Replace(url.PathEscape(name), "%2F", "/", 1) }
