package nucleus

// Which serial port is the console: the one that the option console= names, else the
// one that the firmware uses itself, which ACPI's SPCR tells (Microsoft's "Serial Port
// Console Redirection Table"), else the first.

// ConsolePort is a serial port of a PC.
type ConsolePort struct {
	Base uint16 // I/O address; 0: there is no serial console
	IRQ  uint8  // ISA interrupt

	divisor uint8 // of 115200 bits a second; 0: as the firmware has set it
}

var (
	comPorts = [4]ConsolePort{{com1, 4, 1}, {0x2f8, 3, 1}, {0x3e8, 4, 1}, {0x2e8, 3, 1}}

	// A constant: the nucleus runs before Go initialises variables.
	consolePort = ConsolePort{com1, 4, 1}
	// consoleFixed says that the command line has chosen the port.
	consoleFixed bool
)

// Console returns the port that is the console.
func Console() ConsolePort { return consolePort }

// portNamed translates the value of console=. The names are com1 to com4 and, for none,
// screen; spcr and what is unknown change nothing.
func portNamed(name string) (p ConsolePort, ok bool) {
	if equalFold(name, "screen") {
		return ConsolePort{}, true
	}
	if len(name) == 4 && equalFold(name[:3], "com") && name[3] >= '1' && name[3] <= '4' {
		return comPorts[name[3]-'1'], true
	}
	return p, false
}

// chooseConsole takes the value of console=.
func chooseConsole(name string) {
	if p, ok := portNamed(name); ok {
		consolePort, consoleFixed = p, true
		earlySerial()
	}
}

// followSPCR goes over to the port that the table at t names, if it answers.
func followSPCR(t, n uintptr) {
	p, ok := portOfSPCR(t, n)
	if consoleFixed || !ok {
		return
	}
	old := consolePort
	consolePort = p
	earlySerial()
	if noSerial {
		consolePort = old
		earlySerial()
	}
}

// portOfSPCR reads the table. Ports that are no 16550 in I/O space are not for Ringo.
func portOfSPCR(t, n uintptr) (p ConsolePort, ok bool) {
	const ioSpace, byISA, byGSI = 1, 1, 2
	if n < 59 || load8(t+36) > 1 || load8(t+40) != ioSpace {
		return p, false
	}
	base, how, gsi := load64(t+44), load8(t+52), load32(t+54)
	if base == 0 || base > 0xfff8 {
		return p, false
	}
	p = ConsolePort{Base: uint16(base), IRQ: 4}
	for i := range comPorts {
		if comPorts[i].Base == p.Base {
			p.IRQ = comPorts[i].IRQ
		}
	}
	switch {
	case how&byISA != 0:
		p.IRQ = load8(t + 53)
	case how&byGSI != 0 && gsi < 16:
		p.IRQ = uint8(gsi)
	}
	switch load8(t + 58) {
	case 3:
		p.divisor = 12 // 9600
	case 4:
		p.divisor = 6
	case 6:
		p.divisor = 2
	case 7:
		p.divisor = 1
	}
	return p, p.IRQ < 16
}

// equalFold compares a string with one of small letters.
func equalFold(s, small string) bool {
	if len(s) != len(small) {
		return false
	}
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != small[i] {
			return false
		}
	}
	return true
}
