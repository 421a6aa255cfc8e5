package ahci_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/ahci"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio/diskiotest"
)

var flush = command{Opcode: 0xEA}

func TestDiscovery(t *testing.T) {
	r := newRig(t, drive(diskiotest.NewDisk(mib, 512)), cdrom(nil))
	require.EqualValues(t, 0x010601, r.Load(r.Config+8, 4)>>8)
	require.EqualValues(t, 0xC000_1F01, r.HBA(ahcitest.CAP)&0xC000_1F1F, "64 bits, NCQ, 32 slots, 2 ports")
	require.EqualValues(t, 3, r.HBA(ahcitest.PI))
	require.EqualValues(t, 0x103, r.Reg(ahcitest.PxSSTS)&0xF0F)
	require.EqualValues(t, 0xEB14_0101, r.Reg(ahcitest.PxSIG))
	require.Equal(t, []byte{0x01, 0x14, 0xEB}, r.Received(ahcitest.Register)[4:7], "the signature is received")
	require.EqualValues(t, ahcitest.ST|ahcitest.FRE|ahcitest.FR|ahcitest.CR, r.Reg(ahcitest.PxCMD)&(ahcitest.ST|ahcitest.FRE|ahcitest.FR|ahcitest.CR))
	r.Number = 0
	require.EqualValues(t, 0x0101, r.Reg(ahcitest.PxSIG))
	require.Zero(t, r.Reg(ahcitest.PxCMD)&(ahcitest.ST|ahcitest.FRE|ahcitest.FR|ahcitest.CR))
	r.Number = 2
	require.Zero(t, r.Reg(ahcitest.PxSSTS))

	_, err := ahci.New(r.guest.Host, make([]ahci.Drive, ahci.MaxPorts+1))
	require.ErrorContains(t, err, "31 drives")
}

func TestInterrupts(t *testing.T) {
	r, _ := withDisk(t, mib, 512)
	r.Issue(0, flush)
	require.True(t, r.guest.Pin.Level())
	require.EqualValues(t, 1, r.HBA(ahcitest.IS))
	r.SetHBA(ahcitest.GHC, ahcitest.AE)
	require.False(t, r.guest.Pin.Level())
	r.SetHBA(ahcitest.GHC, ahcitest.AE|ahcitest.IE)
	r.SetHBA(ahcitest.IS, 1)
	require.True(t, r.guest.Pin.Level(), "the port still has its cause")
	r.Acknowledge()
	require.False(t, r.guest.Pin.Level())

	r.EnableMessages()
	r.SetReg(ahcitest.PxIE, 0)
	r.Issue(0, flush)
	require.Empty(t, r.guest.Signalled())
	r.SetReg(ahcitest.PxIE, ahcitest.DHRS)
	require.Len(t, r.guest.Signalled(), 1)
	r.SetReg(ahcitest.PxIS, ahcitest.DHRS)
	r.Issue(0, flush) // it ends while the handler runs
	r.guest.Signalled()
	r.SetHBA(ahcitest.IS, 1)
	require.Len(t, r.guest.Signalled(), 1)
	require.False(t, r.guest.Pin.Level())
}

func TestCommandsThatAreNotQueuedRunOneAtATime(t *testing.T) {
	r, d := withDisk(t, mib, 512)
	d.Stall = true
	r.Build(3, command{Opcode: 0x35, Device: 0x40, Count: 1, Regions: buffer(512)})
	r.Build(4, flush)
	r.SetReg(ahcitest.PxCI, 3<<3)
	for _, left := range []uint32{1 << 4, 0} {
		require.NotZero(t, r.Reg(ahcitest.PxTFD)&0x80, "BSY")
		require.Equal(t, 1, d.Release())
		require.Equal(t, left, r.Outstanding())
		r.guest.Settle()
	}
	require.Equal(t, []string{"write 0+512", "flush"}, d.Done())
}

func TestQueuedError(t *testing.T) {
	r, d := withDisk(t, mib, 512)
	d.Stall = true
	r.Issue(2, ahcitest.Queued(false, 2, 0, 1, buffer(512)...))
	r.Issue(9, ahcitest.Queued(false, 9, 0x0605_0403_0201, 1, buffer(512)...))
	r.Issue(31, ahcitest.Queued(false, 31, 1, 1, buffer(512)...))
	require.Zero(t, r.Reg(ahcitest.PxCI))
	d.Release()
	require.EqualValues(t, ahcitest.SDBS|ahcitest.TFES, r.Acknowledge())
	require.EqualValues(t, 1<<2|1<<9, r.Reg(ahcitest.PxSACT), "nothing ends after the error")
	require.Equal(t, []byte{0xA1, 0x40, 0x51, 0x10, 0, 0, 0, 0}, r.Received(ahcitest.DeviceBits)[:8])
	r.Issue(0, flush)
	require.Zero(t, d.Release(), "the port has halted")

	r.Start()
	log := r.page(command{Opcode: 0x2F, LBA: 0x10, Count: 1})
	require.Equal(t, []byte{9, 0, 0x51, 0x10, 1, 2, 3, 0x40, 4, 5, 6}, log[:11])
}

func TestResets(t *testing.T) {
	r, d := withDisk(t, mib, 512)
	write := command{Opcode: 0x35, Device: 0x40, Count: 1, Regions: buffer(512)}
	r.expect(succeeded, command{Opcode: 0xEF, Features: 0x82})

	r.Issue(0, command{Control: new(byte(4))}) // SRST
	require.Zero(t, r.Outstanding())
	require.Zero(t, r.Acknowledge())
	r.expect(0x0150, command{Control: new(byte(0))})
	require.Equal(t, []byte{0x34, 0x40, 0x50, 1, 1, 0, 0, 0, 0, 0, 0, 0, 1}, r.Received(ahcitest.Register)[:13])
	r.expect(succeeded, write)

	r.Stop()
	r.SetReg(ahcitest.PxSCTL, 1) // COMRESET
	require.Zero(t, r.Reg(ahcitest.PxSSTS)&0xF)
	r.SetReg(ahcitest.PxSCTL, 0)
	require.EqualValues(t, 3, r.Reg(ahcitest.PxSSTS)&0xF)
	r.Start()
	r.expect(succeeded, write)
	require.Equal(t, []string{"flush", "write 0+512 FUA", "write 0+512 FUA"}, d.Done())

	r.SetHBA(ahcitest.GHC, ahcitest.HR)
	require.EqualValues(t, ahcitest.AE, r.HBA(ahcitest.GHC))
	require.Zero(t, r.Reg(ahcitest.PxIE)|r.Reg(ahcitest.PxCMD)&(ahcitest.ST|ahcitest.FRE))
	require.EqualValues(t, r.Base, r.Reg(ahcitest.PxCLB))
}

// Software settings preservation: only a reset of the VM brings the defaults back.
func TestSettingsSurviveResetsOfTheLink(t *testing.T) {
	r, _ := withDisk(t, mib, 512)
	settings := func() []int {
		r.Start()
		id := r.page(command{Opcode: 0xEC})
		require.Equal(t, []int{1 << 6, 1 << 6}, []int{word(id, 78), word(id, 79)})
		return []int{word(id, 85) & (1 << 5), word(id, 88) >> 8, word(id, 59) & 0xFF}
	}
	defaults, changed := settings(), []int{0, 1 << 2, 4}
	r.expect(succeeded, command{Opcode: 0xEF, Features: 0x10, Count: 6})
	r.expect(succeeded, command{Opcode: 0xEF, Features: 0x82})
	r.expect(succeeded, command{Opcode: 0xEF, Features: 0x03, Count: 0x42})
	r.expect(succeeded, command{Opcode: 0xC6, Count: 4})
	r.Stop()
	r.SetReg(ahcitest.PxSCTL, 1)
	r.SetReg(ahcitest.PxSCTL, 0)
	require.Equal(t, changed, settings())
	r.SetHBA(ahcitest.GHC, ahcitest.HR)
	require.Equal(t, changed, settings())
	r.controller.Reset()
	require.Equal(t, defaults, settings())

	r = newRig(t, cdrom(nil))
	id := r.page(command{Opcode: 0xA1})
	require.Equal(t, []int{1 << 6, 1 << 6}, []int{word(id, 78), word(id, 79)})
}

// A driver reuses the memory of its commands once HR is clear.
func TestHBAResetLastsWhileTheDiskHasARequest(t *testing.T) {
	r, d := withDisk(t, mib, 512)
	d.Stall, d.Deaf = true, true
	r.Issue(0, ahcitest.Queued(false, 0, 0, 1, buffer(512)...))
	r.SetHBA(ahcitest.GHC, ahcitest.HR)
	require.NotZero(t, r.HBA(ahcitest.GHC)&ahcitest.HR)
	d.Release()
	r.Start()
	r.Issue(0, flush)
	require.Zero(t, r.HBA(ahcitest.GHC)&ahcitest.HR)
}

func TestAddressesThatAreNotRAM(t *testing.T) {
	for name, reg := range map[string]uint64{"command list": ahcitest.PxCLB, "FIS area": ahcitest.PxFB} {
		r, _ := withDisk(t, mib, 512)
		r.SetReg(reg+4, 1)
		r.Issue(0, flush)
		r.guest.Settle()
		require.EqualValues(t, ahcitest.HBFS, r.Acknowledge(), name)
		require.Len(t, r.guest.Logged, 1)
		require.Zero(t, r.guest.Clock.Armed())
		r.Start()
		r.expect(succeeded, flush)
	}
}
