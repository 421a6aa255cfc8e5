package servertest

import (
	"bytes"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio/diskiotest"
	"ringo/hv"
	"ringo/storage/block"
)

// AddISO makes a volume of the pool main that begins with a label.
func (s *Site) AddISO(name, label string) {
	s.t.Helper()
	p, name, err := s.Node.Pools.Volume("main/" + name)
	require.NoError(s.t, err)
	require.NoError(s.t, p.Create(name, 1<<20))
	d, err := p.Volume(name)
	require.NoError(s.t, err)
	require.NoError(s.t, block.WriteAt(d, append([]byte(label), make([]byte, 4096-len(label))...), 0))
	require.NoError(s.t, block.WriteAt(d, append([]byte("\x01CD001"), make([]byte, 4090)...), 32<<10))
	require.NoError(s.t, d.Close())
}

// Drive is the guest's driver for a CD drive of a VM that has no SATA disk.
type Drive struct {
	port ahcitest.Port
	t    require.TestingT
}

// Drive returns a CD drive of a running VM.
func (s *Site) Drive(vm string, number int) Drive {
	s.t.Helper()
	space, _, mmio := s.Desktop(vm).Machine().(*hv.VM).Buses()
	f := diskiotest.Function{Memory: space, MMIO: mmio, Config: uint64(layout.Q35ECAMBase) + layout.LPCSlot<<15 + 2<<12}
	return Drive{ahcitest.Port{Function: f, Number: number, Base: 4 << 20}, s.t}
}

const driveBuffer = 5 << 20

// Command sends a packet command, and reports whether it has succeeded.
func (d Drive) Command(cdb ...byte) bool {
	d.begin(cdb...)
	return d.end()
}

func (d Drive) begin(cdb ...byte) {
	d.port.SetMaster(true)
	d.port.Start()
	d.port.Issue(0, ahcitest.Packet(cdb, ahcitest.Region{At: driveBuffer, Size: 2048}))
}

func (d Drive) end() bool {
	require.Eventually(d.t, d.Ended, time.Minute, time.Millisecond)
	return d.port.Outstanding() == 0
}

// Ended reports whether the last command has completed.
func (d Drive) Ended() bool { return d.port.Reg(ahcitest.PxIS) != 0 }

// BeginRead starts to read sector n, and does not wait.
func (d Drive) BeginRead(n byte) {
	d.Command(0x00)
	d.port.Put(driveBuffer, make([]byte, 2048))
	d.begin(0x28, 0, 0, 0, 0, n, 0, 0, 1)
}

// EndRead waits for the read that BeginRead started, and returns the text at
// the start of the sector. It returns "" if the read fails.
func (d Drive) EndRead() string {
	if !d.end() {
		return ""
	}
	text, _, _ := bytes.Cut(d.port.Get(driveBuffer, 2048), []byte{0})
	return string(text)
}

// Label returns the text at the start of the medium, or "" if the drive is
// empty.
func (d Drive) Label() string {
	label, _, _ := bytes.Cut(d.Sector(0), []byte{0})
	return string(label)
}

// Sector reads sector n of the medium. It returns nil if there is no such
// sector.
func (d Drive) Sector(n byte) []byte {
	d.Command(0x00)
	if !d.Command(0x28, 0, 0, 0, 0, n, 0, 0, 1) { // the first takes a unit attention
		return nil
	}
	return d.port.Get(driveBuffer, 2048)
}

// Eject is what an installer does at its end.
func (d Drive) Eject() { require.True(d.t, d.Command(0x1B, 0, 0, 0, 2)) }
