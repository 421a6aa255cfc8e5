package nicio

import (
	"fmt"

	"ringo/devices/dma"
	"ringo/network/ether"
)

// Config describes a NIC and what it is wired to.
type Config struct {
	dma.Host
	Name string
	Link ether.Link // stays the caller's, who closes it after the NIC
	MAC  ether.MAC
}

// Check refuses an address or a link that no NIC can have.
func (c *Config) Check() error {
	if c.MAC.IsGroup() || c.MAC == (ether.MAC{}) {
		return fmt.Errorf("NIC %s: %s is not a unicast address", c.Name, c.MAC)
	}
	if f := c.Link.Features(); !f.Checksum || !f.TCP4 || !f.TCP6 {
		return fmt.Errorf("NIC %s: its link must offer TCP segmentation", c.Name)
	}
	return nil
}

// Complain is called when an access to guest memory has failed, which stops the NIC. It logs the first time.
func (c *Config) Complain(err error, first bool) {
	if !c.Memory.Excuses(err) && first && c.Log != nil {
		c.Log("%s: the guest's driver gave an address that is not RAM, the NIC waits for a reset: %v", c.Name, err)
	}
}
