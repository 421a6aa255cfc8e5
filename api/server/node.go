package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/hv"
	"ringo/node/health"
	"ringo/node/log"
)

func (s *Server) nodeRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/node", "get-node", "Show the node, its machine and its health"),
		func(context.Context, *nothing) (*body[v1.Node], error) { return &body[v1.Node]{s.node()}, nil })
	s.historyRoute(r)
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/log", "list-log", "List the entries of the log that are kept"), s.entries)
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/files", "list-files", "List the files of the bundle"),
		func(context.Context, *nothing) (*body[[]v1.File], error) { return list(s.files()), nil })
	update := operation(http.MethodPost, updatePath, "update-node", "Put another image of Ringo on the disk that the node starts from. It is started the next time, and stays if it runs well")
	update.RequestBody = &huma.RequestBody{Required: true, Content: binary()}
	update.Responses = map[string]*huma.Response{"204": {Description: "it is there; restart the node"}, "default": {Description: "refused", Content: r.json(v1.Error{})}}
	r.stream(v1.RoleAdminister, update, s.update)
	s.leaveRoute(r, "poweroff", "Turn the machine off, after its guests", s.cfg.Node.PowerOff)
	s.leaveRoute(r, "restart", "Restart the machine, after its guests have shut down", s.cfg.Node.Restart)
}

const updatePath = "/v1/node/update"

// maxImage is the largest image of Ringo that is read.
const maxImage = 64 << 20

// update takes an image of Ringo.
func (s *Server) update(w http.ResponseWriter, r *http.Request) {
	err := s.takeImage(w, r)
	if err != nil {
		fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// takeImage holds the image in memory, since it is checked whole before it is written.
func (s *Server) takeImage(w http.ResponseWriter, r *http.Request) error {
	tooLarge := fault(http.StatusRequestEntityTooLarge, "this is larger than any image of Ringo", "")
	size := r.ContentLength
	switch {
	case size > maxImage:
		return tooLarge
	case size < 0:
		size = maxImage
	}
	if err := reserve(s.heap, uint64(size), "the image"); err != nil {
		return err
	}
	defer s.heap.Give(uint64(size))
	image := bytes.NewBuffer(make([]byte, 0, size+1+bytes.MinRead))
	if _, err := image.ReadFrom(io.LimitReader(newStallReader(w, r), size+1)); err != nil {
		return fault(http.StatusBadRequest, "the image has broken off: "+log.Printable(err.Error()), "send it again")
	}
	if image.Len() > maxImage {
		return tooLarge
	}
	return s.cfg.Node.Update(image.Bytes())
}

// farewellTime is what an answer has to reach its client before the node that gave it is
// gone, also if TCP must send it twice.
const farewellTime = 500 * time.Millisecond

// leaveRoute adds an operation after which the node is gone.
func (s *Server) leaveRoute(r *routes, word, summary string, leave func(context.Context) error) {
	op := operation(http.MethodPost, "/v1/node/"+word, word+"-node", summary)
	op.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleAdminister, op, func(request context.Context, in *struct{ Change }) (*body[v1.Task], error) {
		if err := in.check(s.boot); err != nil {
			return nil, err
		}
		whoIsIt := whoIs(request)
		t, err := s.tasks.beginAnyway(whoIsIt, word+" of the node", 0, func(ctx context.Context, t *task) error {
			<-request.Done() // the answer is written
			select {
			case <-time.After(farewellTime):
			case <-ctx.Done():
				return ctx.Err()
			}
			s.hurry(ctx, whoIsIt, t)
			return leave(ctx)
		})
		return taskBody(t, err)
	})
}

func (s *Server) node() v1.Node {
	n := s.cfg.Node
	m := n.Memory.Usage()
	return v1.Node{
		Name: n.Config.Node().Name, Version: s.boot, Software: s.cfg.Software, Slot: n.Slot(),
		Time: time.Now(), Uptime: n.Uptime().Seconds(), Machine: s.cfg.Machine,
		Memory: v1.Memory{Total: m.Total, Free: m.Free, Held: m.Held}, HostMemory: describeHostMemory(m.Heap),
		Load: s.meter.now().Node, Health: s.health(), Links: s.links(), Moves: s.moving.list(),
	}
}

// health looks for what an administrator would want to know.
func (s *Server) health() v1.Health {
	problems := []string{}
	say := func(format string, args ...any) {
		problems = append(problems, log.Printable(fmt.Sprintf(format, args...)))
	}
	if s.cfg.Machine.Backend == "" {
		say("VMs cannot run on this machine; the log has the reason")
	}
	for _, v := range s.cfg.Node.VMs.List() {
		st := v.Status()
		if st.State == hv.StateCrashed {
			say("the VM %s has crashed: %s", v.Name(), st.Reason)
		}
		if st.Held > 0 {
			say("the VM %s holds %s of a run that did not stop in time", v.Name(), bundle.FormatSize(st.Held))
		}
	}
	for _, p := range s.cfg.Node.Pools.List() {
		if _, err := p.Use(); err != nil {
			say("%v", err)
		}
	}
	for _, name := range s.cfg.Node.Networks.Linkless() {
		say("no uplink of the network %s has a link", name)
	}
	var cluster []string
	for _, p := range s.problems() {
		say("%s", p.Text)
		if p.Kind == health.Membership || p.Kind == health.QuorumDisk {
			cluster = append(cluster, log.Printable(p.Text))
		}
	}
	return v1.Health{OK: len(problems) == 0, Problems: problems, Cluster: cluster}
}

// problems are those of memory, storage and cluster.
func (s *Server) problems() []health.Problem {
	all := s.cfg.Node.Problems()
	if m := s.cfg.Cluster; m != nil {
		all = append(all, m.Problems()...)
	}
	return all
}

// files are those that VMs and volumes can be made of.
func (s *Server) files() (all []v1.File) {
	b := s.cfg.Node.Config.Bundle()
	if b == nil {
		return nil
	}
	for _, f := range b.Files() {
		if f.Name != bundle.KeysName && f.Name != bundle.ConfigName {
			all = append(all, v1.File{Name: f.Name, Size: uint64(len(f.Data))})
		}
	}
	return all
}

func (s *Server) entries(_ context.Context, in *struct {
	Since uint64 `query:"since" doc:"the first entry's seq"`
	Level string `query:"level" enum:"debug,info,warn,error" doc:"the least important level"`
}) (*body[[]v1.LogEntry], error) {
	var all []v1.LogEntry
	for _, e := range s.cfg.Node.Log.Since(in.Since) {
		if e.Level >= levelOf(in.Level) {
			all = append(all, entry(e))
		}
	}
	return list(all), nil
}

func entry(e log.Entry) v1.LogEntry {
	return v1.LogEntry{Seq: e.Seq, Time: e.Time, Level: e.Level.String(), Text: e.Text, Repeats: e.Repeats}
}

func levelOf(name string) log.Level {
	for l := log.LevelDebug; l <= log.LevelError; l++ {
		if l.String() == name {
			return l
		}
	}
	return log.LevelDebug
}
