package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringo/api/v1"
	"ringo/node/log"
	"ringo/node/migration"
	"ringo/node/vm"
)

// hurryTime is how long a node that is turned off tries to move its VMs to others, in place
// of shutting them down.
const hurryTime = 10 * time.Minute

func (s *Server) drainRoutes(r *routes) {
	drain := operation(http.MethodPost, "/v1/cluster/drain", "drain-node", "Move this node's VMs of the cluster to others, and let it have none until it is resumed")
	drain.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleAdminister, drain, func(ctx context.Context, in *struct{ Body v1.Drain }) (*body[v1.Task], error) {
		m, err := s.membership()
		if err != nil {
			return nil, err
		}
		if !in.Body.Check {
			ctx, cancel := context.WithTimeout(ctx, decideTime)
			defer cancel()
			if err := m.Away(ctx, m.Self(), true); err != nil {
				return nil, err
			}
		}
		who, what := whoIs(ctx), "drain "+m.Self()
		if in.Body.Check {
			what = "look whether " + m.Self() + " can be drained"
		}
		return taskBody(s.tasks.beginAnyway(who, what, 0, func(ctx context.Context, t *task) error { return s.drain(ctx, who, t, in.Body.Check) }))
	})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/cluster/resume", "resume-node", "End this node's maintenance"),
		func(ctx context.Context, _ *nothing) (*struct{}, error) {
			m, err := s.membership()
			if err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(ctx, decideTime)
			defer cancel()
			return nil, m.Away(ctx, m.Self(), false)
		})
}

// hurry moves away what a node that is about to turn off can. The rest shuts down.
func (s *Server) hurry(ctx context.Context, who *identity, t *task) {
	if s.cfg.Cluster == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, hurryTime)
	defer cancel()
	if err := s.drain(ctx, who, t, false); err != nil {
		s.log.Logf(log.LevelWarn, "not all VMs of the cluster have moved away, and the others are started anew there: %v", err)
	}
}

// drain moves the VMs that the cluster has on this node to those with most memory free. The
// error names each that cannot move, and why.
func (s *Server) drain(ctx context.Context, who *identity, t *task, check bool) error {
	c, err := s.cluster(ctx, who)
	if err != nil {
		return nil // it is in no cluster
	}
	var others []v1.Member
	for _, m := range c.Members {
		if m.Name != c.Self && !m.Witness && !m.Away && m.Problem == "" {
			others = append(others, m)
		}
	}
	var guests []*vm.VM
	for _, v := range s.cfg.Node.VMs.List() {
		if v.IsHA() {
			guests = append(guests, v)
		}
	}
	var stay []error
	for i, v := range guests {
		if err := s.place(ctx, who, v, others, check); err != nil {
			stay = append(stay, fmt.Errorf("%s: %w", v.Name(), err))
		}
		t.progress(uint64(i+1), uint64(len(guests)))
	}
	if len(stay) > 0 {
		return fault(http.StatusConflict, errors.Join(stay...).Error(), "clear that away, or turn these VMs off")
	}
	return nil
}

// place moves a VM to the first node that takes it.
func (s *Server) place(ctx context.Context, who *identity, v *vm.VM, others []v1.Member, check bool) error {
	slices.SortStableFunc(others, func(a, b v1.Member) int { return cmp.Compare(b.Memory.Free, a.Memory.Free) })
	err := errors.New("no other node of the cluster answers and takes VMs")
	var all []error
	for i := range others {
		m := &others[i]
		err = s.move(ctx, v, s.lineTo(m.Name, who), "", migration.Options{To: m.Name, Check: check})
		if err == nil {
			m.Memory.Free -= min(m.Memory.Free, v.Definition().Memory)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		all = append(all, fmt.Errorf("to %s: %w", m.Name, err))
	}
	return cmp.Or(errors.Join(all...), err)
}
