package server

import (
	"context"
	"net/http"
	"strconv"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/fault"
	"ringo/control/networks"
	"ringo/internal/limits"
)

// firewallEdits are the operations whose body may have thousands of rules.
var firewallEdits = []string{"create-firewall-group", "change-firewall-group"}

func firewallRoutes(r *routes, c *control.Control) {
	const groups, sets = "/v1/firewall/groups", "/v1/firewall/address-sets"
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/firewall", "list-firewall", "List the firewall groups with their hits and VMs on all nodes, and the address sets"),
		func(ctx context.Context, in *struct {
			Local bool `query:"local" doc:"ask no other node"`
		}) (*body[v1.Firewall], error) {
			if in.Local {
				return bodyOf(c.Firewall.Local(), nil)
			}
			x := c.Firewall.Get(ctx, userOf(ctx))
			markPartial(ctx, x.Missing)
			return bodyOf(x, nil)
		})
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, groups, "create-firewall-group", "Add a firewall group, on all nodes")),
		func(ctx context.Context, in *body[v1.FirewallGroup]) (*body[v1.Applied], error) {
			noteDifference(ctx, in.Body.Name, c.Firewall.GroupDifference(in.Body))
			return bodyOf(c.Firewall.CreateGroup(ctx, userOf(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, groups+"/{name}", "change-firewall-group", "Replace a firewall group; connections that it no longer allows are cut"),
		func(ctx context.Context, in *namedChange[v1.FirewallGroup]) (*body[v1.Applied], error) {
			if in.Body.Name != in.Name {
				return nil, errNoRename
			}
			noteDifference(ctx, in.Body.Name, c.Firewall.GroupDifference(in.Body))
			return bodyOf(c.Firewall.ChangeGroup(ctx, userOf(ctx), in.Body, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, groups+"/{name}", "delete-firewall-group", "Remove a firewall group that no NIC names"),
		func(ctx context.Context, in *Named) (*body[v1.Applied], error) {
			return bodyOf(c.Firewall.DeleteGroup(ctx, userOf(ctx), in.Name))
		})
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, sets, "create-address-set", "Add an address set, on all nodes")),
		func(ctx context.Context, in *body[v1.AddressSet]) (*body[v1.Applied], error) {
			noteDifference(ctx, in.Body.Name, c.Firewall.SetDifference(in.Body))
			return bodyOf(c.Firewall.CreateSet(ctx, userOf(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, sets+"/{name}", "change-address-set", "Replace an address set"),
		func(ctx context.Context, in *namedChange[v1.AddressSet]) (*body[v1.Applied], error) {
			if in.Body.Name != in.Name {
				return nil, errNoRename
			}
			noteDifference(ctx, in.Body.Name, c.Firewall.SetDifference(in.Body))
			return bodyOf(c.Firewall.ChangeSet(ctx, userOf(ctx), in.Body, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, sets+"/{name}", "delete-address-set", "Remove an address set that no rule names"),
		func(ctx context.Context, in *Named) (*body[v1.Applied], error) {
			return bodyOf(c.Firewall.DeleteSet(ctx, userOf(ctx), in.Name))
		})
	add(r, v1.RoleView, operation(http.MethodGet, vmPrefix+"/firewall-verdict", "get-firewall-verdict", "Show which firewall rule a packet to or from a VM would meet"),
		func(_ context.Context, in *struct {
			Named
			v1.FirewallProbe
		}) (*body[v1.FirewallVerdict], error) {
			return bodyOf(c.Firewall.Test(in.Name, in.FirewallProbe))
		})
}

// noteDifference records in the audit log what a request changes.
func noteDifference(ctx context.Context, name, difference string) {
	const longest = 2 << 10
	noteAudit(ctx, limits.Cut(name, limits.ProblemText), limits.Cut(difference, longest))
}

var errNoRename = fault.Field("name", "it differs from the name in the path, and cannot be changed")

// firewallMetrics adds the metrics of each NIC that has a firewall group.
func (s *Server) firewallMetrics(e *exposition) {
	type nic struct {
		*v1.NICFirewall
		labels []string
	}
	var all []nic
	for _, v := range s.cfg.Node.VMs.List() {
		d := v.Definition()
		for i := range d.NICs {
			if f := networks.Firewall(s.cfg.Node.Networks, d, i); f != nil {
				all = append(all, nic{f, []string{d.Name, strconv.Itoa(i)}})
			}
		}
	}
	e.metric("ringo_firewall_connections", "gauge", "Connections that the firewall of a NIC tracks.", "vm", "nic")
	for _, n := range all {
		e.value(float64(n.Connections), n.labels...)
	}
	e.metric("ringo_firewall_connections_limit", "gauge", "Connections that the firewall of a NIC can track.", "vm", "nic")
	for _, n := range all {
		e.value(float64(n.Limit), n.labels...)
	}
	e.metric("ringo_firewall_dropped_packets_total", "counter", "Packets that the firewall of a NIC has dropped. The reason is denied, no-connection, invalid or table-full.", "vm", "nic", "reason")
	for _, n := range all {
		counts := []uint64{n.Denied, n.NoConnection, n.Invalid, n.TableFull}
		for i, reason := range []string{"denied", "no-connection", "invalid", "table-full"} {
			e.value(float64(counts[i]), append(n.labels, reason)...)
		}
	}
}
