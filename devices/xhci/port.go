package xhci

import "ringo/internal/usbdev"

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
	portWarmChanged    = 1 << 19
	portResetChanged   = 1 << 21
	portLinkChanged    = 1 << 22
	portChanges        = 0x7F << 17
	portWake           = 7 << 25
	portWarmReset      = 1 << 31

	portEmpty = portPower | linkRxDetect<<portLinkShift
)

// Link states.
const (
	linkU0       = 0
	linkU3       = 3
	linkRxDetect = 5
	linkPolling  = 7
	linkResume   = 15
)

// portStatus returns PORTSC after a device has connected. Speed 0 means that it has disconnected. Only a USB 3 port
// enables itself.
func portStatus(speed usbdev.Speed) uint32 {
	v := portPower | portConnected | portConnectChanged | uint32(speed)<<portSpeedShift
	switch speed {
	case 0:
		return portEmpty | portConnectChanged
	case usbdev.Super:
		return v | portEnabled
	}
	return v | linkPolling<<portLinkShift
}

func (c *Controller) setConnection(port int, speed usbdev.Speed) {
	before := c.ports[port-1]
	c.ports[port-1] = before&(portChanges|portWake) | portStatus(speed)
	if c.started() && before&portConnectChanged == 0 {
		c.portEvent(port)
	}
}

// writePort serves PORTSC. A reset and a change of the link are complete at once.
func (c *Controller) writePort(port int, v uint32) {
	p := &c.ports[port-1]
	*p = *p&^(v&portChanges|portWake) | v&portWake
	before, link := *p, v&portLink>>portLinkShift
	setLink := func(state uint32) { *p = *p&^portLink | state<<portLinkShift }
	warm := v&portWarmReset != 0 && port > c.sockets
	switch {
	case *p&portConnected == 0:
	case v&portReset != 0 || warm:
		c.tablet = (tablet{})
		if c.host != nil {
			c.host.deviceAt(port).Reset()
		}
		if warm {
			*p |= portWarmChanged
		}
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
