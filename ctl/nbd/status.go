package nbd

import (
	"context"
	"fmt"
)

// maxRuns bounds the work and the size of one context's answer. The client asks again for the rest.
const maxRuns = 4096

// blockStatus answers NBD_CMD_BLOCK_STATUS with a chunk for each selected context.
func (t *transmission) blockStatus(ctx context.Context, r request) {
	for i, c := range t.contexts {
		extents, err := c.extents(ctx, r)
		if err != nil {
			t.fail(ctx, r, err)
			return
		}
		t.out.chunk(r, chunkBlockStatus, i == len(t.contexts)-1, order.AppendUint32(nil, uint32(i+1)), extents)
	}
}

// extents returns the descriptors for the beginning of a request's range: a length and flags, of 4 bytes each. None
// reaches beyond the request, so each length fits.
func (c *MetaContext) extents(ctx context.Context, r request) (descriptors []byte, err error) {
	at, end := r.offset, r.offset+uint64(r.length)
	for n := 0; at < end && n < maxRuns; n++ {
		inside, length, err := c.runs(ctx, at)
		if err != nil {
			return nil, err
		}
		if length == 0 {
			return nil, fmt.Errorf("%s has an empty extent at %d", c.name, at)
		}
		length = min(length, end-at)
		at += length
		flags := c.outside
		if inside {
			flags = c.inside
		}
		previous := descriptors[max(len(descriptors)-8, 0):]
		switch {
		case n > 0 && order.Uint32(previous[4:]) == flags:
			order.PutUint32(previous, order.Uint32(previous)+uint32(length))
		case n > 0 && r.flags&cmdFlagReqOne != 0:
			return descriptors, nil
		default:
			descriptors = order.AppendUint32(order.AppendUint32(descriptors, uint32(length)), flags)
		}
	}
	return descriptors, nil
}
