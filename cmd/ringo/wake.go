package main

import (
	"time"

	"ringo/drivers/nicio"
)

// armTime bounds armWake, so that a stuck NIC does not keep the machine on.
const armTime = 2 * time.Second

// armWake prepares the NICs for Wake-on-LAN.
func (h *hardware) armWake() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for _, c := range h.nics {
			if w, ok := c.Link.(nicio.Waker); ok && c.Device.Driver() == c.Driver {
				w.ArmWake()
			}
		}
	}()
	select {
	case <-done:
	case <-time.After(armTime):
	}
}
