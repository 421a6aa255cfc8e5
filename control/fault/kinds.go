package fault

import (
	"context"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/boot/firmware/secureboot"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/hv/migrate"
	"ringo/internal/limits"
	"ringo/internal/passthrough"
	"ringo/internal/release"
	"ringo/memory/budget"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
	"ringo/storage/crypt/tang"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
	"ringo/storage/iscsi"
	"ringo/storage/medium"
	"ringo/storage/nvmetcp"
	"ringo/storage/pool"
	"ringo/storage/qcow2"
	"ringo/storage/scsi"
	"ringo/storage/sparse"
	"ringo/storage/state"
)

// kinds has the codes and remedies for the errors of the layers below the API, which know neither.
// The packages above declare theirs with errcode. The first match counts.
var kinds = []struct {
	err  error
	code errcode.Code
	do   string
}{
	{release.ErrNotFinal, errcode.EarlierVersion, "once the new version has proven itself: ringoctl cluster finalize"},
	{secureboot.ErrStore, errcode.Conflict, "start the VM, shut it down and try again; a start with secure-boot: false resets all its UEFI variables"},
	{clusterpool.ErrLocked, errcode.Locked, "ringoctl pool show says why, and ringoctl pool unlock unlocks it"},
	{clusterpool.ErrNeedsRecoveryKey, errcode.Locked, "give it with --recovery-key-file"},
	{poolkey.ErrWrong, errcode.Invalid, ""},
	{poolkey.ErrMalformed, errcode.Invalid, ""},
	{tang.ErrUntrusted, errcode.Invalid, "if tang-show-keys prints the same on that server, give it with --thumbprint"},
	{unlock.ErrTang, errcode.Conflict, "check its URL, and that the node's management network reaches it"},
	{clusterpool.ErrForeign, errcode.Conflict, ""},
	{clusterpool.ErrIncomplete, errcode.Conflict, ""},
	{catalog.ErrInvalid, errcode.Invalid, ""},
	{catalog.ErrExists, errcode.Exists, ""},
	{catalog.ErrInUse, errcode.InUse, ""},
	{catalog.ErrNotFound, errcode.NotFound, ""},
	{catalog.ErrStale, errcode.Conflict, "look at it again"},
	{context.DeadlineExceeded, errcode.Timeout, "try again; in a cluster, check that it has quorum and that its nodes answer"},
	{hv.ErrNoVsock, errcode.Conflict, "set vsock: true in its definition, and restart it"},
	{hv.ErrNoScreen, errcode.Conflict, "use its serial console, or set machine: ringo-3 in its definition and restart it"},
	{hv.ErrRefused, errcode.Conflict, "start the program in the guest; it must listen on AF_VSOCK"},
	{hv.ErrReset, errcode.Conflict, "the guest's system has just started or ended; try again when it is up"},
	{hv.ErrConnections, errcode.TooMany, "end some"},
	{medium.ErrNotRingo, errcode.Invalid, "send build/ringo-release, or the file ringo of a package"},
	{medium.ErrDamaged, errcode.Invalid, "copy or build it again"},
	{medium.ErrTooLarge, errcode.Invalid, "send the smaller build/ringo-release (make release), or the file ringo of a package"},
	{clusterpool.ErrUnavailable, errcode.Unavailable, "look at ringoctl pool show, and at the cluster's quorum"},
	{pool.ErrAbsent, errcode.NotFound, "ringoctl volume list shows them"},
	{bundle.ErrNoFile, errcode.NotFound, "look at the list of files"},
	{vm.ErrAssigned, errcode.Conflict, ""},
	{vm.ErrAssignedUSB, errcode.Conflict, ""},
	{hv.ErrMoving, errcode.Conflict, "wait for the end of that task, or cancel it"},
	{hv.ErrState, errcode.Conflict, "look at the VM's state"},
	{budget.ErrExceeded, errcode.Unavailable, "stop a VM or migrate one away, and look at ringoctl node show"},
	{pool.ErrExists, errcode.Exists, "choose another name, or delete the volume first"},
	{pool.ErrInUse, errcode.InUse, "stop the VM that has it, or wait for the end of what uses it"},
	{pool.ErrNoPool, errcode.Conflict, "make the pool first"},
	{pool.ErrReserve, errcode.NoSpace, "delete volumes, or take a larger pool; the space of this copy is free again"},
	{block.ErrNoSpace, errcode.NoSpace, "delete volumes, or add space: to the pool, or to the NAS or array under it if that is full"},
	{block.ErrRange, errcode.Invalid, ""},
	{imagefile.ErrAppliance, errcode.Invalid, ""},
	{imagefile.ErrFormat, errcode.Invalid, "do that, or take the file as it is with ringoctl's --format raw"},
	{imagefile.ErrTruncated, errcode.Invalid, "download or copy the image again, or take the file as it is with ringoctl's --format raw"},
	{imagefile.ErrSector, errcode.Invalid, "do that, or take a raw file as it is with ringoctl's --format raw"},
	{diskimage.ErrIncomplete, errcode.Invalid, "download or copy the image again"},
	{diskimage.ErrCorrupt, errcode.Invalid, "download or copy the image again, or check it with qemu-img check"},
	{diskimage.ErrUnsupported, errcode.Invalid, "do that, and upload the result"},
	{qcow2.ErrIncomplete, errcode.Invalid, "download or copy the image again"},
	{qcow2.ErrCorrupt, errcode.Invalid, "check the image with qemu-img check"},
	{qcow2.ErrUnsupported, errcode.Invalid, "convert the image with qemu-img convert -O raw"},
	{bundle.ErrValue, errcode.Conflict, "fix that, or change the VM's definition"},
	{hv.ErrSwapStalled, errcode.Timeout, "see the node's health"},
	{hv.ErrTimeout, errcode.Timeout, "the log may say what has not stopped"},
	{bundle.ErrSyntax, errcode.Invalid, ""},
	{bundle.ErrUnknownKey, errcode.Invalid, ""},
	{bundle.ErrDuplicate, errcode.Invalid, ""},
	{bundle.ErrType, errcode.Invalid, ""},
	{bundle.ErrMissing, errcode.Invalid, ""},
	{bundle.ErrTooMuch, errcode.Invalid, ""},
	{limits.ErrTooLarge, errcode.Invalid, ""},
	{qcow2.ErrNoImage, errcode.Invalid, ""},
	{sparse.ErrRecord, errcode.Invalid, ""},
	{medium.ErrNotStock, errcode.Invalid, ""},
	{cpuid.ErrFeature, errcode.Invalid, ""},
	{hv.ErrConfig, errcode.Conflict, ""},
	{hv.ErrDisk, errcode.Conflict, ""},
	{cpuid.ErrBaseline, errcode.Conflict, ""},
	{cpuid.ErrDiffers, errcode.Conflict, ""},
	{migrate.ErrForgotten, errcode.Conflict, ""},
	{migrate.ErrNotConverging, errcode.Conflict, ""},
	{passthrough.ErrRefused, errcode.Conflict, ""},
	{medium.ErrNone, errcode.Conflict, ""},
	{medium.ErrNoPackSlot, errcode.Conflict, ""},
	{block.ErrReadOnly, errcode.Conflict, ""},
	{block.ErrFenced, errcode.Conflict, ""},
	{pool.ErrNewer, errcode.Conflict, ""},
	{fenceprobe.ErrNoReservations, errcode.Conflict, ""},
	{fenceprobe.ErrNotEnforced, errcode.Conflict, ""},
	{fenceprobe.ErrRefused, errcode.Conflict, ""},
	{iscsi.ErrAuth, errcode.Conflict, ""},
	{iscsi.ErrTargetAuth, errcode.Conflict, ""},
	{iscsi.ErrTarget, errcode.Conflict, ""},
	{nvmetcp.ErrRefused, errcode.Conflict, ""},
	{fenceprobe.ErrInUse, errcode.InUse, ""},
	{scsi.ErrNoLUN, errcode.NotFound, ""},
	{nvmetcp.ErrNoNamespace, errcode.NotFound, ""},
	{catalog.ErrNoSpace, errcode.NoSpace, ""},
	{state.ErrTooMuch, errcode.NoSpace, ""},
}
