package nodetest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/tpm"
	"ringo/devices/tpm/tpmtest"
	"ringo/hv"
	"ringo/node"
)

// TPM returns the guest's side of a powered-on VM's TPM, which has tpmtest's engine.
func TPM(t *testing.T, n *node.Node, name string) tpmtest.Driver {
	v, err := n.VMs.Find(name)
	require.NoError(t, err)
	_, _, mmio := v.Machine().(*hv.VM).Buses()
	return tpmtest.Driver{CRB: crb{mmio}}
}

type crb struct{ bus *devices.Bus }

func (c crb) Read(off uint64, p []byte)  { c.bus.Read(tpm.Base+off, p) }
func (c crb) Write(off uint64, p []byte) { c.bus.Write(tpm.Base+off, p) }

// AskTPM runs a command in a VM's TPM, and returns as soon as it is answered.
func AskTPM(t *testing.T, n *node.Node, name string, op byte, data string) string {
	t.Helper()
	d := TPM(t, n, name)
	d.Send(tpmtest.Message(op, data))
	return AwaitTPM(t, d)
}

// AwaitTPM returns the answer to the command under way.
func AwaitTPM(t *testing.T, d tpmtest.Driver) string {
	t.Helper()
	for began := time.Now(); d.Busy(); time.Sleep(time.Millisecond) {
		require.Less(t, time.Since(began), time.Minute, "the TPM does not answer")
	}
	return d.Answer()
}
