package nbd

import (
	"context"
	"errors"
	"io"
)

// Export is a disk that a Server offers. Several goroutines call its functions at once.
type Export struct {
	Name        string
	Description string
	Size        uint64
	// Sector is the unit of requests to an export with a Writer. Any other can be read at any byte.
	Sector uint32
	// Read opens a range that is not empty, and lies within Size.
	Read func(ctx context.Context, offset, length uint64) (io.ReadCloser, error)
	// Writer is nil if the export is read-only.
	Writer   Writer
	Contexts []MetaContext
}

// Writer changes an export. What it has completed need not be stable before the next Flush.
type Writer interface {
	// Write must not keep data.
	Write(ctx context.Context, offset uint64, data []byte) error
	// Zero makes a range read as zeroes. With unmap it may release the range's space.
	Zero(ctx context.Context, offset, length uint64, unmap bool) error
	Flush(ctx context.Context) error
}

// ErrNoSpace marks an error of a Writer that clients see as ENOSPC. They see any other as EIO.
var ErrNoSpace = errors.New("no space")

// Runs describes a set of ranges. It reports whether an offset within the export is in the set, and for how many bytes
// from there on the answer is the same. That length is above 0, but need not be the longest.
type Runs func(ctx context.Context, offset uint64) (inside bool, length uint64, err error)

// MetaContext is a property of ranges that clients query by NBD_CMD_BLOCK_STATUS.
type MetaContext struct {
	name            string
	runs            Runs
	inside, outside uint32 // the flags of extents
}

// Allocation returns the context base:allocation. Everything outside data must read as zeroes.
func Allocation(data Runs) MetaContext {
	return MetaContext{name: "base:allocation", runs: data, outside: stateHole | stateZero}
}

// DirtyBitmap returns the context qemu:dirty-bitmap:NAME.
func DirtyBitmap(name string, dirty Runs) MetaContext {
	return MetaContext{name: "qemu:dirty-bitmap:" + name, runs: dirty, inside: stateDirty}
}

func (e *Export) flags() uint16 {
	const always = flagHasFlags | flagCanMultiConn
	if e.Writer == nil {
		return always | flagReadOnly
	}
	return always | flagSendFlush | flagSendFUA | flagSendTrim | flagSendWriteZeroes
}

func (e *Export) minBlock() uint32 {
	if e.Writer == nil {
		return 1
	}
	return max(e.Sector, 1)
}
