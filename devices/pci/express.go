package pci

import "encoding/binary"

// Registers of the PCI Express capability, from its start.
const (
	expressCapabilities  = 0x02
	expressDevice        = 0x04
	expressDeviceControl = 0x08
	expressSize          = 0x3C
)

const (
	expressVersion    = 2
	expressIntegrated = 9 << 4  // root complex integrated endpoint
	expressRoleBased  = 1 << 15 // device capabilities: role-based error reporting
	expressFLR        = 1 << 28 // device capabilities: function-level reset
	expressControl    = 0x7FFF  // device control: all but Initiate FLR can be kept
	expressInitiate   = 1 << 15 // device control: Initiate Function Level Reset
)

// ExpressCapability says that the function is part of the root complex, so it
// has no link, and that it can be reset alone.
func ExpressCapability() Capability {
	body := make([]byte, expressSize-2)
	binary.LittleEndian.PutUint16(body[expressCapabilities-2:], expressVersion|expressIntegrated)
	binary.LittleEndian.PutUint32(body[expressDevice-2:], expressRoleBased|expressFLR)
	writable := make([]byte, expressDeviceControl)
	binary.LittleEndian.PutUint16(writable[expressDeviceControl-2:], expressControl)
	return Capability{ID: capExpress, Body: body, Writable: writable}
}

// express serves Device Control and Device Status.
type express struct {
	f  *Function
	at int
}

// Read gives what is kept.
func (x express) Read(off uint64, p []byte) {
	x.f.root.mu.Lock()
	defer x.f.root.mu.Unlock()
	copy(p, x.f.config[x.at+int(off):])
}

// Write keeps what can be kept, and resets the function if it is told to.
func (x express) Write(off uint64, p []byte) {
	var word [4]byte
	copy(word[off-expressDeviceControl:], p)
	x.f.root.mu.Lock()
	x.f.writeConfig(x.at+int(off), p)
	x.f.root.mu.Unlock()
	if binary.LittleEndian.Uint32(word[:])&expressInitiate != 0 {
		x.f.root.resetFunction(x.f)
	} else if x.f.Physical != nil {
		x.f.Physical.OnChange()
	}
}
