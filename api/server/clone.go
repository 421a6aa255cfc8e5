package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

func (s *Server) cloneRoutes(r *routes) {
	clone := operation(http.MethodPost, "/v1/vms/{name}/clone", "clone-vm", "Make a VM like one that is off or paused, with copies of its volumes; it is not turned on")
	clone.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleAdminister, clone, func(ctx context.Context, in *struct {
		Named
		Change
		Body v1.Clone
	}) (*body[v1.Task], error) {
		if _, err := s.seen(in.Name, &in.Change); err != nil {
			return nil, err
		}
		c, err := s.cfg.Node.Snapshots.Clone(in.Name, in.Body.Name)
		if err != nil {
			return nil, err
		}
		total := c.Size()
		t, err := s.tasks.begin(whoIs(ctx), "clone "+in.Name+" to "+in.Body.Name, total, func(ctx context.Context, t *task) error {
			defer s.changed("volumes")
			return c.Run(ctx, func(done uint64) { t.progress(done, max(done, total)) })
		})
		if err != nil {
			c.Close()
		}
		return taskBody(t, err)
	})
}
