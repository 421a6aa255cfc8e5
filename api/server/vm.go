package server

import (
	"context"
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/hv"
	"ringo/hv/vcpu"
	"ringo/node/log"
	"ringo/node/vm"
	"ringo/storage/block"
)

// pauseTime is how long a VM may take to come to rest.
const pauseTime = 10 * time.Second

// actions are what can be asked of a VM.
var actions = []struct {
	word, summary string
	do            func(*vm.VM) error
}{
	{v1.ActionStart, "Turn a VM on", (*vm.VM).Start},
	{v1.ActionShutdown, "Press a VM's power button: the guest turns itself off, if it listens", (*vm.VM).Shutdown},
	{v1.ActionStop, "Turn a VM off at once; the guest may lose data", (*vm.VM).Stop},
	{v1.ActionReset, "Press a VM's reset button; the guest may lose data", (*vm.VM).Reset},
	{v1.ActionPause, "Let a VM stand still", pause},
	{v1.ActionResume, "Let a paused VM run on", (*vm.VM).Resume},
	{v1.ActionNMI, "Send a non-maskable interrupt to every vCPU", (*vm.VM).NMI},
}

// pause does not heed that the client goes away: the VM is at rest or runs on.
func pause(v *vm.VM) error {
	ctx, cancel := context.WithTimeout(context.Background(), pauseTime)
	defer cancel()
	return v.Pause(ctx)
}

// Named is the input of operations on one thing.
type Named struct {
	Name string `path:"name" maxLength:"63"`
}

func (s *Server) vmRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms", "list-vms", "List the VMs"),
		func(ctx context.Context, _ *nothing) (*body[[]v1.VM], error) {
			all := s.vms()
			for i := range all {
				all[i] = visible(ctx, all[i])
			}
			return list(all), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/vms/{name}", "get-vm", "Show a VM with its counters"),
		func(ctx context.Context, in *Named) (*body[v1.VMDetails], error) {
			v, err := s.cfg.Node.VMs.Find(in.Name)
			if err != nil {
				x, err := s.ofCluster(in.Name, err)
				return &body[v1.VMDetails]{detailsOf(visible(ctx, x))}, err
			}
			d := s.details(v)
			d.VM = visible(ctx, d.VM)
			return &body[v1.VMDetails]{d}, nil
		})
	for _, a := range actions {
		add(r, v1.RoleOperate, operation(http.MethodPost, "/v1/vms/{name}/"+a.word, a.word+"-vm", a.summary),
			func(ctx context.Context, in *struct {
				Named
				Change
			}) (*body[v1.VM], error) {
				return s.act(ctx, in.Name, &in.Change, a.word, a.do)
			})
	}
}

// act does something to a VM that is still what the client has seen.
func (s *Server) act(ctx context.Context, name string, c *Change, word string, do func(*vm.VM) error) (*body[v1.VM], error) {
	defer s.changes.begin("vm " + name)()
	v, err := s.cfg.Node.VMs.Find(name)
	if err != nil {
		return s.actAbsent(ctx, name, c, word)
	}
	if err := c.check(s.vm(v).Version); err != nil {
		return nil, err
	}
	if v.IsHA() && word == v1.ActionStop {
		do = func(*vm.VM) error { return s.turn(ctx, name, false) }
	}
	if err := do(v); err != nil {
		return nil, err
	}
	return &body[v1.VM]{s.vm(v)}, nil
}

// actAbsent does something to a VM of the cluster that is off.
func (s *Server) actAbsent(ctx context.Context, name string, c *Change, word string) (*body[v1.VM], error) {
	x, err := s.absent(name)
	if err == nil {
		err = c.check(x.Version)
	}
	switch {
	case err != nil:
		return nil, err
	case word != v1.ActionStart && word != v1.ActionStop:
		return nil, fault(http.StatusConflict, "the VM "+name+" is off", "start it first")
	}
	if err := s.turn(ctx, name, word == v1.ActionStart); err != nil {
		return nil, err
	}
	x, err = s.present(name)
	return &body[v1.VM]{x}, err
}

// detailsOf are those of a VM that no node has now.
func detailsOf(v v1.VM) v1.VMDetails {
	return v1.VMDetails{
		VM: v, Disks: make([]v1.DiskTraffic, len(v.Definition.Disks)), NICs: make([]v1.NICTraffic, len(v.Definition.NICs)),
		CPU: v1.CPUTime{Exits: map[string]uint64{}},
	}
}

func (s *Server) vms() (all []v1.VM) {
	loads, offers := s.meter.now().VMs, s.processors().Offers
	for _, v := range s.cfg.Node.VMs.List() {
		x := s.bare(v)
		x.Load, x.Usual, x.Barred = loads[x.Name], s.meter.usual(x.Name), s.barred(v, offers)
		all = append(all, x)
	}
	return all
}

func (s *Server) vm(v *vm.VM) v1.VM {
	x := s.bare(v)
	x.Load, x.Usual, x.Barred = s.meter.now().VMs[x.Name], s.meter.usual(x.Name), s.barred(v, s.processors().Offers)
	return x
}

// bare is a VM without its load.
func (s *Server) bare(v *vm.VM) v1.VM {
	st := v.Status()
	x := v1.VM{
		Name: v.Name(), State: st.State.String(), Uptime: st.Uptime.Seconds(),
		Starts: st.Starts, Held: st.Held, Definition: definition(v.Definition()), Protected: v.IsHA(),
		Waiting: log.Printable(v.Backends().Waiting()),
	}
	if st.State != hv.StateRunning {
		x.Reason = log.Printable(st.Reason.String())
	}
	if !st.RestartAt.IsZero() {
		x.RestartAt = &st.RestartAt
	}
	if next := v.Next(); next != nil {
		d := definition(next)
		x.Next = &d
	}
	x.Version = s.keyed(versionOf(s.boot, x.Definition, x.Next, x.State, st.Starts, st.Ends, x.Reason, st.Held, x.RestartAt))
	return x
}

func (s *Server) details(v *vm.VM) v1.VMDetails {
	d := v1.VMDetails{VM: s.vm(v), Disks: []v1.DiskTraffic{}, NICs: []v1.NICTraffic{}, CPU: s.cpuTime(v)}
	if st := v.Status(); st.State == hv.StateCrashed && st.Reason.Report != nil {
		d.Report = log.Printable(st.Reason.Report.String())
	}
	reads, writes := v.Backends().DiskCounts(block.Read), v.Backends().DiskCounts(block.Write)
	for i := range v.Definition().Disks {
		var t v1.DiskTraffic
		if i < len(reads) && i < len(writes) {
			t = v1.DiskTraffic{
				Reads: reads[i].Requests, BytesRead: reads[i].Bytes,
				Writes: writes[i].Requests, BytesWritten: writes[i].Bytes,
			}
		}
		d.Disks = append(d.Disks, t)
	}
	for i := range v.Definition().NICs {
		mac, st, _ := v.Backends().NICStats(i)
		t := traffic(st)
		d.NICs = append(d.NICs, v1.NICTraffic{
			MAC: mac.String(), Sent: t.Sent, Received: t.Received, Dropped: t.Dropped,
			BytesSent: t.BytesSent, BytesReceived: t.BytesReceived,
		})
	}
	return d
}

func (s *Server) cpuTime(v *vm.VM) v1.CPUTime {
	st, hz := v.Machine().Stats(), float64(max(s.cfg.Node.TSCHz(), 1))
	t := v1.CPUTime{Guest: float64(st.GuestTicks) / hz, Host: float64(st.HostTicks) / hz, Exits: map[string]uint64{}}
	for kind, n := range st.Exits {
		if n > 0 {
			t.Exits[vcpu.Kind(kind).String()] = n
		}
	}
	return t
}
