package nicio

// Waker is Hardware with Wake-on-LAN.
type Waker interface {
	// ArmWake puts a silenced card into the low-power state in which it signals a magic packet.
	ArmWake()
}

// ArmWake closes a card that has Wake-on-LAN, and arms that for the machine's power-off.
func (c *Card) ArmWake() {
	if w, ok := c.hw.(Waker); ok {
		_ = c.Close() // it cannot fail
		w.ArmWake()
	}
}
