package client

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Cluster groups the requests for the node's cluster.
type Cluster struct{ c *Client }

// Cluster returns the typed methods for the cluster.
func (c *Client) Cluster() Cluster { return Cluster{c} }

// Get returns the members and their VMs.
func (x Cluster) Get(ctx context.Context) (v1.Cluster, error) {
	return Get[v1.Cluster](ctx, x.c, "/v1/cluster")
}

// Create creates a cluster whose only member is the node.
func (x Cluster) Create(ctx context.Context, name string) error {
	return x.c.Do(ctx, http.MethodPost, "/v1/cluster", "", v1.NewCluster{Name: name}, nil)
}

// Join has the node join the cluster of the member at an address.
func (x Cluster) Join(ctx context.Context, address string) error {
	return x.c.Do(ctx, http.MethodPost, "/v1/cluster/join", "", v1.JoinCluster{Member: address}, nil)
}

// Leave takes the node out of its cluster.
func (x Cluster) Leave(ctx context.Context, l v1.LeaveCluster) error {
	return x.c.Do(ctx, http.MethodPost, "/v1/cluster/leave", "", l, nil)
}

// Invite admits a node or a witness.
func (x Cluster) Invite(ctx context.Context, m v1.NewMember) (v1.Invitation, error) {
	return call[v1.Invitation](ctx, x.c, http.MethodPost, "/v1/cluster/members", "", m)
}

// Remove removes a member that is gone for good.
func (x Cluster) Remove(ctx context.Context, name string) error {
	return x.c.Do(ctx, http.MethodDelete, "/v1/cluster/members/"+url.PathEscape(name), "", nil, nil)
}

// ForceRemove is Remove for a member with which the cluster loses data.
func (x Cluster) ForceRemove(ctx context.Context, name string) error {
	return x.c.Do(ctx, http.MethodDelete, "/v1/cluster/members/"+url.PathEscape(name)+"?force=true", "", nil, nil)
}

// Removal returns what the cluster loses with a member. It fails if the member cannot be removed.
func (x Cluster) Removal(ctx context.Context, name string) (v1.Removal, error) {
	return Get[v1.Removal](ctx, x.c, "/v1/cluster/members/"+url.PathEscape(name)+"/removal")
}

// SetQuorumDisk makes a LUN the quorum disk of a cluster of two nodes.
func (x Cluster) SetQuorumDisk(ctx context.Context, lun string) error {
	return x.c.Do(ctx, http.MethodPut, "/v1/cluster/tie-break", "", v1.TieBreak{Unit: lun}, nil)
}

// PreferSite sets the site in which the cluster keeps its leader. "" removes
// the preference.
func (x Cluster) PreferSite(ctx context.Context, site string) error {
	return x.c.Do(ctx, http.MethodPut, "/v1/cluster/preferred-site", "", v1.PreferredSite{Site: site}, nil)
}

// SetBalancing turns automatic balancing on or off.
func (x Cluster) SetBalancing(ctx context.Context, auto bool) error {
	return x.c.Do(ctx, http.MethodPut, "/v1/cluster/balancing", "", v1.Balancing{Auto: auto}, nil)
}

// SetHA suspends HA for a time, or resumes it.
func (x Cluster) SetHA(ctx context.Context, ha v1.SetHA) error {
	return x.c.Do(ctx, http.MethodPut, "/v1/cluster/ha", "", ha, nil)
}

// PowerOn starts to wake a member by Wake-on-LAN. The task is done when the member answers.
func (x Cluster) PowerOn(ctx context.Context, name string, o v1.PowerOn) (v1.Task, error) {
	return call[v1.Task](ctx, x.c, http.MethodPost, "/v1/cluster/members/"+url.PathEscape(name)+"/poweron", "", o)
}

// SetFailover sets how many lost nodes the cluster reserves capacity for: 0 or
// 1.
func (x Cluster) SetFailover(ctx context.Context, nodes int) error {
	return x.c.Do(ctx, http.MethodPut, "/v1/cluster/failover", "", v1.Failover{Nodes: nodes}, nil)
}

// Drain puts the node into maintenance mode, and starts to migrate its VMs away.
func (x Cluster) Drain(ctx context.Context, d v1.Drain) (v1.Task, error) {
	return call[v1.Task](ctx, x.c, http.MethodPost, "/v1/cluster/drain", "", d)
}

// Shutdown begins to shut all guests down and to power all nodes off. It also works on a node without a cluster.
func (x Cluster) Shutdown(ctx context.Context, s v1.Shutdown) (v1.ShutdownPlan, error) {
	return call[v1.ShutdownPlan](ctx, x.c, http.MethodPost, "/v1/cluster/shutdown", "", s)
}

// Failback ends the node's maintenance mode, and starts to migrate back the VMs
// that left in its last drain or restart.
func (x Cluster) Failback(ctx context.Context) (v1.Task, error) {
	return call[v1.Task](ctx, x.c, http.MethodPost, "/v1/cluster/failback", "", nil)
}

// Resume ends the node's maintenance mode.
func (x Cluster) Resume(ctx context.Context) error {
	return x.c.Do(ctx, http.MethodPost, "/v1/cluster/resume", "", nil, nil)
}

// ProposeBalance lists the migrations that would even out the load.
func (x Cluster) ProposeBalance(ctx context.Context) (v1.Balance, error) {
	return Get[v1.Balance](ctx, x.c, "/v1/cluster/balance")
}

// Balance starts the migrations that ProposeBalance has proposed. version is
// the proposal's version.
func (x Cluster) Balance(ctx context.Context, version string) (v1.Task, error) {
	return call[v1.Task](ctx, x.c, http.MethodPost, "/v1/cluster/balance", version, nil)
}

// StartUpdate has the node start a rolling update, which needs
// v1.Cluster.CanUpdate. The node restarts last, and the task is lost with that
// restart. Use Client.UpdateCluster to wait for the result.
func (x Cluster) StartUpdate(ctx context.Context, image io.Reader, size int64) (t v1.Task, err error) {
	err = x.c.Send(ctx, http.MethodPost, "/v1/cluster/update", image, size, &t)
	return t, err
}

// StartLiveUpdate is StartUpdate with live restarts. It needs a node of release 0.5.
func (x Cluster) StartLiveUpdate(ctx context.Context, image io.Reader, size int64) (t v1.Task, err error) {
	err = x.c.Send(ctx, http.MethodPost, "/v1/cluster/live-update", image, size, &t)
	return t, err
}
