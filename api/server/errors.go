package server

import (
	"context"
	"errors"
	"net/http"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/agent/shared"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/cluster/migrate"
	"ringo/hv"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/snapshot"
	"ringo/node/storage"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/imagefile"
	"ringo/storage/medium"
	"ringo/storage/pool"
	"ringo/storage/qcow2"
)

// kinds are what errors of the node mean for who has asked: the first that fits.
var kinds = []struct {
	err    error
	status int
	do     string
}{
	{member.ErrNone, http.StatusNotFound, "make a cluster with ringoctl cluster create, or join one with ringoctl node join"},
	{member.ErrMember, http.StatusConflict, "leave it first, with ringoctl node leave"},
	{member.ErrNoPlace, http.StatusConflict, "define a pool in ringo.yaml, and make it with ringoctl pool create"},
	{member.ErrPair, http.StatusConflict, ""},
	{shared.ErrForeign, http.StatusConflict, "take another unit, or write zeros over it"},
	{member.ErrLocal, http.StatusConflict, ""},
	{member.ErrSilent, http.StatusGatewayTimeout, "look at the networks with the role heartbeat, and at the log of the other node"},
	{state.ErrExists, http.StatusConflict, "choose another name"},
	{state.ErrInUse, http.StatusConflict, ""},
	{state.ErrNone, http.StatusNotFound, ""},
	{state.ErrStale, http.StatusConflict, "look at it again"},
	{agent.ErrEnded, http.StatusServiceUnavailable, "the node's log says why"},
	{context.DeadlineExceeded, http.StatusGatewayTimeout, "most members must be there to decide something"},
	{hv.ErrNoVsock, http.StatusConflict, "set vsock: true in its definition, and start it anew"},
	{hv.ErrRefused, http.StatusConflict, "start the program in the guest; it must listen on AF_VSOCK"},
	{hv.ErrReset, http.StatusConflict, "the guest's system has just started or ended; try again when it is up"},
	{hv.ErrConnections, http.StatusTooManyRequests, "end some"},
	{errdefs.ErrNoVM, http.StatusNotFound, ""},
	{snapshot.ErrNotFound, http.StatusNotFound, "look at the list of snapshots"},
	{node.ErrNoMedium, http.StatusConflict, ""},
	{medium.ErrNotRingo, http.StatusUnprocessableEntity, "send build/ringo, or the file ringo of a package"},
	{medium.ErrTooLarge, http.StatusUnprocessableEntity, ""},
	{storage.ErrNoPool, http.StatusNotFound, "define it in ringo.yaml"},
	{errdefs.ErrNoDevice, http.StatusNotFound, ""},
	{pool.ErrAbsent, http.StatusNotFound, "look at the list of volumes"},
	{bundle.ErrNoFile, http.StatusNotFound, "look at the list of files"},
	{vm.ErrHA, http.StatusConflict, "turn it off, and make it the node's own with ringoctl vm unprotect"},
	{vm.ErrExists, http.StatusConflict, "choose another name"},
	{vm.ErrRunning, http.StatusConflict, ""},
	{vm.ErrCopying, http.StatusConflict, ""},
	{store.ErrChanged, http.StatusPreconditionFailed, "look at it again"},
	{errdefs.ErrNoSettings, http.StatusServiceUnavailable, "start the node with a sound bundle"},
	{store.ErrUnusable, http.StatusServiceUnavailable, "the node's log says what is wrong with the disk of the settings"},
	{hv.ErrMoving, http.StatusConflict, "cancel the move first"},
	{hv.ErrState, http.StatusConflict, "look at the VM's state"},
	{admission.ErrNoMemory, http.StatusConflict, "turn off another VM, or give this one less memory"},
	{budget.ErrExceeded, http.StatusServiceUnavailable, "stop a VM or migrate one away, and look at ringoctl node show"},
	{hostdisk.ErrNotEmpty, http.StatusConflict, "ask for it with erase if the data may be lost"},
	{hostdisk.ErrNothingToWipe, http.StatusConflict, ""},
	{errdefs.ErrInUse, http.StatusConflict, ""},
	{pool.ErrExists, http.StatusConflict, "choose another name, or delete the volume first"},
	{pool.ErrInUse, http.StatusConflict, "turn off the VM that has it, or wait for the end of what uses it"},
	{pool.ErrNoPool, http.StatusConflict, "make the pool first"},
	{block.ErrNoSpace, http.StatusInsufficientStorage, "delete volumes, or take a larger pool"},
	{block.ErrRange, http.StatusUnprocessableEntity, ""},
	{imagefile.ErrFormat, http.StatusUnprocessableEntity, "do that, or take the file as it is with ringoctl's --format raw"},
	{imagefile.ErrTruncated, http.StatusUnprocessableEntity, "download or copy the image again, or take the file as it is with ringoctl's --format raw"},
	{imagefile.ErrSector, http.StatusUnprocessableEntity, "do that, or take a raw file as it is with ringoctl's --format raw"},
	{qcow2.ErrIncomplete, http.StatusUnprocessableEntity, "download or copy the image again"},
	{qcow2.ErrCorrupt, http.StatusUnprocessableEntity, "check the image with qemu-img check"},
	{qcow2.ErrUnsupported, http.StatusUnprocessableEntity, "convert the image with qemu-img convert -O raw"},
	{errdefs.ErrClosing, http.StatusServiceUnavailable, ""},
	{bundle.ErrValue, http.StatusConflict, "mend that, or change the VM's definition"},
	{hv.ErrTimeout, http.StatusGatewayTimeout, "the log may say what does not come to rest"},
}

// problem is an error as the API tells it.
func problem(asked string, err error) *v1.Error {
	var known *v1.Error
	if errors.As(err, &known) {
		e := *known
		e.Asked = asked
		return &e
	}
	e := &v1.Error{Status: http.StatusInternalServerError, Asked: asked, Found: log.Printable(err.Error()), Do: "the node's log may say more"}
	var obstacles migrate.Obstacles
	if errors.As(err, &obstacles) {
		e.Status, e.Do = http.StatusConflict, "clear that away, or choose another node"
		return e
	}
	var wrong bundle.Problems
	if errors.As(err, &wrong) {
		e.Status, e.Do = http.StatusUnprocessableEntity, "mend what it says; docs/reference/bundle.md has all keys"
		return e
	}
	for _, k := range kinds {
		if errors.Is(err, k.err) {
			e.Status, e.Do = k.status, k.do
			break
		}
	}
	return e
}

// fault is an error that is found here.
func fault(status int, found, do string) error {
	return &v1.Error{Status: status, Found: log.Printable(found), Do: do}
}
