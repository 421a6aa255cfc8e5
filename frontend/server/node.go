package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control/node/host"
	"ringo/node/log"
)

// shutdown is the input of a power-off and of a restart.
type shutdown struct {
	Change
	Force bool `query:"force" doc:"go on although a disk of the node has the only current copy of a volume"`
}

func (s *Server) nodeRoutes(r *routes) {
	c := s.control
	add(r, v1.RoleView, filtered(operation(http.MethodGet, "/v1/node", "get-node", "Show the node, its machine and its health")),
		func(ctx context.Context, _ *nothing) (*body[v1.Node], error) {
			return bodyOf(nodeFor(userOf(ctx), c.Host.Status()), nil)
		})
	add(r, v1.RoleMonitor, operation(http.MethodGet, "/v1/health", "get-health", "Show the node's problems"),
		func(_ context.Context, _ *nothing) (*body[v1.Health], error) {
			return bodyOf(c.Host.Status().Health, nil)
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/loads", "get-loads", "Show the newest sample of the load of the node and its VMs"),
		func(_ context.Context, in *struct {
			VMs []string `query:"vms" doc:"the names of the VMs whose load is wanted, with commas between them. Default: all"`
		}) (*body[v1.Loads], error) {
			return bodyOf(c.Load.LatestOf(in.VMs), nil)
		})
	s.historyRoute(r)
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/log", "list-log", "List the entries of the log that are kept"), s.entries)
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/log/boots", "list-boots", "List the boots whose logs the node has"),
		func(context.Context, *nothing) (*body[v1.Boots], error) { return bodyOf(c.Host.Boots(), nil) })
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/log/history", "list-log-history", "List entries of the stored log, also of earlier boots"),
		func(ctx context.Context, in *v1.LogQuery) (*body[v1.LogPage], error) {
			return bodyOf(c.Host.LogHistory(ctx, *in, readsAudit(ctx)))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/files", "list-files", "List the files of the bundle"), listing(c.Host.Files))
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/node/poweroff", "poweroff-node", "Power the machine off, after its guests have shut down")),
		func(ctx context.Context, in *shutdown) (*body[v1.Task], error) {
			return taskBody(c.Maintenance.StartPowerOff(ctx, userOf(ctx), in.Force, in.check))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/node/restart", "restart-node", "Restart the machine, after its guests have shut down")),
		func(ctx context.Context, in *shutdown) (*body[v1.Task], error) {
			return taskBody(c.Maintenance.StartRestart(ctx, userOf(ctx), in.Force, in.check))
		})
	// An earlier release would ignore a parameter of the ordinary restart, and shut the guests down.
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/node/live-restart", "check-live-restart", "List what stands in the way of a live restart"),
		func(_ context.Context, in *GivenUpVMs) (*body[v1.LiveCheck], error) {
			return bodyOf(c.Maintenance.CheckLive(in.ShutDown))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/node/live-restart", "live-restart-node", "Restart Ringo under its running VMs")),
		func(ctx context.Context, in *struct {
			Change
			GivenUpVMs
		}) (*body[v1.Task], error) {
			return taskBody(c.Maintenance.StartLiveRestart(ctx, userOf(ctx), in.ShutDown, in.check))
		})
}

// GivenUpVMs is a parameter of a live restart.
type GivenUpVMs struct {
	ShutDown []string `query:"shut-down" doc:"VMs without HA that are shut down before the restart and boot after it, with commas between them"`
}

func (s *Server) entries(ctx context.Context, in *struct {
	Since uint64 `query:"since" doc:"the first entry's seq"`
	Level string `query:"level" enum:"debug,info,warn,error" doc:"the lowest level to include"`
}) (*body[[]v1.LogEntry], error) {
	var all []v1.LogEntry
	for _, e := range s.cfg.Node.Log.Since(in.Since) {
		if e.Level >= levelOf(in.Level) && (!e.Audit || readsAudit(ctx)) {
			all = append(all, host.DescribeEntry(e))
		}
	}
	return list(all), nil
}

func levelOf(name string) log.Level {
	for l := log.LevelDebug; l <= log.LevelError; l++ {
		if l.String() == name {
			return l
		}
	}
	return log.LevelDebug
}
