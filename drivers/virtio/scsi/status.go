package scsi

import (
	"fmt"

	"ringo/drivers/diskio"
	"ringo/storage/block"
)

// Operation codes.
const (
	inquiry            = 0x12
	modeSense6         = 0x1a
	synchronizeCache10 = 0x35
	unmap              = 0x42
	read16             = 0x88
	write16            = 0x8a
	writeSame16        = 0x93
	serviceActionIn16  = 0x9e // READ CAPACITY (16) with action 10H
	reportLUNs         = 0xa0
)

// Responses of the adapter.
const (
	responseOK        = 0
	responseBadTarget = 3
	responseNone      = 0xff // nobody has written it
)

// Status of a command.
const (
	statusGood  = 0
	statusCheck = 2 // the sense data says why
)

// judge makes an error of the adapter's response, the disk's status and sense data.
func judge(response, status byte, sense []byte) error {
	switch {
	case response == responseBadTarget:
		return fmt.Errorf("%w: nobody answers at its address", block.ErrGone)
	case response != responseOK:
		return fmt.Errorf("%w: virtio SCSI response %d; %w", block.ErrMedium, response, diskio.ErrAgain)
	case status == statusGood:
		return nil
	case status != statusCheck:
		return fmt.Errorf("%w: SCSI status %#02x; %w", block.ErrMedium, status, diskio.ErrAgain)
	}
	key, code, more := sense[2]&0xf, sense[12], sense[13]
	if sense[0]&0x7f >= 0x72 { // descriptor format
		key, code, more = sense[1]&0xf, sense[2], sense[3]
	}
	what, again := explain(key, code, more)
	if what == nil {
		return nil
	}
	err := fmt.Errorf("%w: SCSI sense key %X, code %02X/%02X", what, key, code, more)
	if again {
		err = fmt.Errorf("%w; %w", err, diskio.ErrAgain)
	}
	return err
}

// explain returns which of the errors that disks have a sense key and code are, and
// whether that may pass.
func explain(key, code, more byte) (what error, again bool) {
	switch {
	case key <= 1: // no sense, recovered error
		return nil, false
	case key == 3: // medium error
		return block.ErrMedium, false
	case key == 5 && code == 0x21: // LBA out of range
		return block.ErrRange, false
	case key == 5: // illegal request
		return block.ErrUnsupported, false
	case key == 7 && code == 0x27 && more == 7: // space allocation failed
		return block.ErrNoSpace, false
	case key == 7: // data protect
		return block.ErrReadOnly, false
	}
	return block.ErrMedium, true
}
