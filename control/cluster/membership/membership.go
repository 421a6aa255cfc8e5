package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/config/levels"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/control/vm/vms"
	"ringo/internal/release"
	"ringo/node/network"
	"ringo/node/snapshot"
	"ringo/node/store"
)

// Manager changes the membership of the cluster, and its quorum disk.
type Manager struct {
	Config    *store.Config
	Networks  *network.Manager
	Snapshots *snapshot.Manager
	Cluster   *peers.Cluster
	Users     *users.Registry
	Shared    *configuration.Shared
}

// Create makes a cluster of this node alone.
func (c *Manager) Create(name string) error {
	m, err := c.Cluster.Membership()
	if err == nil {
		err = c.Shared.OwnDefinitions()
	}
	if err != nil {
		return err
	}
	return m.Create(name)
}

// Join asks the node at the address to for an invitation, and joins its cluster.
func (c *Manager) Join(ctx context.Context, u users.User, to string) error {
	m, err := c.Cluster.Membership()
	if err != nil {
		return err
	}
	if m.TakesPart() {
		return c.findMember(ctx, u, m, to)
	}
	if err := c.Shared.OwnDefinitions(); err != nil {
		return err
	}
	at, own := m.Endpoints(), m.Offer()
	self := v1.NewMember{Name: m.Self(), Addresses: at.Addresses, API: at.API}
	if own != nil {
		self.Processor = &v1.Processor{Vendor: own.Vendor, AddressBits: int(own.PhysAddrBits), Features: own.Features}
	}
	peer := c.Cluster.Peers.API(u, to)
	level, err := peer.Level(ctx)
	if err != nil {
		return errCannotJoin(to, err)
	}
	if later := c.settingsAbove(level); len(later) > 0 {
		return errcode.EarlierVersion.Suggest(
			fmt.Sprintf("the cluster has the level of release %v, which does not know what this node's ringo.yaml has: %s", level, strings.Join(later, ", ")),
			remedy.FinalizeBeforeJoin)
	}
	if err := c.checkSnapshots(level); err != nil {
		return err
	}
	i, err := peer.Cluster().Invite(ctx, self)
	if v1.CodeOf(err).Status() == errcode.Invalid.Status() {
		self.Processor = nil // an earlier version does not know of it
		i, err = peer.Cluster().Invite(ctx, self)
	}
	if err != nil {
		return errCannotJoin(to, err)
	}
	id, err := strconv.ParseUint(i.Cluster, 16, 64)
	if err != nil {
		return err
	}
	return m.Join(ctx, &member.Invitation{Cluster: id, Name: i.Name, Members: i.Members, Level: level})
}

// findMember tells this member where another one is now, whose API is at the address to.
func (c *Manager) findMember(ctx context.Context, u users.User, m *member.Member, to string) error {
	peer := c.Cluster.Peers.API(u, to).Node()
	other, err := peer.Get(ctx)
	var networks []v1.Network
	if err == nil {
		networks, err = peer.Networks(ctx)
	}
	if err != nil && c.Cluster.Leased() {
		return member.ErrAlreadyMember
	} else if err != nil {
		return errCannotJoin(to, err)
	}
	var addresses []string
	for _, w := range networks {
		for _, a := range w.Addresses {
			if p, err := netip.ParsePrefix(a); err == nil && slices.Contains(w.Roles, string(bundle.RoleHeartbeat)) {
				addresses = append(addresses, p.Addr().String())
			}
		}
	}
	if len(addresses) == 0 {
		addresses = []string{to}
	}
	return m.FindAt(ctx, other.Name, addresses)
}

// checkSnapshots refuses a level at which this node's VMs would lose snapshots.
func (c *Manager) checkSnapshots(level release.Level) error {
	if level >= release.Level05 || !c.Config.Store().HasIDs() {
		return nil
	}
	lost := c.Snapshots.NeedingIDs()
	if len(lost) == 0 {
		return nil
	}
	return errcode.EarlierVersion.Suggest(
		fmt.Sprintf("the cluster has the level of release %v, at which a VM does not find a snapshot that it has adopted or has from before a rename, nor one without memory in a local pool: %s", level, strings.Join(lost, ", ")),
		remedy.FinalizeBeforeJoin)
}

// errCannotJoin explains why the node at the address to has not invited this one. It omits that node's advice, which
// is meant for that node's own user: it may say to create or to join a cluster.
func errCannotJoin(to string, err error) error {
	why := fault.Summary(err)
	if answer, ok := errors.AsType[*v1.Error](err); ok {
		why = fault.Text(answer.Found)
	}
	return errcode.PeerFailed.Suggest(fmt.Sprintf("cannot join through %s: %s", to, why), remedy.GiveMemberAddress)
}

// settingsAbove describes the settings of this node that require a level above the given one.
func (c *Manager) settingsAbove(level release.Level) []string {
	later := levels.Above(level, c.Config.Bundle().Config())
	for _, w := range c.Networks.List() {
		if level < release.Level04 && w.HasGuestOnlyVLAN() {
			later = append(later, "a vlan without addresses in the network "+w.Name)
		}
	}
	return later
}

// Invite admits another node.
func (c *Manager) Invite(ctx context.Context, b v1.NewMember) (v1.Invitation, error) {
	m, err := c.Cluster.Membership()
	if err != nil {
		return v1.Invitation{}, err
	}
	if b.Name == m.Self() {
		return v1.Invitation{}, errcode.Conflict.New("the node that asks has the name "+b.Name+", which is that of this node", "give each node its own name in ringo.yaml, and make its bundle anew")
	}
	ctx, cancel := context.WithTimeout(ctx, peers.CommitTimeout)
	defer cancel()
	i, err := m.Invite(ctx, state.Member{Name: b.Name, Witness: b.Witness, Processor: offered(b.Processor), Addresses: b.Addresses, API: b.API})
	if err != nil {
		return v1.Invitation{}, err
	}
	return v1.Invitation{Cluster: strconv.FormatUint(i.Cluster, 16), Name: i.Name, Members: i.Members}, nil
}

// Leave takes this node out of its cluster. force forgets a cluster that does not answer.
func (c *Manager) Leave(ctx context.Context, force bool) error {
	return c.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Leave(ctx, force) })
}

// PreferSite names the site that has the leader; "" names none.
func (c *Manager) PreferSite(ctx context.Context, site string) error {
	return c.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.PreferSite(ctx, site) })
}

// SetFailover sets for the loss of how many nodes the cluster keeps room.
func (c *Manager) SetFailover(ctx context.Context, nodes int) error {
	return c.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.SetFailover(ctx, nodes) })
}

// ReleaseLUN removes the reservations from a LUN that no VM uses.
func (c *Manager) ReleaseLUN(ctx context.Context, lun string) error {
	m, err := c.Cluster.Membership()
	if err != nil {
		return err
	}
	return m.ReleaseLUN(ctx, lun)
}

// SetQuorumDisk checks that all members can use a LUN, and makes it the quorum disk.
func (c *Manager) SetQuorumDisk(ctx context.Context, u users.User, t v1.TieBreak) error {
	m, err := c.Cluster.Membership()
	if err == nil {
		err = m.CheckQuorumDisk(t.Unit)
	}
	if err != nil {
		return fmt.Errorf("quorum disk %s: %w", t.Unit, err)
	}
	if t.Check {
		return nil
	}
	others, err := member.Read(m, func(v agent.View) []string {
		return slices.DeleteFunc(v.Names(), func(name string) bool { return name == m.Self() })
	})
	if agent.IgnoreNoState(err) != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.CommitTimeout)
	defer cancel()
	for _, name := range others {
		if err := c.Cluster.Peers.API(u, name).CheckQuorumDisk(ctx, t.Unit); err != nil {
			return errcode.Conflict.New("node "+name+" cannot use it: "+fault.Summary(err), "both nodes must reach the LUN, by the same name in ringo.yaml")
		}
	}
	return m.SetQuorumDisk(ctx, t.Unit)
}

// offered converts the CPU features of a node that joins.
func offered(p *v1.Processor) *state.Processor {
	if p == nil {
		return nil
	}
	return &state.Processor{Vendor: p.Vendor, PhysAddrBits: uint8(min(max(p.AddressBits, 0), 255)), Features: p.Features}
}

// Configuration returns the cluster's policy and its HA VMs.
func (c *Manager) Configuration() (x v1.ClusterConfiguration, err error) {
	m, err := c.Cluster.Membership()
	if err != nil {
		return x, err
	}
	return member.Read(m, func(v agent.View) v1.ClusterConfiguration {
		x := v1.ClusterConfiguration{Name: v.State.Name, QuorumDisk: v.Policy.QuorumDisk, PreferredSite: v.Policy.PreferredSite, Failover: v.Policy.Failover, AutoBalance: v.Policy.Balance, VMs: []v1.ProtectedVM{}}
		for _, vm := range v.VMs {
			x.VMs = append(x.VMs, v1.ProtectedVM{Name: vm.Name, Text: vm.Definition, Protection: vms.Protection(vm)})
		}
		slices.SortFunc(x.VMs, func(a, b v1.ProtectedVM) int { return cmp.Compare(a.Name, b.Name) })
		return x
	})
}

// AdoptNode gives a blank machine this node's keys and users, with a certificate of its own. No node
// has the authority's key, so the client brings that certificate.
func (c *Manager) AdoptNode(ctx context.Context, a v1.AdoptNode) error {
	if err := keys.CheckName(a.Name); err != nil {
		return fault.Field("name", "%v", err)
	}
	own := c.Users.Keys()
	if member, _ := peers.FindMember(c.Cluster.Member, a.Name); member != "" || strings.EqualFold(a.Name, own.Name) {
		return fault.Field("name", "there is a node %s already", a.Name)
	}
	k, err := own.Sibling(a.Name, []byte(a.Pair))
	if err != nil {
		return fault.Field("pair", "%v", err)
	}
	return c.Cluster.Peers.Adopt(ctx, a.Address, a.Code, k)
}
