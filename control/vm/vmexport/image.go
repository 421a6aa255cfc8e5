package vmexport

// grainSize is the size of a qcow2 cluster and of a VMDK grain, in bytes.
const grainSize = 64 << 10

// format stores the grains of a disk that have data, in ascending order.
type format interface {
	grain(number uint64, data []byte) error
	finish() error
}

// Image is a disk image that is being written.
type Image struct {
	format format
	buf    [grainSize]byte
	number uint64 // of the grain in buf
	dirty  bool
}

// Write takes zeroes at an offset, and data behind them. Offsets ascend.
func (m *Image) Write(at, zeroes uint64, data []byte) error {
	for at += zeroes; len(data) > 0; {
		if at/grainSize != m.number {
			if err := m.flush(); err != nil {
				return err
			}
		}
		n := copy(m.buf[at%grainSize:], data)
		m.number = at / grainSize
		m.dirty = true
		at = at + uint64(n)
		data = data[n:]
	}
	return nil
}

func (m *Image) flush() error {
	if !m.dirty {
		return nil
	}
	defer clear(m.buf[:])
	m.dirty = false
	return m.format.grain(m.number, m.buf[:])
}

// Finish writes the image's tables.
func (m *Image) Finish() error {
	if err := m.flush(); err != nil {
		return err
	}
	return m.format.finish()
}

// units is how many of a unit hold n.
func units(n, unit uint64) uint64 { return (n + unit - 1) / unit }
