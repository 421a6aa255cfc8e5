package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"ringo/api/v1"
)

// Firewall groups the requests for the firewall groups and address sets of a
// cluster or a standalone node.
type Firewall struct{ c *Client }

// Firewall returns the requests for the firewall.
func (c *Client) Firewall() Firewall { return Firewall{c} }

// Get returns all groups and address sets.
func (f Firewall) Get(ctx context.Context) (v1.Firewall, error) {
	return Get[v1.Firewall](ctx, f.c, "/v1/firewall")
}

// Local returns all groups and address sets, with the hit counts and VMs of
// only the node that answers.
func (f Firewall) Local(ctx context.Context) (v1.Firewall, error) {
	return Get[v1.Firewall](ctx, f.c, "/v1/firewall?local=true")
}

// CreateGroup adds a group.
func (f Firewall) CreateGroup(ctx context.Context, g v1.FirewallGroup) (v1.Applied, error) {
	return call[v1.Applied](ctx, f.c, http.MethodPost, "/v1/firewall/groups", "", g)
}

// ChangeGroup replaces a group.
func (f Firewall) ChangeGroup(ctx context.Context, name, version string, g v1.FirewallGroup) (v1.Applied, error) {
	return call[v1.Applied](ctx, f.c, http.MethodPut, "/v1/firewall/groups/"+url.PathEscape(name), version, g)
}

// DeleteGroup removes a group. It fails if a NIC names the group.
func (f Firewall) DeleteGroup(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, f.c, http.MethodDelete, "/v1/firewall/groups/"+url.PathEscape(name), "", nil)
}

// CreateAddressSet adds an address set.
func (f Firewall) CreateAddressSet(ctx context.Context, s v1.AddressSet) (v1.Applied, error) {
	return call[v1.Applied](ctx, f.c, http.MethodPost, "/v1/firewall/address-sets", "", s)
}

// ChangeAddressSet replaces an address set.
func (f Firewall) ChangeAddressSet(ctx context.Context, name, version string, s v1.AddressSet) (v1.Applied, error) {
	return call[v1.Applied](ctx, f.c, http.MethodPut, "/v1/firewall/address-sets/"+url.PathEscape(name), version, s)
}

// DeleteAddressSet removes an address set. It fails if a rule names the set.
func (f Firewall) DeleteAddressSet(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, f.c, http.MethodDelete, "/v1/firewall/address-sets/"+url.PathEscape(name), "", nil)
}

// Test returns what a VM's firewall would do with a packet, without sending
// one.
func (f Firewall) Test(ctx context.Context, vm string, p v1.FirewallProbe) (v1.FirewallVerdict, error) {
	query := url.Values{"nic": {strconv.Itoa(p.NIC)}, "direction": {p.Direction}, "service": {p.Service}, "peer": {p.Peer}}
	return Get[v1.FirewallVerdict](ctx, f.c, "/v1/vms/"+url.PathEscape(vm)+"/firewall-verdict?"+query.Encode())
}
