// Command lioinit is the only process of a Linux VM that serves one LUN by LIO, the
// kernel's iSCSI target. Portal 0 listens on port 3260 and portal 1 on 3261, each in a
// target portal group and an ALUA group of its own. iscsitest.StartLIO boots it.
//
// It takes one command a line on the second serial port, and answers each, and its own
// start, with a line "lio: ok" or "lio: error: REASON":
//
//	create TARGET LUN BYTES INITIATOR...  replace the target by one with an empty LUN
//	restart                               rebuild the target, with its APTPL metadata
//	forget                                rebuild the target without it
//	state PORTAL STATE                    set the ALUA state, a number of SPC-4
//	down PORTAL, up PORTAL                close a portal with its sessions; open it
//
// Imports allowed: qemu-tests/modules.
//
// Source: Linux's drivers/target, for the files in configfs and the APTPL metadata.
package main
