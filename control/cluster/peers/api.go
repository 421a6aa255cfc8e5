package peers

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"ringo/api/client"
	"ringo/api/v1"
)

// API is a client for another node's management API. It extends the public client with the requests that only
// nodes make.
type API struct{ *client.Client }

// OwnTasks lists the node's tasks that match a query of GET /v1/tasks.
func (a API) OwnTasks(ctx context.Context, query string) ([]v1.Task, error) {
	return client.Get[[]v1.Task](ctx, a.Client, "/v1/tasks?"+query)
}

// VMChanges lists the node's VMs, and describes those that have changed since a revision. Release 0.4 lacks the route.
func (a API) VMChanges(ctx context.Context, since string) (v1.VMChanges, error) {
	return client.Get[v1.VMChanges](ctx, a.Client, "/v1/vm-changes?since="+url.QueryEscape(since))
}

// VMsWithoutHA lists the node's VMs that are no HA VMs. Release 0.4 refuses the request.
func (a API) VMsWithoutHA(ctx context.Context) ([]v1.VM, error) {
	return client.Get[[]v1.VM](ctx, a.Client, "/v1/vms?without-ha=true")
}

// LocalVolumes lists the node's volumes outside cluster pools. Release 0.4 refuses the request.
func (a API) LocalVolumes(ctx context.Context) ([]v1.Volume, error) {
	return client.Get[[]v1.Volume](ctx, a.Client, "/v1/volumes?local=true")
}

// OwnLUNs lists the LUNs of a pool with the node's own routes to them.
func (a API) OwnLUNs(ctx context.Context, pool string) ([]v1.PoolLUN, error) {
	return client.Get[[]v1.PoolLUN](ctx, a.Client, "/v1/pools/"+url.PathEscape(pool)+"/luns")
}

// OwnShares lists the shares with their state on that node alone.
func (a API) OwnShares(ctx context.Context) ([]v1.ShareStatus, error) {
	return client.Get[[]v1.ShareStatus](ctx, a.Client, "/v1/shares?local=true")
}

// OwnFirewall returns the firewall with the hits and the VMs of that node alone.
func (a API) OwnFirewall(ctx context.Context) (v1.Firewall, error) {
	return client.Get[v1.Firewall](ctx, a.Client, "/v1/firewall?local=true")
}

// OwnKeys describes the node's keys.
func (a API) OwnKeys(ctx context.Context) (v1.NodeKeys, error) {
	all, err := client.Get[[]v1.NodeKeys](ctx, a.Client, "/v1/keys?local=true")
	if err != nil {
		return v1.NodeKeys{}, err
	}
	if len(all) != 1 {
		return v1.NodeKeys{}, fmt.Errorf("it has described the keys of %d nodes", len(all))
	}
	return all[0], nil
}

// CheckQuorumDisk fails if the node could not use a LUN as the quorum disk.
func (a API) CheckQuorumDisk(ctx context.Context, lun string) error {
	return a.Do(ctx, http.MethodPut, "/v1/cluster/tie-break", client.Any, v1.TieBreak{Unit: lun, Check: true}, nil)
}

// CheckShared returns what new settings of the cluster would change on the node.
func (a API) CheckShared(ctx context.Context, text string) (changes v1.SharedChanges, err error) {
	err = a.Do(ctx, http.MethodPost, "/v1/cluster/settings/check", client.Any, v1.NewSettings{Text: text}, &changes)
	return changes, err
}

// Facts implements Checks.
func (a API) Facts(ctx context.Context) (v1.CheckFacts, error) {
	return client.Get[v1.CheckFacts](ctx, a.Client, "/v1/cluster/check/facts")
}

// Probe implements Checks.
func (a API) Probe(ctx context.Context, p v1.Probes) (results []v1.PingResult, err error) {
	err = a.Do(ctx, http.MethodPost, "/v1/cluster/check/pings", client.Any, p, &results)
	return results, err
}

// Beacons implements Checks.
func (a API) Beacons(ctx context.Context, b v1.Beacons) (heard []v1.BeaconsHeard, err error) {
	err = a.Do(ctx, http.MethodPost, "/v1/cluster/check/beacons", client.Any, b, &heard)
	return heard, err
}
