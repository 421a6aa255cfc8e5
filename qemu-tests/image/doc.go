// Command image is a test image: the nucleus with tests in the place of the
// hypervisor. The kernel command line says which groups run:
//
//	ringo test=gc,futex seed=17 rounds=3
//
// Each group prints "ok NAME" or "FAIL NAME: why"; at the end comes
// "verdict: PASS" or "verdict: FAIL" and the machine is switched off.
//
// test=all runs the groups that stress the Go runtime. Those in byName run only when they are
// named. Groups that compare times with limits need one CPU under -icount, or a quiet machine.
// Further options:
//
//	with=, without=    features of VT-x, as for Ringo (docs/internals/vmx.md)
//	prefault           conformance: guests write all their RAM first
//	limit=5s           hostile: the time for each guest
//	vms=3 vcpus=2      boots: how many VMs boot at once, and their size
//	guest=, vendor=    save, continue: tiny, smp or linux; intel or amd
//	stop, unplug       nics: a NIC stops sending; nics, disks: a device is unplugged
//	emulated=on        as for Ringo
//	steps=pause,lease  nested: what is done to the VM
//	load=, endless     fault-tolerance: one of ftLoads; it runs on, for a profile
//	stand=             watchdog: how the machine hangs
package main
