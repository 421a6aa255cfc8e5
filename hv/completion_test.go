package hv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/machine"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// wrongDisk ends requests on a goroutine of its own, as a driver does, with an error
// that cannot be looked at.
type wrongDisk struct{ block.Disk }

func (wrongDisk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		go r.Finish(wrongError{}, false)
	}
}

type wrongError struct{}

func (wrongError) Error() string { return "wrong" }
func (wrongError) Is(error) bool { panic("the error broke") }

// TestPanicAtTheEndOfARequest: it ends the VM, and not the driver that has served it.
func TestPanicAtTheEndOfARequest(t *testing.T) {
	v := &stuckVM{}
	v.testVM = newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) {
			return &machine.Backends{Disks: []machine.Disk{{Disk: &wrongDisk{ram.NewBytes(make([]byte, 1<<20), false)}}}}, nil
		}
	}, forever)
	require.NoError(t, v.Start())
	v.read(t)
	r := <-v.stopped
	require.Equal(t, CauseHost, r.Cause)
	require.Contains(t, r.Detail, "disk0 failed: the error broke")
	require.Equal(t, StateCrashed, v.State())
	require.NoError(t, v.Close())
}

// directLink passes frames to its NIC as the link of a driver VM does, without a switch that would recover a panic.
type directLink struct {
	ether.Link
	nic chan ether.Port
}

func (l *directLink) Connect(to ether.Port) {
	if to != nil {
		l.nic <- to
	}
}

// TestPanicUnderAFrame: it ends the VM that receives, and not the sender.
func TestPanicUnderAFrame(t *testing.T) {
	network, err := vswitch.New(vswitch.Config{})
	require.NoError(t, err)
	port, err := network.Add(vswitch.PortConfig{})
	require.NoError(t, err)
	link := &directLink{port, make(chan ether.Port, 1)}
	v := newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) {
			return &machine.Backends{NICs: []machine.NIC{{Link: link, MAC: ether.MAC{2, 1}}}}, nil
		}
	}, forever)
	require.NoError(t, v.Start())
	withoutHeader := ether.Frame{}
	(<-link.nic).Send([]ether.Frame{withoutHeader})
	r := <-v.stopped
	require.Equal(t, CauseHost, r.Cause)
	require.Contains(t, r.Detail, "nic0 failed")
	require.Equal(t, StateCrashed, v.State())
	require.NoError(t, v.Close())
}
