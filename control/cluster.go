package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/fault"
)

// Cluster changes the membership of the cluster, and its quorum disk.
type Cluster struct{ *env }

// Create makes a cluster of this node alone.
func (c *Cluster) Create(name string) error {
	m, err := c.membership()
	if err == nil {
		err = c.ownDefinitions()
	}
	if err != nil {
		return err
	}
	return m.Create(name)
}

// Join asks the node at the address to for an invitation, and joins its cluster.
func (c *Cluster) Join(ctx context.Context, u User, to string) error {
	m, err := c.membership()
	if err != nil {
		return err
	}
	if m.View(func(agent.View) {}) == nil {
		return member.ErrAlreadyMember
	}
	if err := c.ownDefinitions(); err != nil {
		return err
	}
	at, own := m.Endpoints(), m.Offer()
	self := v1.NewMember{Name: m.Self(), Addresses: at.Addresses, API: at.API}
	if own != nil {
		self.Processor = &v1.Processor{Vendor: own.Vendor, AddressBits: int(own.PhysAddrBits), Features: own.Features}
	}
	peer := c.peers.API(u, to)
	i, err := peer.Invite(ctx, self)
	if e := (*v1.Error)(nil); errors.As(err, &e) && e.Status == fault.Invalid {
		self.Processor = nil // an earlier version does not know of it
		i, err = peer.Invite(ctx, self)
	}
	if err != nil {
		return fault.New(fault.PeerFailed, fmt.Sprintf("cannot join through %s: %s", to, fault.Summary(err)),
			"give an address at which the joining node reaches a member; ringoctl cluster create makes the first member")
	}
	id, err := strconv.ParseUint(i.Cluster, 16, 64)
	if err != nil {
		return err
	}
	return m.Join(ctx, &member.Invitation{Cluster: id, Name: i.Name, Members: i.Members})
}

// Invite admits another node.
func (c *Cluster) Invite(ctx context.Context, b v1.NewMember) (v1.Invitation, error) {
	m, err := c.membership()
	if err != nil {
		return v1.Invitation{}, err
	}
	if b.Name == m.Self() {
		return v1.Invitation{}, fault.New(fault.Conflict, "the node that asks has the name "+b.Name+", which is that of this node", "give each node its own name in ringo.yaml, and make its bundle anew")
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	i, err := m.Invite(ctx, state.Member{Name: b.Name, Witness: b.Witness, Processor: offered(b.Processor), Endpoints: state.Endpoints{Addresses: b.Addresses, API: b.API}})
	if err != nil {
		return v1.Invitation{}, err
	}
	return v1.Invitation{Cluster: strconv.FormatUint(i.Cluster, 16), Name: i.Name, Members: i.Members}, nil
}

// Leave takes this node out of its cluster. force forgets a cluster that does not answer.
func (c *Cluster) Leave(ctx context.Context, force bool) error {
	return c.commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Leave(ctx, force) })
}

// Remove removes a dead member.
func (c *Cluster) Remove(ctx context.Context, name string) error {
	if pools := c.node.Pools.Cluster(); pools != nil && name != c.keys.Name {
		if err := pools.FenceNode(ctx, name); err != nil {
			return err
		}
	}
	return c.commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Remove(ctx, name) })
}

// PreferSite names the site that has the leader; "" names none.
func (c *Cluster) PreferSite(ctx context.Context, site string) error {
	return c.commit(ctx, func(ctx context.Context, m *member.Member) error { return m.PreferSite(ctx, site) })
}

// SetFailover sets for the loss of how many nodes the cluster keeps room.
func (c *Cluster) SetFailover(ctx context.Context, nodes int) error {
	return c.commit(ctx, func(ctx context.Context, m *member.Member) error { return m.SetFailover(ctx, nodes) })
}

// ReleaseLUN removes the reservations from a LUN that no VM uses.
func (c *Cluster) ReleaseLUN(ctx context.Context, lun string) error {
	m, err := c.membership()
	if err != nil {
		return err
	}
	return m.ReleaseLUN(ctx, lun)
}

// SetQuorumDisk checks that all members can use a LUN, and makes it the quorum disk.
func (c *Cluster) SetQuorumDisk(ctx context.Context, u User, t v1.TieBreak) error {
	m, err := c.membership()
	if err == nil {
		err = m.CheckQuorumDisk(t.Unit)
	}
	if err != nil {
		return fmt.Errorf("quorum disk %s: %w", t.Unit, err)
	}
	if t.Check {
		return nil
	}
	var others []string
	if err := m.View(func(v agent.View) {
		if v.State != nil {
			others = slices.DeleteFunc(v.Names(), func(name string) bool { return name == m.Self() })
		}
	}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for _, name := range others {
		if err := c.peers.API(u, name).CheckQuorumDisk(ctx, t.Unit); err != nil {
			return fault.New(fault.Conflict, "node "+name+" cannot use it: "+fault.Summary(err), "both nodes must reach the LUN, by the same name in ringo.yaml")
		}
	}
	return m.SetQuorumDisk(ctx, t.Unit)
}
