package usb

import (
	"context"
	"errors"
	"time"

	"ringo/internal/usbdev"
)

// ErrGone says that a device is not there any more, or its controller.
var ErrGone = usbdev.ErrGone

// ErrStall is how a device refuses a request.
var ErrStall = usbdev.ErrStall

// ErrReset is how a driver asks for a port reset and a new enumeration. It does not count as a failure.
var ErrReset = errors.New("its port is reset")

// Speed is how fast a device is, as xHCI counts.
type Speed = usbdev.Speed

// Speeds.
const (
	Full  = usbdev.Full
	Low   = usbdev.Low
	High  = usbdev.High
	Super = usbdev.Super
)

// Ports are the sockets of a hub, or of the controller itself. They count from 1. Wait is for
// one goroutine, the others are for any.
type Ports interface {
	Count() int
	// Look says whether something is plugged in, and whether it was plugged or pulled since
	// the last call.
	Look(port int) (connected, changed bool, err error)
	// Reset resets a port, which enables it. The device there listens to address 0 then.
	Reset(port int) (Speed, error)
	// Wait returns when a port may have changed, with an error when none can any more.
	Wait() error
}

// Place is where a device hangs.
type Place struct {
	Hub   Link // nil: the controller itself
	Port  int
	Speed Speed
}

// Controller is a host controller. Its Ports are its own.
type Controller interface {
	Ports
	// AwaitPorts returns when the devices that are plugged in have connected after the
	// controller's reset, or should have.
	AwaitPorts()
	// Attach gives an address to the device that was reset last. When gone is closed, all
	// that waits for the device ends with ErrGone.
	Attach(at Place, gone <-chan struct{}) (Link, error)
}

// Link is a device with an address. Any goroutine may call its methods. They all time out, but the methods of a Pipe do
// not.
type Link interface {
	// Control sends a request with data, or one for data if the request says so. It gives
	// the length of what came.
	Control(r Request, data []byte) (int, error)
	// SetPacketSize says how much endpoint 0 takes at once.
	SetPacketSize(n int) error
	// Listen opens an interrupt endpoint that sends. A device has one at most.
	Listen(e Endpoint) (Pipe, error)
	// OpenBulk opens a pair of bulk endpoints. A device has one at most, and then no Pipe.
	OpenBulk(in, out Endpoint) (Bulk, error)
	// Raw gives access to all endpoints. It is called once, instead of Listen and OpenBulk.
	Raw() Raw
	// BecomeHub says that the device is one, with how many ports, and how long its
	// translator thinks, as its descriptor has it.
	BecomeHub(ports, think int) error
	// Close forgets the device, after whatever hangs behind it.
	Close()
}

// Raw carries the transfers of a guest's driver. All calls must have returned before the Link is closed.
type Raw interface {
	// Control and Transfer behave like the methods of usbdev.Device. An endpoint that is not enabled stalls.
	Control(ctx context.Context, r Request, data []byte) (int, error)
	Transfer(ctx context.Context, endpoint uint8, data []byte) (int, error)
	// Reconfigure drops and adds endpoints in the controller, and sends r, which makes the same change in the device.
	// The endpoints must be sanitized. Their transfers are cancelled. After an error the old endpoints stay. Calls must
	// not overlap.
	Reconfigure(ctx context.Context, drop, add []Endpoint, r Request) error
}

// Pipe gives what an interrupt endpoint sends.
type Pipe interface {
	// Next waits for the next transfer. The bytes are good until the next call.
	Next() ([]byte, error)
}

// BulkSize is the size of a Bulk's buffer.
const BulkSize = 128 << 10

// Bulk is a pair of bulk endpoints. One goroutine at a time uses it, until the Link is closed.
type Bulk interface {
	// Buffer is the memory of all transfers.
	Buffer() []byte
	// Transfer sends or receives n > 0 bytes from an offset in the buffer on, and returns how many
	// were transferred, also with ErrStall. After an error the controller has dropped the transfer.
	Transfer(in bool, offset, n int, timeout time.Duration) (int, error)
	// ClearHalt resets an endpoint, in the controller and in the device.
	ClearHalt(in bool) error
}
