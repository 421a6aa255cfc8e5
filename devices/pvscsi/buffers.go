package pvscsi

import (
	"ringo/devices/diskio"
	"ringo/devices/scsi"
	"ringo/memory"
)

// An element of a scatter-gather list has an address, a length and flags.
const (
	elementLength = 8
	elementFlags  = 12
	elementSize   = 16

	elementChains = 1 // its address is that of the rest of the list

	// maxElements bounds a command's list. Linux uses up to 128.
	maxElements = 1024
)

// buffer is a piece of guest memory, which may be anywhere.
type buffer struct {
	at   memory.GPA
	size uint64
}

// turn is what the adapter needs to fetch and prepare commands. The queue's turn guards it.
type turn struct {
	recent  *memory.Recent
	task    scsi.Task
	request [requestUsed]byte
	word    [4]byte
	element [elementSize]byte
	room    [maxElements]buffer
	buffers []buffer // of the command that is being prepared
}

func (t *turn) load(at memory.GPA) (uint32, error) {
	err := t.recent.ReadAt(t.word[:], at)
	return le.Uint32(t.word[:]), err
}

func (t *turn) store(at memory.GPA, v uint32) error {
	le.PutUint32(t.word[:], v)
	return t.recent.WriteAt(t.word[:], at)
}

// begin fills in the task for a command's next step. It is false if the command's buffers cannot be found.
func (t *turn) begin(c *diskio.Command) bool {
	flags, whole := le.Uint32(c.Raw[rawFlags:]), buffer{memory.GPA(le.Uint64(c.Raw[rawDataAddress:])), le.Uint64(c.Raw[rawDataLength:])}
	if flags&flagNoData != 0 {
		whole.size = 0
	}
	t.buffers = append(t.room[:0], whole)
	if flags&flagList != 0 && !t.readList(c, whole) {
		return false
	}
	task := &t.task
	task.CDB = [16]byte(c.Raw[rawCDB:])
	task.Buffers, task.Progress = len(t.buffers), c.Cursor
	// Without a direction, as Linux sends some commands, the CDB decides.
	task.ToGuest, task.FromGuest = whole.size, whole.size
	if flags&flagToHost != 0 {
		task.FromGuest = 0
	}
	if flags&flagToDevice != 0 {
		task.ToGuest = 0
	}
	return true
}

// readList replaces the buffers by those of a scatter-gather list, which has an address and describes so many bytes.
func (t *turn) readList(c *diskio.Command, list buffer) bool {
	t.buffers = t.buffers[:0]
	at, left, read := list.at, list.size, 0
	for ; left > 0 && read < maxElements && t.recent.ReadAt(t.element[:], at) == nil; read++ {
		b := buffer{memory.GPA(le.Uint64(t.element[:])), min(uint64(le.Uint32(t.element[elementLength:])), left)}
		if le.Uint32(t.element[elementFlags:])&elementChains != 0 {
			at = b.at
			continue
		}
		t.buffers = append(t.buffers, b)
		at, left = at+elementSize, left-b.size
	}
	c.Work = read / 4
	return left == 0
}

// each calls f for the pieces of n bytes of the buffers, from skip on. The buffers have those bytes.
func (t *turn) each(skip, n uint64, f func(at memory.GPA, size uint64) error) error {
	for _, b := range t.buffers {
		if n == 0 {
			break
		}
		if skip >= b.size {
			skip -= b.size
			continue
		}
		size := min(b.size-skip, n)
		if err := f(b.at+memory.GPA(skip), size); err != nil {
			return err
		}
		skip, n = 0, n-size
	}
	return nil
}

func (t *turn) pin(c *diskio.Command, skip, n uint64) error { return t.each(skip, n, c.Pin) }

// ReadData implements scsi.DataOut.
func (t *turn) ReadData(p []byte) error { return t.copy(p, t.recent.ReadAt) }

func (t *turn) writeData(p []byte) error { return t.copy(p, t.recent.WriteAt) }

func (t *turn) copy(p []byte, access func([]byte, memory.GPA) error) error {
	return t.each(0, uint64(len(p)), func(at memory.GPA, size uint64) error {
		part := p[:size]
		p = p[size:]
		return access(part, at)
	})
}
