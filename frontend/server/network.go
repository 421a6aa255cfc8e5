package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/cluster/lists"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
)

func networkRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/nics", "list-nics", "List the machine's NICs"), listing(c.Host.NICs))
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/driver-vms", "list-driver-vms", "List the driver VMs"), listing(c.Host.DriverVMs))
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/driver-vms/{name}/restart", "restart-driver-vm", "Destroy a driver VM as a crash would, and start a new one"),
		func(_ context.Context, in *Named) (*nothing, error) {
			return nil, c.Host.RestartDriverVM(in.Name)
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/networks", "list-networks", "List the networks and their ports, of the node or of its cluster"),
		func(ctx context.Context, in *struct {
			Cluster bool `query:"cluster" doc:"include the other members of the cluster"`
			Brief   bool `query:"brief" doc:"leave out the ports and the leases"`
		}) (*body[[]v1.Network], error) {
			var all []v1.Network
			if in.Cluster {
				var missing []string
				all, missing = c.Lists.Networks(ctx, userOf(ctx))
				markPartial(ctx, missing)
			} else {
				all = c.Host.Networks()
			}
			if in.Brief {
				lists.WithoutGuests(all)
			}
			return list(all), nil
		})
	networkRenameRoute(r, c)
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/networks/change", "get-network-change", "Show whether the last network change was kept or rolled back"),
		func(_ context.Context, _ *nothing) (*body[v1.NetworkChange], error) {
			return bodyOf(c.Host.NetworkChange(), nil)
		})
}

// noteReached ends the wait of a network change for an administrator. What other nodes ask by
// themselves does not show that one can reach this node.
func (s *Server) noteReached(r *http.Request, who *auth.Identity) {
	guard := s.cfg.Node.Rollback
	if who.Role != v1.RoleAdminister || !guard.Status().Unreached {
		return
	}
	if o, _ := s.proxy.OriginOf(r); o.By != proxy.ByNode {
		guard.Reached()
	}
}
