package nvme

import (
	"ringo/devices/diskio"
	"ringo/memory"
)

// Fields of a submission queue entry (section 4.2).
const (
	rawOpcode    = 0
	rawFlags     = 1 // for fused commands and SGLs, which are not supported
	rawID        = 2
	rawNamespace = 4
	rawPRP1      = 24
	rawPRP2      = 32
)

const theNamespace, allNamespaces = 1, 0xFFFF_FFFF

func dword(c *diskio.Command, n int) uint32 { return le.Uint32(c.Raw[4*n:]) }
func namespaceOf(c *diskio.Command) uint32  { return le.Uint32(c.Raw[rawNamespace:]) }

// Status codes with their types (section 4.6.1.2).
const (
	success    = 0
	doNotRetry = 1 << 14

	invalidOpcode     = 0x001 | doNotRetry
	invalidField      = 0x002 | doNotRetry
	transferError     = 0x004 | doNotRetry
	invalidNamespace  = 0x00B | doNotRetry
	invalidPRPOffset  = 0x013 | doNotRetry
	writeProtected    = 0x020 | doNotRetry
	outOfRange        = 0x080 | doNotRetry
	invalidCompletion = 0x100 | doNotRetry
	invalidQueue      = 0x101 | doNotRetry
	invalidQueueSize  = 0x102 | doNotRetry
	tooManyRequests   = 0x105 | doNotRetry
	invalidVector     = 0x108 | doNotRetry
	invalidLogPage    = 0x109 | doNotRetry
	queueInUse        = 0x10C | doNotRetry
	notSaveable       = 0x10D | doNotRetry
	writeFault        = 0x280 | doNotRetry
	readError         = 0x281 | doNotRetry
)

func finish(c *diskio.Command, status uint32) diskio.Outcome {
	c.Status = status
	return diskio.Done
}

// statusOf is the status of a command that is done.
func statusOf(c *diskio.Command) uint32 {
	switch op := c.Raw[rawOpcode]; {
	case c.Failure == diskio.NoFailure:
		return c.Status
	case c.Failure == diskio.OutOfRange:
		return outOfRange
	case c.Failure == diskio.ReadOnly:
		return writeProtected
	case c.Failure == diskio.Unsupported && op == opDatasetManagement: // it is only advice
		return success
	case c.Failure == diskio.Unsupported:
		return invalidOpcode
	case op == opRead:
		return readError
	}
	return writeFault
}

const (
	pageSize = 4096
	// maxTransferShift is MDTS: a command has up to 1 MiB of data.
	maxTransferShift = 8
	maxPages         = 1 << maxTransferShift
)

// pin pins n bytes that the command's PRP entries describe (section 4.3), and gives a status.
func (s *submissionQueue) pin(c *diskio.Command, n uint64) uint32 {
	start := le.Uint64(c.Raw[rawPRP1:])
	if n > maxPages*pageSize {
		return invalidField
	}
	if start%4 != 0 {
		return invalidPRPOffset
	}
	run := min(n, pageSize-start%pageSize) // of adjacent pages, which are pinned together
	entries, status := s.entries(c, (n-run+pageSize-1)/pageSize)
	for left := n - run; len(entries) != 0; entries = entries[8:] {
		page, part := le.Uint64(entries), min(left, pageSize)
		if page%pageSize != 0 {
			return invalidPRPOffset
		}
		if page != start+run {
			if c.Pin(memory.GPA(start), run) != nil {
				return transferError
			}
			start, run = page, 0
		}
		run, left = run+part, left-part
	}
	if status == success && c.Pin(memory.GPA(start), run) != nil {
		return transferError
	}
	return status
}

// entries returns the n PRP entries that follow the first.
func (s *submissionQueue) entries(c *diskio.Command, n uint64) ([]byte, uint32) {
	if n <= 1 {
		return c.Raw[rawPRP2 : rawPRP2+8*n], success
	}
	at, list := le.Uint64(c.Raw[rawPRP2:]), s.list[:8*n]
	if at%8 != 0 {
		return nil, invalidPRPOffset
	}
	first := min(uint64(len(list)), pageSize-at%pageSize)
	if s.recent.ReadAt(list[:first], memory.GPA(at)) != nil {
		return nil, transferError
	}
	if first == uint64(len(list)) {
		return list, success
	}
	// The last entry of the page points to another page, which has room for all the rest.
	rest := list[first-8:]
	if at = le.Uint64(rest); at%pageSize != 0 {
		return nil, invalidPRPOffset
	}
	if s.recent.ReadAt(rest, memory.GPA(at)) != nil {
		return nil, transferError
	}
	return list, success
}

// answer ends a command with data for the guest.
func (s *submissionQueue) answer(c *diskio.Command, data []byte) diskio.Outcome {
	status := s.pin(c, uint64(len(data)))
	for i := 0; status == success && i < len(c.Pieces); i++ {
		data = data[copy(c.Pieces[i], data):]
	}
	return finish(c, status)
}
