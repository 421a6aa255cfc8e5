package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"

	"ringo/api/v1"
)

// Node groups the requests for the node itself and its hardware.
type Node struct{ c *Client }

// Node returns the typed methods for the node.
func (c *Client) Node() Node { return Node{c} }

// Get returns the node's status.
func (n Node) Get(ctx context.Context) (v1.Node, error) {
	return Get[v1.Node](ctx, n.c, "/v1/node")
}

// Log returns the log entries of a level and above.
func (n Node) Log(ctx context.Context, level string) ([]v1.LogEntry, error) {
	return Get[[]v1.LogEntry](ctx, n.c, "/v1/log?level="+url.QueryEscape(level))
}

// Boots lists the boots whose logs the node has.
func (n Node) Boots(ctx context.Context) (v1.Boots, error) {
	return Get[v1.Boots](ctx, n.c, "/v1/log/boots")
}

// LogHistory returns a page of the stored log.
func (n Node) LogHistory(ctx context.Context, q v1.LogQuery) (v1.LogPage, error) {
	return Get[v1.LogPage](ctx, n.c, "/v1/log/history?"+q.Encode())
}

// Files lists the files of the bundle.
func (n Node) Files(ctx context.Context) ([]v1.File, error) {
	return Get[[]v1.File](ctx, n.c, "/v1/files")
}

// NICs lists the host's NICs.
func (n Node) NICs(ctx context.Context) ([]v1.NIC, error) {
	return Get[[]v1.NIC](ctx, n.c, "/v1/nics")
}

// Networks lists the networks and their ports.
func (n Node) Networks(ctx context.Context) ([]v1.Network, error) {
	return Get[[]v1.Network](ctx, n.c, "/v1/networks")
}

// RenameNetwork renames a network of the node, or of its cluster. All that names the network follows.
func (n Node) RenameNetwork(ctx context.Context, name, to string) (v1.NetworkRenamed, error) {
	return call[v1.NetworkRenamed](ctx, n.c, http.MethodPost, "/v1/networks/"+url.PathEscape(name)+"/rename", "", v1.NetworkRename{Name: to})
}

// ClusterNetworks returns the networks of all members, and each network that the cluster defines once. The node's own
// come first. The exceptions of Volumes.ListCluster apply.
func (n Node) ClusterNetworks(ctx context.Context) ([]v1.Network, error) {
	return listCluster[v1.Network](ctx, n.c, "/v1/networks?")
}

// Disks lists the host's disks, partitions and LUNs.
func (n Node) Disks(ctx context.Context) ([]v1.Disk, error) {
	return Get[[]v1.Disk](ctx, n.c, "/v1/disks")
}

// SANs logs in at the portals of each SAN, and lists its LUNs.
func (n Node) SANs(ctx context.Context) ([]v1.SANStatus, error) {
	return Get[[]v1.SANStatus](ctx, n.c, "/v1/sans")
}

// WipeDisk destroys the pool or the config store on a disk that is not in use.
func (n Node) WipeDisk(ctx context.Context, name string) error {
	return n.c.Do(ctx, http.MethodPost, "/v1/disks/"+url.PathEscape(name)+"/wipe", "", nil, nil)
}

// LocateDisk switches the light at a disk's slot on or off.
func (n Node) LocateDisk(ctx context.Context, name string, on bool) error {
	return n.c.Do(ctx, http.MethodPost, "/v1/disks/"+url.PathEscape(name)+"/locate", "", v1.LocateDisk{On: on}, nil)
}

// ReleaseLUN removes the reservations from a LUN that no VM uses.
func (n Node) ReleaseLUN(ctx context.Context, lun string) error {
	return n.c.Do(ctx, http.MethodPost, "/v1/disks/release", "", v1.ReleaseLUN{LUN: lun}, nil)
}

// NewToken makes a token of the client's user.
func (n Node) NewToken(ctx context.Context, t v1.NewToken) (v1.Token, error) {
	return call[v1.Token](ctx, n.c, http.MethodPost, "/v1/tokens", "", t)
}

// PowerOff starts to drain the node and power it off.
func (n Node) PowerOff(ctx context.Context, version string) (v1.Task, error) {
	return call[v1.Task](ctx, n.c, http.MethodPost, "/v1/node/poweroff", version, nil)
}

// Restart starts to drain the node and restart it.
func (n Node) Restart(ctx context.Context, version string) (v1.Task, error) {
	return call[v1.Task](ctx, n.c, http.MethodPost, "/v1/node/restart", version, nil)
}

// CheckLive lists what stands in the way of RestartLive.
func (n Node) CheckLive(ctx context.Context, shutDown ...string) (v1.LiveCheck, error) {
	return Get[v1.LiveCheck](ctx, n.c, liveRestartPath(shutDown))
}

func liveRestartPath(shutDown []string) string {
	if len(shutDown) == 0 {
		return "/v1/node/live-restart"
	}
	return "/v1/node/live-restart?shut-down=" + url.QueryEscape(strings.Join(shutDown, ","))
}

// RestartLive starts to restart the node under its VMs. The task ends only if that fails. Otherwise the node gets another
// version, and its LiveStart has the result. The VMs in shutDown are shut down before, and boot afterwards.
func (n Node) RestartLive(ctx context.Context, version string, shutDown ...string) (v1.Task, error) {
	return call[v1.Task](ctx, n.c, http.MethodPost, liveRestartPath(shutDown), version, nil)
}

// ForcePowerOff powers the node off like PowerOff, even if one of its disks has
// the only current copy of a volume.
func (n Node) ForcePowerOff(ctx context.Context, version string) (v1.Task, error) {
	return call[v1.Task](ctx, n.c, http.MethodPost, "/v1/node/poweroff?force=true", version, nil)
}

// ForceRestart restarts the node like Restart, even if one of its disks has the
// only current copy of a volume.
func (n Node) ForceRestart(ctx context.Context, version string) (v1.Task, error) {
	return call[v1.Task](ctx, n.c, http.MethodPost, "/v1/node/restart?force=true", version, nil)
}

// Update installs an image of Ringo for the node's next start.
func (n Node) Update(ctx context.Context, image io.Reader, size int64) error {
	return n.c.Send(ctx, http.MethodPost, "/v1/node/update", image, size, nil)
}
