package vms

import (
	"fmt"
	"reflect"
	"slices"

	"ringo/api/advice"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/networks"
	"ringo/control/node/load"
	"ringo/hv"
	"ringo/node/log"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/vcpu"
)

// Describe converts a VM for the API.
func (s *Manager) Describe(v *vm.VM) v1.VM {
	x := s.withoutLoad(v)
	s.addLoad(&x, v, s.incompatibilities())
	return x
}

// addLoad adds what withoutLoad leaves out.
func (s *Manager) addLoad(x *v1.VM, v *vm.VM, incompatible *incompatibilities) {
	x.Load = s.Meter.Of(v)
	x.Usual = s.Meter.Average(x.Name)
	x.Barred = incompatible.nodesFor(v)
}

// withoutLoad converts a VM for the API, leaving out its load and the list of incompatible nodes.
func (s *Manager) withoutLoad(v *vm.VM) v1.VM {
	st, from := v.Status(), definitionsOf(v)
	x := s.convert(v, st)
	if definitionsOf(v) != from {
		from = definitions{}
	}
	s.Scheduler.Describe(&x)
	x.Storage = s.storageOf(&x.Definition)
	x.FaultTolerance, _ = s.faultTolerance(v)
	x.Version = s.versions.of(s.Boot, s.Users, &x, &st, from)
	return x
}

// storageOf returns the bytes of the volumes that a VM's disks write to.
func (l *Local) storageOf(d *v1.Definition) uint64 {
	var volumes []string
	for _, disk := range d.Disks {
		if disk.Volume != "" && !disk.ReadOnly {
			volumes = append(volumes, disk.Volume)
		}
	}
	return l.Node.Pools.SizeOf(volumes)
}

// convert converts a VM's state and definition.
func (l *Local) convert(v *vm.VM, st vm.Status) v1.VM {
	x := v1.VM{
		Name: v.Name(), State: st.State.String(), Uptime: st.Uptime.Seconds(),
		Starts: st.Starts, Held: st.Held, Definition: Definition(v.Definition()), Protected: v.IsHA(), Reverting: v.IsReverting(),
		Waiting: log.Printable(v.Waiting()), Addresses: texts(v.Agent().Addresses()), AgentAnswers: v.Agent().HasAnswered(),
		Leased: texts(v.Leased()),
	}
	if v.ID() != "" {
		Identify(&x, v.Identity())
	}
	if st.State != hv.StateRunning && !x.Reverting {
		x.Reason = log.Printable(st.Reason.String())
	}
	if x.Hibernated = v.IsHibernated(); x.Hibernated {
		x.Reason = v1.ReasonHibernated
	}
	if why := v.AutostartFailure(); why != nil {
		x.Reason = log.Printable(advice.Text(why))
	}
	x.Failure = fault.Summary(v.StartFailure())
	if !st.RestartAt.IsZero() {
		x.RestartAt = &st.RestartAt
	}
	if next := v.Next(); next != nil && isStopped(st.State) {
		x.Definition = Definition(next)
	} else if next != nil {
		describePending(&x, v, Definition(next))
	}
	x.Incoming, x.MigratingTo = l.Node.Migrations.Role(x.Name)
	x.Status = statusOf(&x, situation{here: &st})
	l.describeRestore(&x, v)
	return x
}

// describeRestore adds the progress of a live restore, also to the reason of the VM's status.
func (l *Local) describeRestore(x *v1.VM, v *vm.VM) {
	var missing uint64
	restores := v.Restores()
	for _, disk := range x.Definition.Disks {
		if status, filling := restores[disk.Volume]; filling && !status.OnDemand {
			missing += status.Size - status.Present
			x.Restore = &v1.LiveRestore{Target: log.Printable(status.Target), Backup: log.Printable(status.Backup)}
		}
	}
	if x.Restore == nil {
		return
	}
	total := max(l.storageOf(&x.Definition), missing, 1)
	x.Restore.Percent = min(int(100*(total-missing)/total), 99)
	progress := fmt.Sprintf("%d %% restored", x.Restore.Percent)
	if x.Status.Reason != "" {
		progress = x.Status.Reason + "; " + progress
	}
	x.Status.Reason = progress
}

// describePending sets the next definition and the pending changes of a running VM. It sets neither if the only
// difference is memory that has already been hot-added.
func describePending(x *v1.VM, v *vm.VM, next v1.Definition) {
	added, why := v.Memory().Added()
	if added {
		x.Definition.Memory = next.Memory
		if reflect.DeepEqual(x.Definition, next) {
			return
		}
	}
	x.Next, x.Pending = &next, pendingChanges(x.Definition, next, v.Hotplug().Problem)
	if i := slices.IndexFunc(x.Pending, func(c v1.PendingChange) bool { return c.Key == "memory" }); i >= 0 && why != nil {
		x.Pending[i].Reason = advice.Text(why)
	}
}

// isStopped reports whether a VM is off, and not kept after a crash. Such a VM gets its latest definition
// before anything runs, so no change is pending.
func isStopped(s hv.State) bool { return !vm.IsOn(s) && s != hv.StateCrashed }

// VMs returns the VMs on this node, without version and load.
func (l *Local) VMs() (all []v1.VM) {
	for _, v := range l.Node.VMs.List() {
		all = append(all, l.convert(v, v.Status()))
	}
	return all
}

// VMDetails returns a VM on this node with its counters. It has no version, and of the load only
// the dynamic memory.
func (l *Local) VMDetails(name string) (v1.VMDetails, error) {
	v, err := l.Node.VMs.Find(name)
	if err != nil {
		return v1.VMDetails{}, err
	}
	x := l.convert(v, v.Status())
	x.Load.Dynamic = load.DynamicMemory(v)
	return l.withCounters(v, x), nil
}

// withCounters adds the counters and the crash report to x, which describes v.
func (l *Local) withCounters(v *vm.VM, x v1.VM) v1.VMDetails {
	d := v1.VMDetails{VM: x, Disks: []v1.DiskTraffic{}, NICs: []v1.NICTraffic{}, CPU: l.cpuTime(v), Guest: v.Agent().Guest()}
	d.Node = l.Node.Config.Node().Name
	if st := v.Status(); st.State == hv.StateCrashed && st.Reason.Report != nil {
		d.Report = log.Printable(st.Reason.Report.String())
	}
	d.MissingCertificates, _ = l.missingCertificates(&x) // unknown is none
	reads, writes := v.Backends().DiskCounts(block.Read), v.Backends().DiskCounts(block.Write)
	failures := v.Backends().DiskErrors()
	for i := range d.Definition.Disks {
		var t v1.DiskTraffic
		if i < len(reads) && i < len(writes) {
			t = v1.DiskTraffic{
				Reads: reads[i].Requests, BytesRead: reads[i].Bytes,
				Writes: writes[i].Requests, BytesWritten: writes[i].Bytes,
			}
		}
		if i < len(failures) && failures[i].Last != nil {
			t.Failed, t.Retried = failures[i].Failed, failures[i].Retried
			t.LastError = log.Printable(failures[i].Last.Error())
		}
		d.Disks = append(d.Disks, t)
	}
	shown := v.Definition()
	if isStopped(v.Machine().State()) {
		shown = v.Latest()
	}
	for i := range d.Definition.NICs {
		mac, st, _ := l.Node.Networks.NICStats(shown, i)
		t := networks.Traffic(st)
		d.NICs = append(d.NICs, v1.NICTraffic{
			MAC: mac.String(), Sent: t.Sent, Received: t.Received, Dropped: t.Dropped, Drops: t.Drops,
			BytesSent: t.BytesSent, BytesReceived: t.BytesReceived, Firewall: networks.Firewall(l.Node.Networks, shown, i),
		})
	}
	return d
}

// WithoutCounters returns the details of a VM that this node does not have.
func WithoutCounters(v v1.VM) v1.VMDetails {
	return v1.VMDetails{
		VM: v, Disks: make([]v1.DiskTraffic, len(v.Definition.Disks)), NICs: make([]v1.NICTraffic, len(v.Definition.NICs)),
		CPU: v1.CPUTime{Exits: map[string]uint64{}},
	}
}

func (l *Local) cpuTime(v *vm.VM) v1.CPUTime {
	st, hz := v.Machine().Stats(), float64(max(l.Node.TSCHz(), 1))
	t := v1.CPUTime{Guest: float64(st.GuestTicks) / hz, Host: float64(st.HostTicks) / hz, Exits: map[string]uint64{}}
	t.ReflectedExits, t.ShadowFaults = st.ReflectedExits, st.ShadowFaults
	for kind, n := range st.Exits {
		if n > 0 {
			t.Exits[vcpu.Kind(kind).String()] = n
		}
	}
	return t
}
