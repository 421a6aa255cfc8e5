// Command bench measures Ringo in an emulated machine where one instruction is
// one tick of the time stamp counter, so that the numbers repeat on any
// machine however busy it is.
//
//	bench [--emulator qemu|bochs] [--json] [--quick] [--only PARTS] [--rows REGEXP] [--alone]
//	      [--build DIR] [--image FILE]
//	bench --compare FILE...
//
// QEMU has AMD-V, Bochs has VT-x. It is called in the folder of go.mod after
// "make image guests" and measures
//   - ticks per exit of each kind, with a tiny guest (package tiny), some also
//     with all mitigations of processor bugs;
//   - the expensive instructions that the host executes for one exit, from
//     the emulator's log (internal/trace);
//   - ticks, exits and the host's share from a Linux kernel's entry to the
//     first instruction of its init, in a VM and bare;
//   - ticks from power-on to a boot loader, by UEFI and by BIOS, in QEMU;
//   - reads of a guest's disk on each bus, and packets between two guests, in QEMU;
//   - transactions of PostgreSQL, nginx and Redis, also beside Linux alone, in QEMU;
//   - the cluster's data path beside Linux alone, in QEMU and in a network namespace of its own;
//   - faults, evictions and scans of dynamic memory, and a busy guest beside idle ones, in QEMU;
//   - Debian's boot on a live restore from a throttled S3 server, in QEMU;
//   - with --only density, how many idle guests a node of 2 GiB runs, in real time;
//   - the time to the first guest, and what image and host take of memory.
//
// The peer's column is Linux KVM with QEMU in the same emulated machine, which
// runs the same guests (package peer).
//
// What the console cannot tell comes from the lines that Ringo prints with the
// option "metrics" on its command line. A row that could not be measured says
// why, and the command then ends with code 1; a missed budget is only marked.
//
// --compare prints reports that --json has made side by side.
package main
