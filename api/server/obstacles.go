package server

import (
	"context"
	"errors"
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/cluster/migrate"
	"ringo/node/migration"
)

// obstaclesTime is how long the other node may take to look at a VM.
const obstaclesTime = 5 * time.Second

func (s *Server) obstacleRoutes(r *routes) {
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/vms/{name}/obstacles", "get-obstacles", "Show what keeps a running VM from moving to another node"), s.obstacles)
}

// obstacles asks another node, and changes nothing.
func (s *Server) obstacles(ctx context.Context, in *struct {
	Named
	To string `query:"to" minLength:"1" maxLength:"255" required:"true" doc:"a node of the cluster, or the address of any node"`
}) (*body[[]string], error) {
	v, err := s.cfg.Node.VMs.Find(in.Name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, obstaclesTime)
	defer cancel()
	err = s.move(ctx, v, s.lineTo(in.To, whoIs(ctx)), "", migration.Options{To: in.To, Check: true})
	var found migrate.Obstacles
	if err == nil || errors.As(err, &found) {
		return list(found), nil
	}
	return nil, err
}
