package nicio

// Waker is implemented by Hardware that supports Wake-on-LAN.
type Waker interface {
	// ArmWake puts a stopped card into the low-power state in which a magic packet wakes the machine.
	ArmWake()
}

// ArmWake prepares a card for the machine's power-off. If it supports Wake-on-LAN, ArmWake closes the card and enables
// that.
func (c *Card) ArmWake() {
	if w, ok := c.hw.(Waker); ok {
		_ = c.Close() // it cannot fail
		w.ArmWake()
	}
}
