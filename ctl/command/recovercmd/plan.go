package recovercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/ctl/cli"
	"ringo/ctl/transfer"
)

// plan is what a recovery will do and lose. Making it changes nothing.
type plan struct {
	name      string
	settings  *backup.Settings
	survivors []survivor // the first creates the new cluster
	gone      []string   // the other members
	pools     []pool
	vms       []vm

	lostVMs, lostVolumes []string
	loosened             []string // the VMs whose strict rule names only lost nodes
	promoted             []string // the VMs that become HA VMs for lack of room
}

// survivor is a node that answers, with a client that reaches it without the cluster.
type survivor struct {
	name      string
	addresses []string // the others join it by the first
	*client.Client
}

type pool struct {
	v1.Adopt
	name      string
	encrypted bool
}

func (p pool) step() string { return "the pool " + p.name }

// vm is a VM that is defined again.
type vm struct {
	Name, Text string
	Node       string        // the survivor that gets a VM without HA
	Protection *v1.Protect   // nil without HA
	Identity   v1.VMIdentity // its snapshots, backups and replicas belong to this
}

func newPlan(cmd *cobra.Command, c *client.Client) (*plan, error) {
	ctx := cmd.Context()
	site, err := transfer.Survey(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case site.Cluster == nil:
		return nil, errors.New("this node is in no cluster")
	case hasMajority(site.Cluster.Members) || !c.Stale():
		return nil, errors.New("the cluster has its majority, so it needs no recovery; remove a dead node with ringoctl cluster remove")
	}
	p := &plan{name: site.Name}
	err = p.findSurvivors(cmd, site.Cluster, "%s is up, but this computer does not reach it; name it with ringoctl context set %[1]s ADDRESS: %w")
	if err == nil {
		p.settings, err = site.ReadSettings(ctx)
	}
	if err == nil {
		err = p.findPools(ctx, c)
	}
	if err == nil {
		err = p.findVMs(cmd, c, site.Cluster.Members)
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func hasMajority(members []v1.Member) bool {
	lead := 0
	for _, m := range members {
		switch {
		case !m.Votes:
		case m.Problem == "":
			lead++
		default:
			lead--
		}
	}
	return lead > 0
}

func (p *plan) close() {
	for _, s := range p.survivors {
		s.Close()
	}
}

// findSurvivors connects to the members that are up. unreached is the format of an error, with a member and the cause.
func (p *plan) findSurvivors(cmd *cobra.Command, cluster *v1.Cluster, unreached string) error {
	for _, m := range cluster.Members {
		if m.Witness || m.Problem != "" && m.Name != cluster.Self {
			p.gone = append(p.gone, m.Name)
			continue
		}
		s, err := reach(cmd, m)
		if err != nil {
			return fmt.Errorf(unreached, m.Name, err)
		}
		p.survivors = append(p.survivors, s)
	}
	return nil
}

// reach connects to a member by its context, or else by its own addresses.
func reach(cmd *cobra.Command, m v1.Member) (survivor, error) {
	chosen := cli.From(cmd)
	defer func(node, via string) { chosen.Node, chosen.Via = node, via }(chosen.Node, chosen.Via)
	known, err := cli.Addresses(cmd)
	if err != nil {
		return survivor{}, err
	}
	addresses := m.Addresses
	if known[m.Name] != "" {
		addresses = append([]string{known[m.Name]}, addresses...)
	}
	err = errors.New("it has no address")
	for _, address := range addresses {
		chosen.Node, chosen.Via = m.Name+"="+address, ""
		var c *client.Client
		if c, err = cli.Connect(cmd); err != nil {
			return survivor{}, err
		}
		if _, err = c.Node().Get(cmd.Context()); err == nil {
			// The others join by the address that the cluster has, since this computer's may be a forwarded port.
			joinBy := m.Addresses
			if len(joinBy) == 0 {
				joinBy = addresses
			}
			return survivor{m.Name, joinBy, c}, nil
		}
		c.Close()
	}
	return survivor{}, err
}

// isGone reports whether a LUN is a disk of a lost node, NODE:DISK.
func (p *plan) isGone(lun string) bool {
	node, _, isDisk := strings.Cut(lun, ":")
	return isDisk && slices.Contains(p.gone, node)
}

func (p *plan) findPools(ctx context.Context, c *client.Client) error {
	incomplete := map[string]bool{}
	for _, saved := range p.settings.Pools {
		left := slices.DeleteFunc(slices.Clone(saved.LUNs), p.isGone)
		incomplete[saved.Name] = len(left) < len(saved.LUNs)
		p.pools = append(p.pools, pool{v1.Adopt{LUNs: left, Force: incomplete[saved.Name]}, saved.Name, saved.Encrypted})
	}
	volumes, err := c.Volumes().List(ctx)
	if err != nil {
		return err
	}
	survives := func(leg v1.Copy) bool { return leg.State == "current" && !slices.ContainsFunc(leg.LUNs, p.isGone) }
	for _, v := range volumes {
		if pool, _, _ := strings.Cut(v.Name, "/"); !incomplete[pool] || v.Snapshot {
			continue
		}
		details, err := c.Volumes().Details(ctx, v.Name)
		if err != nil {
			return fmt.Errorf("the copies of %s: %w", v.Name, err)
		}
		if !slices.ContainsFunc(details.Legs, survives) {
			p.lostVolumes = append(p.lostVolumes, v.Name)
		}
	}
	return nil
}

func (p *plan) survives(node string) bool {
	return slices.ContainsFunc(p.survivors, func(s survivor) bool { return s.name == node })
}
