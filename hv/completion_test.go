package hv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/machine"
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
