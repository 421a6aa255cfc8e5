package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/node/log"
	"ringo/node/storage"
)

func (s *Server) storageRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/disks", "list-disks", "List the machine's disks and their partitions"),
		func(context.Context, *nothing) (*body[[]v1.Disk], error) { return list(s.disks()), nil })
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/disks/release", "release-lun", "Remove the reservations from a LUN that no VM uses"),
		func(ctx context.Context, in *struct{ Body v1.ReleaseLUN }) (*struct{}, error) {
			m, err := s.membership()
			if err != nil {
				return nil, err
			}
			return nil, m.ReleaseLUN(ctx, in.Body.LUN)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/disks/{name}/wipe", "wipe-disk", "Destroy the pool or the settings on a disk or partition that is not in use"),
		func(_ context.Context, in *struct {
			Name string `path:"name" maxLength:"255" doc:"any name that the list of disks has"`
		}) (*nothing, error) {
			return nil, s.cfg.Node.WipeDisk(in.Name)
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/pools", "list-pools", "List the pools of volumes"),
		func(context.Context, *nothing) (*body[[]v1.Pool], error) {
			var all []v1.Pool
			for _, p := range s.cfg.Node.Pools.List() {
				all = append(all, describePool(p))
			}
			return list(all), nil
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/pools/{name}/create", "create-pool", "Make the pool on its device"),
		func(_ context.Context, in *struct {
			Named
			Body v1.NewPool `required:"false"`
		}) (*body[v1.Pool], error) {
			p, err := s.cfg.Node.Pools.Find(in.Name)
			if err != nil {
				return nil, err
			}
			if err := p.Create(in.Body.Erase); err != nil {
				return nil, err
			}
			s.changed("pools")
			return &body[v1.Pool]{describePool(p)}, nil
		})
}

// disks are the machine's, with what strangers have written on them as text.
func (s *Server) disks() (all []v1.Disk) {
	for _, d := range s.cfg.Node.Devices() {
		x := v1.Disk{
			Name: d.Name, Stable: d.Stable, Size: d.Info.Size, Driver: d.Driver, ReadOnly: d.Info.ReadOnly, User: d.User,
			Model: log.Printable(d.Info.Model), Serial: log.Printable(d.Info.Serial), Label: log.Printable(d.Label),
		}
		for _, p := range d.Paths {
			x.Paths = append(x.Paths, v1.Path{Portal: p.Portal, State: p.State, Reason: log.Printable(p.Why)})
		}
		all = append(all, x)
	}
	return all
}

func describePool(p *storage.Pool) v1.Pool {
	x := v1.Pool{Name: p.Name, Device: p.Device}
	open, err := p.Use()
	if err != nil {
		x.Problem = log.Printable(err.Error())
		return x
	}
	x.Size, x.Free = open.Space()
	x.Volumes, x.Warning = len(open.Volumes()), p.Shortage().Text
	return x
}

// changed tells those who watch that a list has changed.
func (s *Server) changed(what string) {
	s.feed.put("changed "+what, v1.EventChanged, v1.Changed{What: what})
}
