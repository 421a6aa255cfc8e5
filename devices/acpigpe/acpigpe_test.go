package acpigpe_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/acpigpe"
	"ringo/devices/devtest"
)

func TestEventsShareSCI(t *testing.T) {
	var sci, restored devtest.Line
	inputs := devices.Share(&sci, 2)
	b := acpigpe.New(inputs[0])
	b.Raise(13)
	require.False(t, sci.Level())
	b.WriteReg(9, 1<<5)
	require.True(t, sci.Level())
	require.Equal(t, []uint8{0, 1 << 5, 1 << 5}, []uint8{b.ReadReg(0), b.ReadReg(1), b.ReadReg(9)})
	devtest.Golden(t, "testdata/acpigpe.state", b, acpigpe.New(&restored))
	devtest.RoundTrip(t, b, acpigpe.New(devices.NoLine))
	require.True(t, restored.Level())

	inputs[1].Set(true)
	b.WriteReg(1, 1<<5)
	require.Zero(t, b.ReadReg(1))
	require.True(t, sci.Level(), "the other device still asserts it")
	inputs[1].Set(false)
	require.False(t, sci.Level())
}
