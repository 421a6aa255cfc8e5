package storage

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/scsi"
	"ringo/drivers/usb"
	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// The interface of a device, and its class requests.
const (
	classStorage     = 0x08 // Linux: USB_CLASS_MASS_STORAGE
	subclassSCSI     = 0x06 // Linux: USB_SC_SCSI
	protocolBulkOnly = 0x50 // Linux: USB_PR_BULK

	requestMaxLUN = 0xfe // Linux: US_BULK_GET_MAX_LUN
)

// The command block wrapper (CBW) and the command status wrapper (CSW).
const (
	cbwSignature = 0x43425355 // Linux: US_BULK_CB_SIGN
	cbwLength    = 31         // Linux: US_BULK_CB_WRAP_LEN
	cbwDataIn    = 0x80       // Linux: US_BULK_FLAG_IN
	cswSignature = 0x53425355 // Linux: US_BULK_CS_SIGN
	cswLength    = 13         // Linux: US_BULK_CS_WRAP_LEN
	cswPassed    = 0          // Linux: US_BULK_STAT_OK
	cswFailed    = 1          // Linux: US_BULK_STAT_FAIL
)

// Layout of the bulk buffer, which begins with the data.
const (
	// maxTransfer is the most data of a command. Many devices fail with more.
	maxTransfer = 120 << 10
	senseAt     = maxTransfer
	senseLength = 18
	wrapperAt   = senseAt + 4096
)

const (
	// commandTimeout and flushTimeout limit each phase of a command. Linux uses the same values.
	commandTimeout = 30 * time.Second
	flushTimeout   = 2 * commandTimeout
	// mediumTime is how long a device may report that it has no medium. Some sticks do that while they start.
	mediumTime = time.Second
	mediumPoll = 250 * time.Millisecond
)

// errTransport is part of errors after which the device needs a port reset.
var errTransport = errors.New("USB transport error")

// transport is a device from one enumeration to the next. One goroutine at a time uses it.
type transport struct {
	device  *usb.Device
	number  uint8 // of the interface
	bulk    usb.Bulk
	timeout time.Duration
	tag     uint32
	// wrongResidue: the device reports a residue although it has transferred everything.
	wrongResidue bool
	released     chan error // gets why it is not used any more
}

// find returns the interface of a mass storage device, with its endpoints.
func find(d *usb.Device) (number uint8, in, out usb.Endpoint, ok bool) {
	for i := range d.Interfaces {
		f := &d.Interfaces[i]
		if f.Class == classStorage && f.Subclass == subclassSCSI && f.Protocol == protocolBulkOnly && f.Alternate == 0 {
			if in, out, ok = f.BulkPair(); ok {
				return f.Number, in, out, true
			}
		}
	}
	return 0, in, out, false
}

func openTransport(d *usb.Device) (*transport, error) {
	number, in, out, _ := find(d)
	bulk, err := d.OpenBulk(in, out)
	if err != nil {
		return nil, err
	}
	return &transport{device: d, number: number, bulk: bulk, timeout: commandTimeout, released: make(chan error, 1)}, d.Configure()
}

// luns returns the number of logical units. A device with one may refuse the request.
func (t *transport) luns() int {
	var last [1]byte
	n, err := t.device.Control(usb.Request{Type: usb.ToHost | usb.Class | usb.ToInterface, Code: requestMaxLUN, Index: uint16(t.number)}, last[:])
	if err != nil || n != 1 || last[0] > 15 {
		return 1
	}
	return int(last[0]) + 1
}

// data is the buffer of a command's data.
func (t *transport) data(n int) []byte { return t.bulk.Buffer()[:n] }

// execute executes a command with n bytes of data, and returns how many were transferred, and its
// scsi.Result or an errTransport.
func (t *transport) execute(lun uint8, cdb *scsi.CDB, in bool, n int) (int, error) {
	done, failed, err := t.exchange(lun, cdb, in, 0, n)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errTransport, err)
	}
	if failed {
		request := scsi.RequestSense(senseLength)
		got, failed, err := t.exchange(lun, &request, true, senseAt, senseLength)
		if err == nil && failed {
			err = errors.New("REQUEST SENSE has failed")
		}
		if err != nil {
			return 0, fmt.Errorf("%w: %w", errTransport, err)
		}
		if err := scsi.Result(cdb, scsiproto.StatusCheckCondition, t.bulk.Buffer()[senseAt:][:got]); err != nil {
			return 0, err
		}
	}
	if done < n && cdb.ReadsOrWrites() {
		return 0, fmt.Errorf("%w: the device has transferred %d of %d bytes; %w", block.ErrMedium, done, n, diskio.ErrAgain)
	}
	return done, nil
}

// exchange goes through the three phases of a command, whose data is at an offset in the buffer.
func (t *transport) exchange(lun uint8, cdb *scsi.CDB, in bool, at, n int) (done int, failed bool, err error) {
	if err := t.sendCommand(lun, cdb, in, n); err != nil {
		return 0, false, err
	}
	var csw []byte
	if n > 0 {
		done, err = t.bulk.Transfer(in, at, n, t.timeout)
		if errors.Is(err, usb.ErrStall) { // the device ends the data phase early
			err = t.bulk.ClearHalt(in)
		}
		if err != nil {
			return 0, false, err
		}
		if b := t.bulk.Buffer()[at:][:done]; in && t.isStatus(b) { // or skips it
			csw, done = b, 0
		}
	}
	if csw == nil {
		if csw, err = t.receiveStatus(); err != nil {
			return 0, false, err
		}
	}
	if status := csw[12]; status > cswFailed {
		return 0, false, fmt.Errorf("phase error, status %d", status)
	}
	residue := int(min(binary.LittleEndian.Uint32(csw[8:]), uint32(n)))
	if cdb.ReadsOrWrites() {
		if !t.wrongResidue {
			done = min(done, n-residue)
		}
	} else if residue != 0 && done == n && csw[12] == cswPassed && cdb.HasFixedLength() {
		t.wrongResidue = true
	}
	return done, csw[12] == cswFailed, nil
}

func (t *transport) sendCommand(lun uint8, cdb *scsi.CDB, in bool, n int) error {
	t.tag++
	cbw := t.bulk.Buffer()[wrapperAt:][:cbwLength]
	binary.LittleEndian.PutUint32(cbw, cbwSignature)
	binary.LittleEndian.PutUint32(cbw[4:], t.tag)
	binary.LittleEndian.PutUint32(cbw[8:], uint32(n))
	cbw[12], cbw[13], cbw[14] = 0, lun, byte(cdb.Len())
	if in && n > 0 {
		cbw[12] = cbwDataIn
	}
	copy(cbw[15:], cdb[:])
	_, err := t.bulk.Transfer(false, wrapperAt, cbwLength, t.timeout)
	return err
}

// receiveStatus tries again once after a stall, and after the empty packet with which some devices
// end their data.
func (t *transport) receiveStatus() ([]byte, error) {
	n, err := t.bulk.Transfer(true, wrapperAt, cswLength, t.timeout)
	if err == nil && n == 0 {
		n, err = t.bulk.Transfer(true, wrapperAt, cswLength, t.timeout)
	}
	if errors.Is(err, usb.ErrStall) {
		if err = t.bulk.ClearHalt(true); err == nil {
			n, err = t.bulk.Transfer(true, wrapperAt, cswLength, t.timeout)
		}
	}
	csw := t.bulk.Buffer()[wrapperAt:][:n]
	if err == nil && !t.isStatus(csw) {
		err = fmt.Errorf("invalid command status wrapper % x", csw)
	}
	return csw, err
}

// isStatus reports whether b is the CSW of the current command.
func (t *transport) isStatus(b []byte) bool {
	return len(b) == cswLength && binary.LittleEndian.Uint32(b) == cswSignature && binary.LittleEndian.Uint32(b[4:]) == t.tag
}

// probeCommand is an operation code for a logical unit.
type probeCommand struct{ lun, op uint8 }

var errFatal = errors.New("the device hangs when it is probed")

// probe probes a logical unit, and waits for its medium until a deadline.
//
// fatal lists the commands that have made this device hang, which are not sent again; it may be nil. If another command
// hangs, and the device is usable without it, probe adds it to fatal and returns usb.ErrReset.
func (t *transport) probe(lun uint8, how func(scsi.Executor) (scsi.Unit, error), deadline time.Time, fatal map[probeCommand]bool) (scsi.Unit, error) {
	var broken error
	execute := func(cdb scsi.CDB, data []byte) error {
		command := probeCommand{lun, cdb[0]}
		if broken != nil || fatal[command] {
			return errFatal
		}
		n, err := t.execute(lun, &cdb, true, len(data))
		copy(data, t.data(n))
		if errors.Is(err, errTransport) {
			broken = err
			if fatal != nil && (lun > 0 || cdb.IsOptional()) {
				fatal[command], broken = true, fmt.Errorf("%w; %w", err, usb.ErrReset)
			}
		}
		return err
	}
	for ; ; time.Sleep(mediumPoll) {
		if u, err := how(execute); broken != nil || !errors.Is(err, scsi.ErrNoMedium) || time.Now().After(deadline) {
			return u, cmp.Or(broken, err)
		}
	}
}
