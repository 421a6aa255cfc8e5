package e1000

import (
	"sync"
	"time"
)

const (
	swsmSWESMBI = 1 << 1
	firmware    = 16 // SW_FW_SYNC: the firmware's bits are the drivers' bits shifted by this much
)

// sharing is held while SWSM is, which the ports of a chip have in common.
var sharing sync.Mutex

// ownPHY keeps the firmware from the port's PHY, or lets it have that again. It tells
// whether the firmware agreed within a second.
func (c *card) ownPHY(own bool) bool {
	for range 1000 {
		if c.askForPHY(own) {
			return true
		}
		time.Sleep(time.Millisecond)
	}
	return false
}

func (c *card) askForPHY(own bool) bool {
	r := c.regs
	bit := [...]uint32{1 << 1, 1 << 2, 1 << 5, 1 << 6}[r.Load32(regSTATUS)>>statusLANID&3]
	sharing.Lock()
	defer sharing.Unlock()
	r.Store32(regSWSM, swsmSWESMBI)
	defer r.Store32(regSWSM, 0)
	if r.Load32(regSWSM)&swsmSWESMBI == 0 {
		return false // the firmware changes SW_FW_SYNC itself
	}
	owners := r.Load32(regSWFWSYNC)
	if !own {
		r.Store32(regSWFWSYNC, owners&^bit)
		return true
	}
	if owners&(bit<<firmware) != 0 {
		return false
	}
	r.Store32(regSWFWSYNC, owners|bit)
	return true
}
