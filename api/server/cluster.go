package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
)

const (
	// decideTime is how long a cluster may take to decide something.
	decideTime = 15 * time.Second
	// placeTime is how long the cluster may take to find a node for a VM.
	placeTime = 5 * time.Second
	// newVersion is that of a VM that was never changed since the cluster has it.
	newVersion = 1
)

func (s *Server) clusterRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/cluster", "get-cluster", "Show the cluster: its nodes and all their VMs"),
		func(ctx context.Context, _ *nothing) (*body[v1.Cluster], error) {
			c, err := s.cluster(ctx, whoIs(ctx))
			return &body[v1.Cluster]{c}, err
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster", "create-cluster", "Make a cluster that has only this node"),
		func(ctx context.Context, in *struct{ Body v1.NewCluster }) (*struct{}, error) {
			m, err := s.membership()
			if err == nil {
				err = m.Create(in.Body.Name)
			}
			return nil, err
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/join", "join-cluster", "Have this node join the cluster of another one"),
		func(ctx context.Context, in *struct{ Body v1.JoinCluster }) (*struct{}, error) {
			return nil, s.join(ctx, in.Body.Member)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/leave", "leave-cluster", "Have this node leave its cluster"),
		func(ctx context.Context, in *struct{ Body v1.LeaveCluster }) (*struct{}, error) {
			m, err := s.membership()
			if err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(ctx, decideTime)
			defer cancel()
			return nil, m.Leave(ctx, in.Body.Force)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/members", "invite-member", "For other nodes: be taken into the cluster"), s.invite)
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/cluster/members/{name}", "remove-member", "Take a node out of the cluster that is gone for good"),
		func(ctx context.Context, in *Named) (*struct{}, error) {
			m, err := s.membership()
			if err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(ctx, decideTime)
			defer cancel()
			return nil, m.Remove(ctx, in.Name)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/cluster/tie-break", "set-tie-break", "Have two nodes decide by a record on a SAN which one goes on without the other"),
		func(ctx context.Context, in *struct{ Body v1.TieBreak }) (*struct{}, error) {
			return nil, s.breakTies(ctx, &in.Body)
		})
	s.drainRoutes(r)
	s.balanceRoutes(r)
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/protect", "protect-vm", "Give a VM that is off to the cluster, which starts it again if its node is lost"), s.protect)
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/unprotect", "unprotect-vm", "Make a VM of the cluster that is off this node's own"), s.unprotect)
}

// breakTies makes sure that all nodes can use the unit, and has the cluster do so.
func (s *Server) breakTies(ctx context.Context, t *v1.TieBreak) error {
	m, err := s.membership()
	if err == nil {
		err = m.CheckTie(t.Unit)
	}
	if err != nil {
		return fmt.Errorf("unit %s for the tie-break: %w", t.Unit, err)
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
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	for _, name := range others {
		if err := s.peers.ask(ctx, whoIs(ctx), name, http.MethodPut, "/v1/cluster/tie-break", v1.TieBreak{Unit: t.Unit, Check: true}, nil); err != nil {
			return fault(http.StatusConflict, "node "+name+" cannot use it: "+problemOf(err), "both nodes must reach the unit, by the same name in ringo.yaml")
		}
	}
	return m.BreakTies(ctx, t.Unit)
}

func (s *Server) membership() (*member.Member, error) {
	if s.cfg.Cluster == nil {
		return nil, fault(http.StatusNotImplemented, "this node cannot be in a cluster", "")
	}
	return s.cfg.Cluster, nil
}

// join has a member of the cluster take this node in, and goes there.
func (s *Server) join(ctx context.Context, to string) error {
	m, err := s.membership()
	if err != nil {
		return err
	}
	if m.View(func(agent.View) {}) == nil {
		return member.ErrMember
	}
	at, own := m.Place(), m.Offer()
	var i v1.Invitation
	self := v1.NewMember{Name: m.Self(), Addresses: at.Addresses, API: at.API}
	if own != nil {
		self.Processor = &v1.Processor{Vendor: own.Vendor, AddressBits: int(own.PhysAddrBits), Features: own.Features}
	}
	err = s.peers.ask(ctx, whoIs(ctx), withPort(to), http.MethodPost, "/v1/cluster/members", self, &i)
	if e := (*v1.Error)(nil); errors.As(err, &e) && e.Status == http.StatusUnprocessableEntity {
		self.Processor = nil // an earlier version does not know of it
		err = s.peers.ask(ctx, whoIs(ctx), withPort(to), http.MethodPost, "/v1/cluster/members", self, &i)
	}
	if err != nil {
		return fault(http.StatusBadGateway, fmt.Sprintf("the node at %s does not take this one in: %s", to, problemOf(err)), "name a node of the cluster that this one reaches")
	}
	id, err := strconv.ParseUint(i.Cluster, 16, 64)
	if err != nil {
		return err
	}
	return m.Join(ctx, &member.Invitation{Cluster: id, Name: i.Name, Members: i.Members})
}

// invite takes another node in.
func (s *Server) invite(ctx context.Context, in *struct{ Body v1.NewMember }) (*body[v1.Invitation], error) {
	m, err := s.membership()
	if err != nil {
		return nil, err
	}
	b := &in.Body
	if b.Name == m.Self() {
		return nil, fault(http.StatusConflict, "the node that asks has the name "+b.Name+", which is that of this node", "give each node its own name in ringo.yaml, and make its bundle anew")
	}
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	i, err := m.Invite(ctx, state.Member{Name: b.Name, Witness: b.Witness, Processor: offered(b.Processor), Place: state.Place{Addresses: b.Addresses, API: b.API}})
	if err != nil {
		return nil, err
	}
	return &body[v1.Invitation]{v1.Invitation{Cluster: strconv.FormatUint(i.Cluster, 16), Name: i.Name, Members: i.Members}}, nil
}

// protect gives a VM to the cluster. Until that has it, it stays the node's own.
func (s *Server) protect(ctx context.Context, in *struct {
	Named
	Change
	Body v1.Protect
}) (*body[v1.VM], error) {
	m, err := s.membership()
	if err != nil {
		return nil, err
	}
	defer s.changes.begin("vm " + in.Name)()
	v, err := s.seen(in.Name, &in.Change)
	if err != nil {
		return nil, err
	}
	if v.IsHA() {
		return nil, fault(http.StatusConflict, "the cluster has the VM "+in.Name+" already", "")
	}
	if s.bare(v).State == v1.StateRunning || s.bare(v).State == v1.StatePaused {
		return nil, fault(http.StatusConflict, "the VM "+in.Name+" is on", "shut it down first; the cluster then starts it")
	}
	if why := s.cfg.Node.Config.WouldReturn(in.Name); why != "" {
		return nil, fault(http.StatusConflict, "the VM "+in.Name+" cannot be protected: "+why, "")
	}
	text, _, err := s.cfg.Node.VMs.Text(in.Name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	if err := m.Define(ctx, state.VM{Name: in.Name, Definition: string(text), Priority: in.Body.Priority, Apart: in.Body.Apart}); err != nil {
		return nil, err
	}
	if err := s.cfg.Node.Editor.HandOver(in.Name); err != nil {
		return nil, errors.Join(err, m.Delete(ctx, in.Name, newVersion))
	}
	x, err := s.present(in.Name)
	return &body[v1.VM]{x}, err
}

// unprotect makes a VM this node's own.
func (s *Server) unprotect(ctx context.Context, in *struct {
	Named
	Change
}) (*body[v1.VM], error) {
	m, err := s.membership()
	if err != nil {
		return nil, err
	}
	defer s.changes.begin("vm " + in.Name)()
	v := m.VM(in.Name) // before the version is looked at: whoever changes it now is faster
	x, err := s.absent(in.Name)
	if err != nil {
		if v, no := s.cfg.Node.VMs.Find(in.Name); no == nil && v.IsHA() {
			err = fault(http.StatusConflict, "the VM "+in.Name+" is on", "turn it off first")
		}
		return nil, err
	}
	if err := in.check(x.Version); err != nil {
		return nil, err
	}
	if v == nil {
		return nil, fmt.Errorf("%w: VM %q has only now come to the cluster", state.ErrStale, in.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	if err := m.Delete(ctx, in.Name, v.Version); err != nil {
		return nil, err
	}
	if err := s.cfg.Node.Editor.TakeOver(in.Name, []byte(v.Definition)); err != nil {
		v.Version = 0
		return nil, errors.Join(err, m.Define(ctx, *v)) // it stays the cluster's
	}
	own, err := s.cfg.Node.VMs.Find(in.Name)
	if err != nil {
		return nil, err
	}
	return &body[v1.VM]{s.vm(own)}, nil
}

// absent is a VM of the cluster that no node has now.
func (s *Server) absent(name string) (v1.VM, error) {
	_, none := s.cfg.Node.VMs.Find(name)
	if none == nil {
		return v1.VM{}, fault(http.StatusConflict, "this node has the VM "+name+" as its own", "")
	}
	return s.ofCluster(name, none)
}

// ofCluster is a VM as the cluster's log has it, also if it has come to this node since the
// caller looked. The error is none if the log lacks it.
func (s *Server) ofCluster(name string, none error) (v1.VM, error) {
	if s.cfg.Cluster == nil {
		return v1.VM{}, none
	}
	v := s.cfg.Cluster.VM(name)
	if v == nil {
		return v1.VM{}, none
	}
	x := v1.VM{Name: name, State: v1.StateStopped, Protected: true, Definition: v1.Definition{Name: name, Memory: v.Memory, VCPUs: v.CPUs, Disks: []v1.DefinedDisk{}, NICs: []v1.DefinedNIC{}}}
	if d, err := s.cfg.Node.VMs.Validate(name, []byte(v.Definition)); err == nil {
		x.Definition = definition(d)
	}
	if v.On {
		x.Reason = cmp.Or(s.missing(name, nil), "about to start")
	}
	x.Version = s.keyed(versionOf("cluster", x.Definition, v.On, v.Version))
	return x, nil
}

// turn turns a VM of the cluster on or off, wherever it is.
func (s *Server) turn(ctx context.Context, name string, on bool) error {
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	if err := s.cfg.Cluster.Turn(ctx, name, on); err != nil || !on {
		return err
	}
	for end := time.Now().Add(placeTime); ; time.Sleep(20 * time.Millisecond) {
		if v := s.cfg.Cluster.VM(name); v == nil || v.Owner != "" {
			return nil
		}
		if time.Now().After(end) {
			c, _ := s.cluster(ctx, whoIs(ctx))
			return fault(http.StatusConflict, strings.TrimSuffix("no node that is up has room for the VM "+name+"; it "+s.missing(name, c.Members), "; it "), "it starts as soon as one has; to give that up, stop it")
		}
	}
}
