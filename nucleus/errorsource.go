package nucleus

import (
	"sync/atomic"
	"unsafe"

	"ringo/x86/cper"
)

// Firmware that looks after errors of the hardware first tells of them in memory, a block
// for each source (ACPI 6.5, section 18.3.2.7 "Generic Hardware Error Source"). Those that
// announce themselves by an NMI are read then and by nobody else, all others by polling.

type errorSource struct {
	block       []byte
	nmi         bool
	ack         *uint64 // tells the firmware that the block was read, if it wants to know
	keep, write uint64  // bits of *ack that stay, and bits that it gets
}

const maxSources = 64

var (
	errorSources [maxSources]errorSource
	nSources     atomic.Uint32
	readingNMI   atomic.Uint32 // a CPU reads the sources with NMIs, which may come to all
)

// readSources reads the sources of one kind, and reports whether they had any error.
func readSources(nmi bool) (found bool) {
	for i := uint32(0); i < nSources.Load(); i++ {
		if s := &errorSources[i&(maxSources-1)]; s.nmi == nmi {
			found = s.read() || found
		}
	}
	return found
}

// PollSources reads the sources that send no NMI. Nucleus code, on the first CPU only.
func PollSources() { readSources(false) }

// readNMISources reads the firmware's error sources that notify by NMI.
func readNMISources() bool {
	if !readingNMI.CompareAndSwap(0, 1) {
		return true
	}
	found := readSources(true)
	readingNMI.Store(0)
	return found
}

// read reads the source's status block. Memory that has failed is not used again, as after a machine
// check; who has used it before that gets one. A fatal error stops the machine.
func (s *errorSource) read() bool {
	b, size := cper.Open(s.block)
	if size == 0 {
		return false
	}
	e := HardwareError{CPU: thisCPU().number, Platform: errorFirmware}
	worst := e.Firmware
	for b.Next(&e.Firmware) {
		e.Frame = 0
		if !e.Corrected() {
			if e.Frame = phys(e.Firmware.Page()); e.Frame != 0 {
				retire(e.Frame)
			}
			e.print()
		}
		noteError(&e)
		if worst.Severity != cper.Fatal {
			worst = e.Firmware
		}
	}
	s.done()
	if b.Severity == cper.Fatal {
		var l cper.Line
		worst.Describe(&l)
		fatal(lineText(&l))
	}
	return true
}

// done returns the block to the firmware.
func (s *errorSource) done() {
	cper.Done(s.block)
	if s.ack != nil {
		*s.ack = *s.ack&s.keep | s.write
	}
}

func lineText(l *cper.Line) string {
	b := l.Text()
	return unsafe.String(unsafe.SliceData(b), len(b))
}
