// Package member makes a node a member of a cluster: it keeps the Raft log on a volume, talks to the other members,
// and runs the HA VMs that the cluster assigns to the node.
//
// The decisions are made elsewhere: cluster/core has the protocol, without I/O, and cluster/agent drives it. This
// package connects them to a real node. docs/internals/cluster.md and quorum.md have the rules.
//
// Create makes a cluster on its first node. Another node gets an invitation from any member, and joins with it. Both
// write the bootstrap config to the log volume, from which New finds the cluster again after a restart. A session is
// a running membership, from then until Close or Leave. A Member without a session answers ErrNoCluster.
//
// The invariants:
//   - Only the replicated state says where an HA VM runs. A request is a proposal to the log, and the node acts when
//     the agent calls host (Run, Halt, Fence).
//   - A VM runs only until its lease ends, and writes to a shared disk only after that disk was fenced for the VM's
//     epoch.
//   - A node that has lost its journal has lost its vote, so it rejoins under a new ID.
//   - A proposal that times out may still be committed (finish.go).
//
// The files by topic:
//   - membership: member, session, read, logvolume, keys, rename, shutdown, settings, problems;
//   - links and quorum: links, quorumdisk, sites, suspension;
//   - upgrades: level, features, processor;
//   - running HA VMs: host, fence, refuse, multipath, redefine, stamps, twins;
//   - requests about HA VMs: vms, stopped, migrate, transfer, rules, capacity, allocatable;
//   - VMs without HA: inventory, recover;
//   - the data of HA VMs: nvram*, pools, encryption;
//   - fault tolerance: faulttolerant, secondaries, and package ftvm.
//
// Locks: Member.change serializes Create, Join, Leave, Close and SetKeys. session.transferring, admitting and
// redefining each serialize one kind of request, and haVM.op serializes Fence, Run and Halt of one VM; all of these
// are held while waiting. Member.mu, session.mu and host.mu guard fields, and are taken last.
package member
