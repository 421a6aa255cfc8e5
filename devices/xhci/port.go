package xhci

// PORTSC.
const (
	portConnected      = 1 << 0
	portEnabled        = 1 << 1
	portReset          = 1 << 4
	portLinkShift      = 5
	portLink           = 0xF << portLinkShift
	portPower          = 1 << 9
	portSpeedShift     = 10
	portLinkStrobe     = 1 << 16
	portConnectChanged = 1 << 17
	portResetChanged   = 1 << 21
	portLinkChanged    = 1 << 22
	portChanges        = 0x7F << 17
	portWake           = 7 << 25
)

// Link states, and the tablet's speed.
const (
	linkU0       = 0
	linkU3       = 3
	linkRxDetect = 5
	linkPolling  = 7
	linkResume   = 15
	fullSpeed    = 1
)

// writePort serves PORTSC. A reset and a change of the link are complete at once.
func (c *Controller) writePort(port int, v uint32) {
	p := &c.ports[port-1]
	*p = *p&^(v&portChanges|portWake) | v&portWake
	before, link := *p, v&portLink>>portLinkShift
	setLink := func(state uint32) { *p = *p&^portLink | state<<portLinkShift }
	switch {
	case *p&portConnected == 0:
	case v&portReset != 0:
		c.tablet = tablet{}
		*p |= portEnabled | portResetChanged
		setLink(linkU0)
	case v&portEnabled != 0:
		*p &^= portEnabled
		setLink(linkPolling)
	case v&portLinkStrobe == 0 || *p&portEnabled == 0:
	case link == linkU3 || link == linkResume:
		setLink(link)
	case link == linkU0 && *p&portLink != linkU0:
		*p |= portLinkChanged
		setLink(linkU0)
	}
	if *p&^before&portChanges != 0 {
		c.portEvent(port)
	}
}

func (c *Controller) portEvent(port int) {
	c.status |= statusPortChanged
	c.post(trb{parameter: uint64(port) << 24, status: codeSuccess << 24, control: typePortEvent << typeShift})
}
