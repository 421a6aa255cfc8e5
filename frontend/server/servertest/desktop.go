package servertest

import (
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/vga/vgatest"
	"ringo/hv"
	"ringo/node/vm"
)

// Desktop is a VM with a screen, for which the test is the driver of VGA and keyboard.
type Desktop struct {
	*vm.VM
	site *Site
}

// AddDesktop defines and starts one, with a black screen of 320x200.
func (s *Site) AddDesktop(name string) Desktop {
	s.t.Helper()
	require.NoError(s.t, s.Node.Editor.Define(name, []byte("{name: "+name+", machine: ringo-3, memory: 8M, kernel: talk}"), ""))
	d := s.Desktop(name)
	require.NoError(s.t, d.Start())
	d.VGA().SetVBEMode(320, 200, 32)
	const writeConfiguration, translate = 0x60, 0x40
	_, ports, _ := d.Machine().(*hv.VM).Buses()
	ports.Write(0x64, []byte{writeConfiguration})
	ports.Write(0x60, []byte{translate})
	return d
}

// Desktop finds one, also after it has migrated to this node.
func (s *Site) Desktop(name string) Desktop {
	s.t.Helper()
	return Desktop{s.FindVM(name), s}
}

// VGA returns a driver for the running VM's VGA device.
func (d Desktop) VGA() vgatest.Driver {
	d.site.t.Helper()
	screen, err := d.Screen()
	require.NoError(d.site.t, err)
	return vgatest.Driver{VGA: screen.Display}
}

// ScanCodes reads the bytes, of set 1, that the keyboard has sent since the last call.
func (d Desktop) ScanCodes() (codes []byte) {
	const outputFull, fromMouse = 0x01, 0x20
	_, ports, _ := d.Machine().(*hv.VM).Buses()
	for {
		var status, data [1]byte
		time.Sleep(10 * time.Millisecond) // the keyboard sends at the pace of a cable
		ports.Read(0x64, status[:])
		if status[0]&outputFull == 0 {
			return codes
		}
		ports.Read(0x60, data[:])
		if status[0]&fromMouse == 0 {
			codes = append(codes, data[0])
		}
	}
}

// DefineNamesake gives the node a VM although the cluster has one of that name, as a join or a partition can.
func (s *Site) DefineNamesake(name string) {
	require.NoError(s.t, s.Node.Editor.Define(name, []byte("{name: "+name+", memory: 8M, kernel: talk}"), ""))
}

// MoveToTrash deletes a volume although a VM has it, as release 0.4 did.
func (s *Site) MoveToTrash(volume string) {
	p, name, err := s.Node.Pools.Volume(volume)
	require.NoError(s.t, err)
	require.NoError(s.t, p.MoveToTrash(name))
}
