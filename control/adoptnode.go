package control

import (
	"context"
	"strings"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/fault"
)

// AdoptNode gives a blank machine this node's keys and users, with a certificate of its own. No node
// has the authority's key, so the client brings that certificate.
func (c *Cluster) AdoptNode(ctx context.Context, a v1.AdoptNode) error {
	if err := keys.CheckName(a.Name); err != nil {
		return fault.Field("name", "%v", err)
	}
	own := c.users.Keys()
	if member, _ := FindMember(c.member, a.Name); member != "" || strings.EqualFold(a.Name, own.Name) {
		return fault.Field("name", "there is a node %s already", a.Name)
	}
	k, err := own.Sibling(a.Name, []byte(a.Pair))
	if err != nil {
		return fault.Field("pair", "%v", err)
	}
	return c.peers.Adopt(ctx, a.Address, a.Code, k)
}
