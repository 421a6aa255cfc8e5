package diskio

import (
	"errors"

	"ringo/storage/block"
)

// Limits is what a device's commands can carry.
type Limits struct {
	Slots    int    // commands under way in each queue
	Bytes    uint64 // of a Read or Write
	Segments int    // of a Read or Write
	Discard  uint64 // bytes of a Discard
	Zeroes   uint64 // bytes of a WriteZeroes
	Reach    uint64 // the device knows addresses below it; 0: all
	Align    uint64 // segments begin and end at multiples of it
	// Cut is a power of two whose multiples no segment crosses, or 0. With Whole only
	// the first segment begins, and only the last ends, between two of them.
	Cut   uint64
	Whole bool
	// FUA and ZeroesFUA say that the device knows it, for Write and WriteZeroes; else a
	// flush follows.
	FUA       bool
	ZeroesFUA bool
}

// Segment is a part of a command's data in memory, as the device finds it.
type Segment struct {
	Addr  uint64
	Bytes uint64
}

// Command is what one slot does: a request, or a part of it.
type Command struct {
	Op       block.Op
	FUA      bool
	Unmap    bool
	Unit     uint32 // of the Disk
	Shift    uint8  // its sectors have 1 << Shift bytes
	Offset   uint64 // bytes, multiples of a sector
	Length   uint64
	Segments []Segment // of Read and Write; valid during Fill only
	// Query is the code of Disk.Query, or 0. Its one segment is Data, which is valid until the command has ended.
	Query uint8
	Data  []byte
}

// Ring is one queue of a device. One goroutine at a time calls it, and none between Stop
// and the end of Start but to take what had ended before, and to Clear it.
type Ring interface {
	// Fill prepares a slot's command, and Send puts it into the queue, again after a
	// reset. Tell is called after some were sent or taken.
	Fill(slot int, c *Command)
	Send(slot int)
	Tell()
	// Next gives the next command that has ended, and how. With ErrAgain in the error
	// it may be sent again, with ErrBusy after a delay.
	Next() (slot int, err error, ok bool)
	// Clear makes the queue empty, as it is when the device starts.
	Clear()
}

// Device is what has the queues.
type Device interface {
	// Gone says that it was unplugged, or may have lost power and with it its write cache. Failed says that it needs a
	// reset.
	Gone() bool
	Failed() bool
	// AbortCommand ends a command early if it can. An error asks for a reset.
	AbortCommand(queue, slot int) error
	// Stop ends all that the device does: it then uses no memory. Start makes it and
	// its queues work again.
	Stop() error
	Start() error
	// Isolate follows a Stop that has failed, and a Gone that is true. It takes the device's access to memory away for good.
	Isolate()
}

// ErrAgain is part of errors that may pass.
var ErrAgain = errors.New("the error may be transient")

// ErrBusy is part of the errors of a device that cannot take the command yet.
var ErrBusy = errors.New("the device is busy")
