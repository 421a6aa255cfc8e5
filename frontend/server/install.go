package server

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/internal/limits"
	"ringo/node/install"
)

const installPath = "/v1/node/install"

func (s *Server) installRoutes(r *routes) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/adoptions", "adopt-node", "Give a machine that has booted the stock image its name and the keys of this installation"),
		func(ctx context.Context, in *body[v1.AdoptNode]) (*nothing, error) {
			noteAudit(ctx, in.Body.Name, "address="+in.Body.Address)
			return nil, s.control.Cluster.AdoptNode(ctx, in.Body)
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, installPath, "plan-install", "Check an installation on a disk, and say what it would erase"),
		func(ctx context.Context, q *v1.Install) (*body[v1.InstallPlan], error) {
			return bodyOf(s.installer(ctx).Plan(*q))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/node/boot-disk", "replace-boot-disk", "Give an installed node a second boot disk: as a mirror of its only one, or in place of a lost one")),
		func(ctx context.Context, in *body[v1.NewBootDisk]) (*body[v1.Task], error) {
			return taskBody(s.control.Pools.StartBootDisk(userOf(ctx), in.Body))
		})
	op := operation(http.MethodPost, installPath, "install-node", "Partition a disk with boot slots, the node's bundle, node.state and a pool. The body is the stock image")
	if r.describing {
		op.Parameters = slices.Concat(r.api.OpenAPI().Paths[installPath].Get.Parameters, signatureParameter())
	}
	op.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
	op.Responses = map[string]*huma.Response{"204": {Description: "it is there; restart the node"}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, op, func(w http.ResponseWriter, q *http.Request) {
		v := q.URL.Query()
		asked := v1.Install{
			Disk: v.Get("disk"), Mirror: v.Get("mirror"), Erase: v.Get("erase") == "true", TPM: v.Get("tpm") == "true", Pool: v.Get("pool"),
			Network: v.Get("network"), Address: v.Get("address"), Gateway: v.Get("gateway"), DNS: v.Get("dns"),
		}
		noteAudit(q.Context(), strings.TrimSpace(asked.Disk+" "+asked.Mirror), fmt.Sprint("tpm=", asked.TPM))
		if err := s.withImage(w, q, limits.StockImageBytes, func(image []byte) error { return s.installer(q.Context()).Install(asked, image) }); err != nil {
			fail(w, q, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}

func (s *Server) installer(ctx context.Context) install.Installer {
	i := install.Installer{Node: s.cfg.Node, Keys: s.control.Users.Keys()}
	if local, ok := ctx.Value(http.LocalAddrContextKey).(net.Addr); ok {
		at, _ := netip.ParseAddrPort(local.String())
		i.Reached = at.Addr().Unmap()
	}
	return i
}
