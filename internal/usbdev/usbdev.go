package usbdev

import (
	"context"
	"errors"
)

// Errors of transfers. A guest sees any other error as a transaction error.
var (
	ErrStall  = errors.New("the device refuses")
	ErrBabble = errors.New("the device sends more than it was asked for")
	ErrGone   = errors.New("the device was unplugged")
)

// Speed is a default protocol speed ID of xHCI.
type Speed uint8

// Speeds.
const (
	Full  Speed = 1 // 12 Mbit/s
	Low   Speed = 2 // 1.5 Mbit/s
	High  Speed = 3 // 480 Mbit/s
	Super Speed = 4 // 5 Gbit/s and more
)

// Limits.
const (
	MaxDevices  = 8        // of a VM
	MaxControl  = 4 << 10  // the most bytes in a control transfer's data stage
	MaxTransfer = 64 << 10 // the most bytes in one call of Device.Transfer
)

// Request is a setup packet without its length.
type Request struct {
	Type, Code   uint8
	Value, Index uint16
}

// Device is a USB device that is assigned to one VM. It is safe for concurrent
// use.
//
// Transfers have no timeout, because the guest's driver decides when to give
// up. A transfer that ends with context.Canceled may be resumed after the bytes
// that it has transferred.
type Device interface {
	Speed() Speed
	// Control performs a control transfer on endpoint 0.
	Control(ctx context.Context, r Request, data []byte) (int, error)
	// Transfer sends or receives data on the bulk or interrupt endpoint with
	// the given address. It returns the number of bytes transferred, even with
	// an error.
	Transfer(ctx context.Context, endpoint uint8, data []byte) (int, error)
	// Reset begins a port reset, for which later transfers wait. It does not block.
	Reset()
	// Close fails all transfers, and returns the device to the host after a reset. It does not block.
	Close()
}

// Assignment is the set of devices that a running VM has. It changes as devices
// are plugged in and out. No method blocks.
type Assignment interface {
	// Devices returns the device at each of the guest's sockets, or nil.
	Devices() [MaxDevices]Device
	// Watch sets a function that is called after the devices have changed. That
	// function must not block, and must not call the Assignment.
	Watch(changed func())
	// Close closes the devices.
	Close() error
}
