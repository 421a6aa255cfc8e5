// Package vm manages the VMs of one node.
//
// A VM is an hv.VM with the node's policies around it: admission control, restart after a crash or a power-off, and
// the backends of its disks and NICs. The Manager lists the VMs, the Editor changes the definitions in ringo.yaml,
// and HA manages the VMs that a cluster owns.
//
// A VM has a phase (stopped, restarting, running, shutting down) and at most one job (lifecycle.go). The phase
// follows hv's state, once the node has applied its policy to a change. A job is a long operation with exclusive use
// of the VM, such as a migration. It holds no lock, so the VM can be stopped during a job, but not started. Other
// packages get a job as a value: Outgoing and Incoming for live migration and for snapshots with memory, Hold for
// copies of a stopped VM, DiskMove for storage migration. Fault tolerance uses Primary and HA.ReceiveStandby.
//
// An hv.VM has one definition. So a VM keeps an instance for the definition in effect, and another for a pending one
// that takes effect at the next start (instance.go). Hot-plug and the keys of live.go apply a part of the difference
// to a running VM.
//
// A change of ringo.yaml is prepared first, which includes all that can fail (plan.go). The plan is applied once the
// file is stored, and cannot fail. So the list of VMs always matches the stored file.
//
// A VM's keeper is the store that has its definition: ringo.yaml or the cluster's log (keeper.go). All that differs
// between the two belongs there.
//
// An HA VM runs only while its lease lasts. The cluster decides whether it runs here, and this package passes the
// lease to whichever instance is in effect.
//
// The files by topic:
//   - lifecycle: vm, lifecycle, jobs, power, powerbutton, policy, autostart, shutdown, hibernation;
//   - definitions: manager, keeper, config, plan, editor, instance, live, identity, rename, uuid, deleteprotection;
//   - memory: memory, dynamic, tune, capacity;
//   - disks and devices: backends*, hotplug*, slots, cdrom*, pci, usb, diskusers, readdisk, sharedimage,
//     clustervolumes, liverestore;
//   - firmware state: nvram, nvramseal, tpm, secureboot, bootonce;
//   - migration: transfer, stopped, postcopy, diskmove;
//   - cluster: ha, hastate, havisit, twins, remote, and primary and standby for fault tolerance.
//
// Locks, outermost first: the config store's, VM.op (held for a whole operation), VM.mu (the lifecycle) or Memory.mu,
// admission control's, Manager.mu (the lists of VMs).
//
// Sources: ACPI Specification section 4.8.2.2.1 "Power Button".
package vm
