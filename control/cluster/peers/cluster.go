package peers

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/agent/link"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/user/users"
)

// Cluster answers questions about the node's cluster. It also works on a node that is in no cluster, and is safe
// for concurrent use.
type Cluster struct {
	Self   string         // the node's name
	Member *member.Member // nil if the node cannot be in a cluster
	Peers  Transport
	Users  *users.Registry
}

// CommitTimeout bounds the wait for the cluster to commit a change.
const CommitTimeout = 15 * time.Second

// Membership returns c.Member, or an error if the node cannot be in a cluster.
func (c *Cluster) Membership() (*member.Member, error) {
	if c.Member == nil {
		return nil, errcode.NotImplemented.New("this node cannot be in a cluster", "")
	}
	return c.Member, nil
}

// Commit runs a change of the cluster's state within CommitTimeout.
func (c *Cluster) Commit(ctx context.Context, change func(context.Context, *member.Member) error) error {
	m, err := c.Membership()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, CommitTimeout)
	defer cancel()
	return change(ctx, m)
}

// SystemUser returns the administrator in whose name the node makes its own requests to other nodes.
func (c *Cluster) SystemUser() users.User {
	u := users.User{Role: v1.RoleAdminister}
	if names := c.Users.Keys().Administrators(); len(names) > 0 {
		u.Name = names[0]
	}
	return u
}

// OtherNodes returns the names of the other members, excluding witnesses.
func (c *Cluster) OtherNodes() []string {
	names, _ := member.Read(c.Member, func(v agent.View) (names []string) {
		for _, name := range v.Names() {
			if name != c.Self && !v.Members[name].Witness {
				names = append(names, name)
			}
		}
		return names
	})
	return names
}

// Joined reports whether the node is a member of a cluster.
func (c *Cluster) Joined() bool {
	return c.Member.Joined()
}

// Leased reports whether the node holds a lease. Without one, its copy of the cluster's settings may be out of
// date.
func (c *Cluster) Leased() bool {
	yes, _ := member.Read(c.Member, func(v agent.View) bool { return v.Leased })
	return yes
}

// Origin returns the cluster's name, or the node's name if it is in no cluster.
func (c *Cluster) Origin() string {
	name, err := member.Read(c.Member, func(v agent.View) string { return v.Name })
	if err != nil {
		return c.Self
	}
	return name
}

// Processors returns the CPU features of the members.
func (c *Cluster) Processors() member.Processors {
	if c.Member == nil {
		return member.Processors{}
	}
	return c.Member.Processors()
}

// Contacts describes the node's working links to other members, and its lease. A change of the node's networks
// must not break any of them.
func (c *Cluster) Contacts() (all []string) {
	for _, l := range c.Member.Links() {
		if link := "a link to " + l.Peer; l.State == heartbeat.Up && !slices.Contains(all, link) {
			all = append(all, link)
		}
	}
	if c.Leased() {
		all = append(all, "a lease of its cluster")
	}
	return all
}

// NodesWithTables returns the other nodes that support replicated tables. A node of an earlier release would log
// each exchange as a refused request.
func (c *Cluster) NodesWithTables() []string {
	names, _ := member.Read(c.Member, func(v agent.View) []string {
		return slices.DeleteFunc(v.Names(), func(name string) bool {
			m := v.Members[name]
			earlier := len(m.Features) > 0 && !slices.Contains(m.Features, state.FeatureBackupJobs) // a node that is starting has not announced any features yet
			return name == c.Self || m.Witness || earlier
		})
	})
	return names
}

// IsUp reports whether another member sends heartbeats, or answers a request. Either suffices, because a firewall may
// block the heartbeats of a member that works. Only a member without heartbeats is asked.
func (c *Cluster) IsUp(ctx context.Context, node string) bool {
	return hasHeartbeats(c.Member, node) || answers(ctx, c.Peers.API(c.SystemUser(), node).Client)
}

// IsUp is Cluster.IsUp for a caller that has its own client of the member.
func IsUp(ctx context.Context, self *member.Member, node string, api *client.Client) bool {
	return hasHeartbeats(self, node) || answers(ctx, api)
}

func hasHeartbeats(self *member.Member, peer string) bool {
	return slices.ContainsFunc(self.Links(), func(l member.Link) bool { return l.Peer == peer && l.State == heartbeat.Up })
}

// answers also counts a refusal as an answer.
func answers(ctx context.Context, api *client.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	_, err := api.Node().Get(ctx)
	_, refused := errors.AsType[*v1.Error](err)
	return err == nil || refused
}

// PingWitness returns an error if a witness is unreachable. A witness has no API, so it counts as reachable if its
// heartbeats arrive. Failing that, PingWitness sends it a request, because a witness whose UDP heartbeats are
// blocked can still vote.
func PingWitness(ctx context.Context, m *member.Member, name string) error {
	if hasHeartbeats(m, name) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if _, err := m.WitnessKeys(ctx, name, nil); !errors.Is(err, link.ErrNoKeyUpdate) {
		return err
	}
	return nil
}
