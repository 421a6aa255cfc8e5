package nicio

import "ringo/network/ether"

// Send copies frames into the card's buffers, as many as there is room for, and
// none while there is no link.
func (c *Card) Send(batch []ether.Frame) int {
	c.out.Lock()
	defer c.out.Unlock()
	if !c.up.Load() {
		return 0
	}
	taken := 0
	for taken < len(batch) && c.put(&batch[taken]) {
		taken++
	}
	if taken > 0 {
		c.hw.Tell()
	}
	return taken
}

// put gives the card a frame; false if there is no room. One that does not fit the
// link is dropped: it would never go.
func (c *Card) put(f *ether.Frame) bool {
	if f.Len > c.features.MTU+headerSize+tagSize {
		return true
	}
	if !f.Priority && !c.hw.Spare() { // the rest is for the node's own frames
		return false
	}
	b := c.hw.Buffer(f.Offload)
	if b == nil {
		return false
	}
	length := 0
	for _, piece := range f.Pieces {
		length += copy(b[length:], piece)
	}
	if length < minFrame { // with nothing of an older frame
		clear(b[length:minFrame])
		length = minFrame
	}
	c.hw.Put(length)
	return true
}
