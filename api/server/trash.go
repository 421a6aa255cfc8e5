package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/storage/pool"
)

func (s *Server) trashRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/trash", "list-trash", "List the deleted and shrunk volumes that can be restored, the oldest of each pool first"),
		func(context.Context, *nothing) (*body[[]v1.Trashed], error) { return list(s.trash()), nil })
	restore := operation(http.MethodPost, "/v1/trash/{pool}/{volume}/restore", "restore-volume", "Make a volume of one in the trash")
	restore.DefaultStatus = http.StatusCreated
	add(r, v1.RoleAdminister, restore, s.restoreVolume)
}

func (s *Server) trash() (all []v1.Trashed) {
	for _, p := range s.cfg.Node.Pools.List() {
		open, err := p.Use()
		if err != nil {
			continue
		}
		for _, x := range open.Trash() {
			all = append(all, v1.Trashed{
				ID: p.Name + "/" + x.ID, Name: p.Name + "/" + x.Name, Size: x.Size, Used: x.Used,
				Shrunk: x.Shrunk, Since: x.Since, Expires: x.Since.Add(pool.Retention),
			})
		}
	}
	return all
}

func (s *Server) restoreVolume(_ context.Context, in *struct {
	VolumeName
	Body v1.Restore
}) (*body[v1.Volume], error) {
	full := in.Body.Name
	defer s.changes.begin("volume " + full)()
	from, id, err := s.cfg.Node.Pools.Volume(in.full())
	if err != nil {
		return nil, err
	}
	to, name, err := s.vacant(full)
	if err != nil {
		return nil, err
	}
	if to != from {
		return nil, fault(http.StatusUnprocessableEntity, "name: a volume is restored in its own pool", "give a name that begins with "+in.Pool+"/")
	}
	if err := from.Restore(id, name); err != nil {
		return nil, err
	}
	s.renewed(full)
	return s.volumeBody(full)
}
