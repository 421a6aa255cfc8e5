package e1000

import (
	"errors"
	"time"

	"ringo/network/ether"
)

// Bits of EERD. The 82540EM has the address of a word and the end of a reading
// elsewhere.
const (
	eerdSTART      = 1 << 0
	eerdDONE       = 1 << 1
	eerdAddress    = 2
	eerdDONE540    = 1 << 4
	eerdAddress540 = 8
	eerdData       = 16
)

// address is the card's own. A reset puts it into the first receive address; some
// older cards leave that to the driver.
func (c *card) address() (m ether.MAC, err error) {
	low, high := c.regs.Load32(regRAL0), c.regs.Load32(regRAH0)
	if c.device.Gone() {
		return m, errors.New("the NIC does not answer")
	}
	if high&rahAV == 0 {
		var words [3]uint32
		for i := range words {
			if words[i], err = c.eeprom(uint32(i)); err != nil {
				return m, err
			}
		}
		low, high = words[0]|words[1]<<16, words[2]
	}
	m = ether.MAC{byte(low), byte(low >> 8), byte(low >> 16), byte(low >> 24), byte(high), byte(high >> 8)}
	if m.IsGroup() || m == (ether.MAC{}) {
		return m, errors.New("the NIC's EEPROM has no address")
	}
	return m, nil
}

// eeprom reads a word.
func (c *card) eeprom(word uint32) (uint32, error) {
	address, done := eerdAddress, uint32(eerdDONE)
	if is8254x(c.device) {
		address, done = eerdAddress540, eerdDONE540
	}
	c.regs.Store32(regEERD, eerdSTART|word<<address)
	for range 100 { // it takes 50 us or so
		if v := c.regs.Load32(regEERD); v&done != 0 {
			return v >> eerdData, nil
		}
		time.Sleep(100 * time.Microsecond)
	}
	return 0, errors.New("the NIC does not read its EEPROM")
}
