package scsi

import (
	"encoding/binary"
	"fmt"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/scsi"
	"ringo/drivers/virtio"
	"ringo/storage/block"
)

// ring is a request queue, with a head for each slot: what the adapter reads, and what it
// writes.
type ring struct {
	*virtio.Queue
	heads dma.Block
}

const (
	headBytes  = 256
	headCDB    = 19 // in the request
	reqBytes   = 51
	respAt     = 64
	respBytes  = 12 + 96 // with the sense data
	residualAt = respAt + 4
	statusAt   = respAt + 10
	responseAt = respAt + 11
	senseAt    = respAt + 12
)

// Responses of the adapter.
const (
	responseOK        = 0    // Linux: VIRTIO_SCSI_S_OK
	responseBadTarget = 3    // Linux: VIRTIO_SCSI_S_BAD_TARGET
	responseBusy      = 5    // Linux: VIRTIO_SCSI_S_BUSY
	responseNone      = 0xff // the adapter has not written one
)

func (a *adapter) newRing(index, segments int) (*ring, error) {
	q, err := a.v.NewQueue(index, slots, segments+2)
	if err != nil {
		return nil, err
	}
	heads, err := a.v.PCI.DMA().Alloc(q.Slots()*headBytes, 0)
	if err != nil {
		return nil, err
	}
	a.heads = append(a.heads, heads)
	return &ring{q, heads}, nil
}

func (r *ring) head(slot int) (b []byte, addr uint64) {
	return r.heads.Bytes[slot*headBytes : (slot+1)*headBytes], r.heads.Addr + uint64(slot)*headBytes
}

// Prepare implements scsi.Queue. Data that the adapter reads lies before its response, data
// that it writes behind.
func (r *ring) Prepare(slot int, c *scsi.Request) {
	b, addr := r.head(slot)
	clear(b[:respAt+respBytes])
	b[0] = 1
	b[1] = c.Target
	b[2] = 0x40 | byte(c.LUN>>8)
	b[3] = byte(c.LUN)
	binary.LittleEndian.PutUint64(b[8:], uint64(slot))
	copy(b[headCDB:], c.CDB[:])
	b[responseAt] = responseNone
	r.Set(slot, 0, addr, reqBytes, false)
	n := 1
	if c.In {
		r.Set(slot, n, addr+respAt, respBytes, true)
		n++
	}
	for _, s := range c.Data {
		r.Set(slot, n, s.Addr, uint32(s.Bytes), c.In)
		n++
	}
	if !c.In {
		r.Set(slot, n, addr+respAt, respBytes, true)
		n++
	}
	r.End(slot, n)
}

// Next implements scsi.Queue.
func (r *ring) Next() (int, error, bool) {
	slot, _, ok := r.Queue.Next()
	if !ok || slot >= r.Slots() {
		return slot, nil, ok
	}
	b, _ := r.head(slot)
	return slot, result(b), true
}

// result returns the error of a completed command.
func result(head []byte) error {
	switch response := head[responseAt]; response {
	case responseOK:
	case responseBadTarget:
		return scsi.ErrNoTarget
	case responseBusy:
		return fmt.Errorf("%w: virtio SCSI response %d; %w", block.ErrMedium, response, diskio.ErrBusy)
	default:
		return fmt.Errorf("%w: virtio SCSI response %d; %w", block.ErrMedium, response, diskio.ErrAgain)
	}
	cdb := (*scsi.CDB)(head[headCDB:])
	err := scsi.Result(cdb, head[statusAt], head[senseAt:respAt+respBytes])
	if residual := binary.LittleEndian.Uint32(head[residualAt:]); err == nil && residual != 0 && cdb.ReadsOrWrites() {
		return fmt.Errorf("%w: virtio SCSI left %d bytes untransferred; %w", block.ErrMedium, residual, diskio.ErrAgain)
	}
	return err
}
