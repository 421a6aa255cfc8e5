package fault

import (
	"context"

	"ringo/api/bundle"
	"ringo/boot/firmware/secureboot"
	"ringo/cluster/agent"
	"ringo/cluster/agent/shared"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/hv"
	"ringo/internal/release"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/install"
	"ringo/node/migration"
	"ringo/node/snapshot"
	"ringo/node/storage"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
	"ringo/storage/medium"
	"ringo/storage/pool"
	"ringo/storage/qcow2"
)

// kinds maps known errors to a status and advice. The first match counts.
var kinds = []struct {
	err    error
	status int
	do     string
}{
	{member.ErrNoCluster, NotFound, "make a cluster with ringoctl cluster create, or join one with ringoctl node join"},
	{member.ErrAlreadyMember, Conflict, "leave it first, with ringoctl node leave"},
	{member.ErrNoLogVolume, Conflict, "define a pool in ringo.yaml, and make it with ringoctl pool create"},
	{member.ErrFailoverCapacity, Conflict, "make room, or give that capacity up with ringoctl cluster set --failover 0"},
	{member.ErrSite, Conflict, ""},
	{state.ErrBound, Conflict, "ask one of its nodes, or change them with ringoctl vm protect --nodes"},
	{member.ErrNotTwoNodes, Conflict, ""},
	{shared.ErrForeign, Conflict, "take another LUN, or write zeros over it"},
	{member.ErrSameNode, Conflict, ""},
	{member.ErrLocal, Conflict, ""},
	{member.ErrEarlierVersion, Conflict, "update all nodes and witnesses first"},
	{release.ErrNotFinal, Conflict, "once the new version has proven itself: ringoctl cluster finalize"},
	{state.ErrFull, Conflict, ""},
	{secureboot.ErrStore, Conflict, "start the VM, shut it down and try again; a start with secure-boot: false resets all its UEFI variables"},
	{vm.ErrNVRAMSize, Conflict, ""},
	{vm.ErrTPM, Conflict, "back the VM up, or have its recovery keys; then: ringoctl vm delete --discard-tpm"},
	{member.ErrNoAnswer, Timeout, "look at the networks with the role heartbeat, and at the log of the other node"},
	{state.ErrExists, Conflict, "choose another name"},
	{state.ErrInUse, Conflict, ""},
	{state.ErrInvalid, Invalid, ""},
	{state.ErrNotFound, NotFound, ""},
	{state.ErrStale, Conflict, "look at it again"},
	{member.ErrVolumeTaken, Conflict, "rename or delete that volume"},
	{clusterpool.ErrForeign, Conflict, ""},
	{clusterpool.ErrIncomplete, Conflict, ""},
	{storage.ErrVolumeName, Invalid, ""},
	{catalog.ErrInvalid, Invalid, ""},
	{catalog.ErrExists, Conflict, ""},
	{catalog.ErrInUse, Conflict, ""},
	{catalog.ErrNotFound, NotFound, ""},
	{catalog.ErrStale, Conflict, "look at it again"},
	{agent.ErrStopped, Unavailable, "the node's log says why"},
	{context.DeadlineExceeded, Timeout, "the cluster needs quorum for this"},
	{hv.ErrNoVsock, Conflict, "set vsock: true in its definition, and restart it"},
	{hv.ErrNoScreen, Conflict, "use its serial console, or set machine: ringo-3 in its definition and restart it"},
	{hv.ErrRefused, Conflict, "start the program in the guest; it must listen on AF_VSOCK"},
	{hv.ErrReset, Conflict, "the guest's system has just started or ended; try again when it is up"},
	{hv.ErrConnections, TooMany, "end some"},
	{errdefs.ErrNoVM, NotFound, ""},
	{snapshot.ErrQuota, Conflict, "ask one to delete snapshots or to enlarge the pool"},
	{snapshot.ErrName, Invalid, ""},
	{snapshot.ErrNotFound, NotFound, "look at the list of snapshots"},
	{node.ErrNoMedium, Conflict, ""},
	{medium.ErrNotRingo, Invalid, "send build/ringo-release, or the file ringo of a package"},
	{medium.ErrDamaged, Invalid, "copy or build it again"},
	{install.ErrRefused, Invalid, ""},
	{medium.ErrTooLarge, Invalid, "send the smaller build/ringo-release (make release), or the file ringo of a package"},
	{storage.ErrNoPool, NotFound, "define it in ringo.yaml, or make a cluster pool"},
	{clusterpool.ErrUnavailable, Unavailable, "look at ringoctl pool show, and at the cluster's quorum"},
	{errdefs.ErrNoDevice, NotFound, ""},
	{pool.ErrAbsent, NotFound, "look at the list of volumes"},
	{bundle.ErrNoFile, NotFound, "look at the list of files"},
	{vm.ErrHA, Conflict, "stop it, and make it a local VM with ringoctl vm unprotect"},
	{vm.ErrExists, Conflict, "choose another name"},
	{vm.ErrNoDrive, NotFound, "add a drive to cdroms in its definition, such as {}, and restart it"},
	{vm.ErrAssigned, Conflict, ""},
	{vm.ErrRunning, Conflict, ""},
	{vm.ErrCopying, Conflict, ""},
	{vm.ErrMovingDisk, Conflict, ""},
	{vm.ErrNoDisk, NotFound, ""},
	{vm.ErrCannotMove, Conflict, ""},
	{store.ErrChanged, Stale, "look at it again"},
	{errdefs.ErrNoSettings, Unavailable, "start the node with a valid bundle"},
	{store.ErrUnusable, Unavailable, "the node's log says what is wrong with the disk of the settings"},
	{migration.ErrPostCopy, Conflict, "look at the VM on the destination, and start it there if it has crashed"},
	{hv.ErrMoving, Conflict, "wait for the end of that task, or cancel it"},
	{hv.ErrState, Conflict, "look at the VM's state"},
	{admission.ErrTooLarge, Conflict, "give it less memory"},
	{admission.ErrNoMemory, Conflict, "stop another VM, or give this one less memory"},
	{budget.ErrExceeded, Unavailable, "stop a VM or migrate one away, and look at ringoctl node show"},
	{hostdisk.ErrNotEmpty, Conflict, "ask for it with erase if the data may be lost"},
	{hostdisk.ErrNothingToWipe, Conflict, ""},
	{errdefs.ErrInUse, Conflict, ""},
	{errdefs.ErrCutOff, Conflict, ""},
	{pool.ErrExists, Conflict, "choose another name, or delete the volume first"},
	{pool.ErrInUse, Conflict, "stop the VM that has it, or wait for the end of what uses it"},
	{pool.ErrNoPool, Conflict, "make the pool first"},
	{pool.ErrReserve, NoSpace, "delete volumes, or take a larger pool; the space of this copy is free again"},
	{block.ErrNoSpace, NoSpace, "delete volumes, or take a larger pool"},
	{block.ErrRange, Invalid, ""},
	{imagefile.ErrAppliance, Invalid, ""},
	{imagefile.ErrFormat, Invalid, "do that, or take the file as it is with ringoctl's --format raw"},
	{imagefile.ErrTruncated, Invalid, "download or copy the image again, or take the file as it is with ringoctl's --format raw"},
	{imagefile.ErrSector, Invalid, "do that, or take a raw file as it is with ringoctl's --format raw"},
	{diskimage.ErrIncomplete, Invalid, "download or copy the image again"},
	{diskimage.ErrCorrupt, Invalid, "download or copy the image again, or check it with qemu-img check"},
	{diskimage.ErrUnsupported, Invalid, "do that, and upload the result"},
	{qcow2.ErrIncomplete, Invalid, "download or copy the image again"},
	{qcow2.ErrCorrupt, Invalid, "check the image with qemu-img check"},
	{qcow2.ErrUnsupported, Invalid, "convert the image with qemu-img convert -O raw"},
	{errdefs.ErrClosing, Unavailable, ""},
	{bundle.ErrValue, Conflict, "fix that, or change the VM's definition"},
	{hv.ErrSwapStalled, Timeout, "see the node's health"},
	{hv.ErrTimeout, Timeout, "the log may say what has not stopped"},
}
