package server

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/frontend/server/proxy"
)

func (s *Server) migrationRoutes(r *routes) {
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vms/{name}/move", "move-vm", "Migrate a running or stopped VM to another node, with its definition, local disks and snapshots")),
		func(ctx context.Context, in *namedChange[v1.Move]) (*body[v1.Task], error) {
			return taskBody(s.control.Migrations.Start(userOf(ctx), in.Name, in.Body, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/vms/{name}/obstacles", "get-obstacles", "Run the precheck of a migration"),
		func(ctx context.Context, in *struct {
			Named
			To       string   `query:"to" minLength:"1" maxLength:"255" required:"true" doc:"a node of the cluster, or the address of any node"`
			Pools    []string `query:"pools" maxItems:"64" doc:"as for the migration"`
			Networks []string `query:"networks" maxItems:"64" doc:"as for the migration"`
			Decrypt  bool     `query:"decrypt" doc:"as for the migration"`
		}) (*body[[]string], error) {
			return listOf(s.control.Migrations.Precheck(ctx, userOf(ctx), in.Name, v1.Move{To: in.To, Pools: v1.NamesOf(in.Pools...), Networks: v1.NamesOf(in.Networks...), Decrypt: in.Decrypt}))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/migrations", "list-migrations", "List the migrations that this node sends, with their share of the cluster's limit"),
		listing(s.control.Migrations.Outgoing))
	add(r, v1.RoleAdminister, operation(http.MethodGet, proxy.ArrivalsPath, "list-migration-addresses", "For other nodes: this node's addresses on networks that have the role migration and not management"),
		func(context.Context, *struct{}) (*body[[]string], error) {
			var all []string
			for _, a := range s.cfg.MigrationAddresses() {
				if !a.Is6() || !a.IsLinkLocalUnicast() { // the other node cannot tell which link that is
					all = append(all, a.String())
				}
			}
			return list(all), nil
		})
	arrive := operation(http.MethodPost, proxy.ArrivalsPath, receiveOperation, "For other nodes: upgrades to the protocol "+proxy.MigrationProtocol+", which carries incoming live migrations")
	arrive.Responses = map[string]*huma.Response{"101": {Description: "the connection carries a live migration"}}
	r.stream(v1.RoleAdminister, arrive, s.receiveMigration)
}

// onMigrationNetwork reports whether a request has come to one of Config.MigrationAddresses.
func (s *Server) onMigrationNetwork(r *http.Request) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return false
	}
	at, err := netip.ParseAddrPort(local.String())
	return err == nil && slices.Contains(s.cfg.MigrationAddresses(), at.Addr().Unmap().WithZone(""))
}

// receiveMigration is the destination of a live migration.
func (s *Server) receiveMigration(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != proxy.MigrationProtocol {
		refuse(w, r, http.StatusUpgradeRequired, "this path is for other nodes", "migrate a VM by POST /v1/vms/NAME/move")
		return
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		refuse(w, r, http.StatusHTTPVersionNotSupported, err.Error(), "use HTTP/1.1")
		return
	}
	defer conn.Close()
	defer context.AfterFunc(r.Context(), func() { _ = conn.Close() })()
	if upgraded, err := proxy.AcceptMigration(conn, buffered.Reader); err == nil {
		_ = s.cfg.Node.Migrations.Receive(upgraded) // it logs its errors
	}
}
