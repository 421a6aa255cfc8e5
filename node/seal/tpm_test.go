package seal_test

import (
	"encoding/binary"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock"
	guest "ringo/devices/tpm"
	"ringo/devices/tpm/reference"
	"ringo/drivers/tpm"
	"ringo/node/seal"
	"ringo/testkit/tier"
)

// chip is the reference implementation of TPM 2.0. No firmware has started it.
type chip struct {
	t     *testing.T
	state guest.State
}

func (c *chip) execute(command []byte) (response []byte) {
	var err error
	c.state, response, err = reference.Factory()().Execute(c.state, guest.Command{Data: command, Yield: func() {}, Canceled: func() bool { return false }})
	require.NoError(c.t, err)
	return response
}

// fifoPort is the FIFO interface as the PTP specification describes it, with a small burst count. It fails the test at
// each access that a real TPM would ignore.
type fifoPort struct {
	*chip
	active, ready     bool
	command, response []byte
	burst             int
	hangs             bool
}

func (f *fifoPort) Load8(off uint32) uint8 {
	if off != 0x24 {
		return uint8(f.Load32(off))
	}
	f.spend()
	b := f.response[0]
	f.response = f.response[1:]
	return b
}

func (f *fifoPort) spend() {
	require.True(f.t, f.active, "the locality was not requested")
	require.Positive(f.t, f.burst, "the burst count is exceeded")
	f.burst--
}

func (f *fifoPort) Load32(off uint32) uint32 {
	if off == 0 {
		return 0x80 | bit(f.active, 0x20)
	}
	if !f.active {
		return 0xFFFF_FFFF
	}
	if f.burst == 0 {
		f.burst = 7
		return 0 // neither valid nor with room, for one poll
	}
	expects := len(f.command) > 0 && (len(f.command) < 6 || len(f.command) < int(binary.BigEndian.Uint32(f.command[2:])))
	return uint32(f.burst)<<8 | 0x80 | bit(f.ready, 0x40) | bit(len(f.response) > 0, 0x10) | bit(expects, 0x08)
}

func (f *fifoPort) Store8(off uint32, v uint8) {
	switch {
	case off == 0:
		f.active = v == 0x02
	case off == 0x24:
		f.spend()
		require.True(f.t, f.ready || len(f.command) > 0, "the TPM is not ready")
		f.ready, f.command = false, append(f.command, v)
	case v == 0x40:
		f.ready, f.command, f.response = true, nil, nil
	case v == 0x20 && !f.hangs:
		f.response, f.command = f.execute(f.command), nil
	}
}

func (f *fifoPort) Store32(uint32, uint32) { f.t.Error("a wide write") }

func bit(set bool, value uint32) uint32 {
	if set {
		return value
	}
	return 0
}

// crbWindow is a part of the CRB that Ringo gives its guests.
type crbWindow struct {
	device *guest.Device
	base   uint64
}

func (w crbWindow) Load8(uint32) uint8   { panic("a narrow read") }
func (w crbWindow) Store8(uint32, uint8) { panic("a narrow write") }

func (w crbWindow) Load32(off uint32) uint32 {
	var b [4]byte
	w.device.Read(w.base+uint64(off), b[:])
	return binary.LittleEndian.Uint32(b[:])
}

func (w crbWindow) Store32(off uint32, v uint32) {
	w.device.Write(w.base+uint64(off), binary.LittleEndian.AppendUint32(nil, v))
	synctest.Wait()
}

func needReference(t *testing.T) {
	if reference.Factory() == nil {
		tier.Missing(t, "the TPM is not translated; scripts/install.sh tpm does that")
	}
}

func openTPM(t *testing.T, method uint32, address uint64, memory tpm.Memory) seal.TPM {
	needReference(t)
	table := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(make([]byte, 0x28), address), method)
	driver, err := tpm.Open(table, memory)
	require.NoError(t, err)
	return driver
}

func openFIFO(t *testing.T, port *fifoPort) seal.TPM {
	return openTPM(t, 6, 0, func(addr uint64, _ uint32) (tpm.Registers, error) {
		require.EqualValues(t, 0xFED4_0000, addr)
		return port, nil
	})
}

func TestKeyIsSealedToOneTPM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, key := &chip{t: t}, seal.NewKey()
		slot, err := key.SealTo(openFIFO(t, &fifoPort{chip: first}))
		require.NoError(t, err)
		require.NotContains(t, string(slot), string(key[:]))

		for range 40 { // more than a TPM allows wrong passwords, or loaded objects
			first.state.RAM = nil // a power cut
			got, err := slot.Open(openFIFO(t, &fifoPort{chip: first}))
			require.NoError(t, err)
			require.Equal(t, key, got)
		}
		_, err = slot.Open(openFIFO(t, &fifoPort{chip: &chip{t: t}}))
		require.ErrorContains(t, err, "another TPM has sealed the key")
		for n := range len(slot) {
			_, err := slot[:n].Open(openFIFO(t, &fifoPort{chip: first}))
			require.Error(t, err, "%d bytes", n)
		}
		_, err = slot.Open(openFIFO(t, &fifoPort{chip: first, hangs: true}))
		require.ErrorContains(t, err, "has not answered")
	})
}

func TestKeyIsSealedThroughACRB(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		needReference(t)
		device, err := guest.New(guest.Config{
			Engine: reference.Factory()(), Store: func(done func(error)) { go done(nil) },
			Clock: clock.NewReal(func(p any) { panic(p) }), Log: t.Errorf,
		})
		require.NoError(t, err)
		defer device.Close()
		driver := openTPM(t, 7, guest.Base+0x40, func(addr uint64, _ uint32) (tpm.Registers, error) {
			return crbWindow{device, addr - guest.Base}, nil
		})
		_, err = seal.NewKey().SealTo(driver) // it unseals the key too
		require.NoError(t, err)
	})
}

func TestTPMThatNeedsBytecodeIsRefusedByName(t *testing.T) {
	_, err := tpm.Open(binary.LittleEndian.AppendUint32(make([]byte, 0x30), 8), nil)
	require.ErrorContains(t, err, "start method 8")
}
