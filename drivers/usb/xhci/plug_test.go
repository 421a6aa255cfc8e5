package xhci

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/usb"
)

// TestUnplugged: a keyboard is pulled at each moment of its start, and another comes at once. It
// works, and nothing is left of the first.
func TestUnplugged(t *testing.T) {
	for moment := time.Duration(0); moment < 250*time.Millisecond; moment += time.Millisecond {
		outer := newHub(usb.High, nil)
		on(t, func(m *model) { m.toys[0] = outer }, func(m *model, u *user) {
			m.plug(2, newKeyboard(usb.Low))
			m.plugBehind(outer, 1, newKeyboard(usb.Low))
			time.Sleep(moment)
			root, behind := newKeyboard(usb.Full), newKeyboard(usb.High)
			m.plug(2, root)
			m.plugBehind(outer, 1, behind)
			pass(10 * time.Second)
			m.stir(func() { root.reports, behind.reports = [][]byte{keyA, none}, [][]byte{keyA, none} })
			require.Equal(t, "aa", u.take(), moment)
			require.Empty(t, u.problems)
			slots := 0
			for _, s := range m.slots {
				if s != nil {
					slots++
				}
			}
			require.Equal(t, 3, slots)
			m.plug(1, nil)
			pass(time.Second)
			require.Nil(t, m.slots[1])
		})
	}
}

// TestSlowDevices: some need more time after a reset than the specification has.
func TestSlowDevices(t *testing.T) {
	root, behind := newKeyboard(usb.High), newKeyboard(usb.High)
	root.slow, behind.slow = 40*time.Millisecond, 40*time.Millisecond
	on(t, func(m *model) { m.toys[0], m.toys[1] = newHub(usb.High, behind), root }, func(m *model, u *user) {
		require.ElementsMatch(t, []string{"1.1 Keys", "2 Keys"}, u.found)
	})
}

// TestOddHub: one that has fewer ports than it says is used all the same.
func TestOddHub(t *testing.T) {
	outer := newHub(usb.High, nil, newKeyboard(usb.Low))
	outer.denied = 1
	on(t, func(m *model) { m.toys[0] = outer }, func(m *model, u *user) {
		require.Equal(t, []string{"1.2 Keys"}, u.found)
	})
}

// TestCurrent: a port that was off for too much current has power again afterwards.
func TestCurrent(t *testing.T) {
	outer := newHub(usb.High, nil)
	on(t, func(m *model) { m.toys[0] = outer }, func(m *model, u *user) {
		m.short(2, true)
		pass(time.Minute)
		require.Zero(t, m.regs[m.portsc(1)]&portPP)
		m.short(2, false)
		pass(time.Second)
		m.plug(2, newKeyboard(usb.Low))
		m.stir(func() { outer.status[0] = 1<<19 | 1<<3 })
		pass(time.Second)
		require.EqualValues(t, 1<<3, outer.status[0])
		m.stir(func() { outer.status[0] = 1 << 19 })
		pass(time.Second)
		require.EqualValues(t, 1<<8, outer.status[0])
		require.Equal(t, []string{"2 Keys"}, u.found)
	})
}

// TestNoMemory: VMs may have all memory below 4 GiB when somebody comes with a keyboard.
func TestNoMemory(t *testing.T) {
	on(t, func(*model) {}, func(m *model, u *user) {
		m.machine.Mem.Fail = 1 << 20
		for range 10 {
			k := newKeyboard(usb.Low)
			m.plug(2, newHub(usb.High, k))
			pass(time.Second)
			m.stir(func() { k.reports = [][]byte{keyA, none} })
			require.Equal(t, "a", u.take())
			m.plug(2, nil)
			pass(time.Second)
		}
		require.Len(t, u.c.spare, spares)
	})
}

// TestLateFault: a keyboard that has worked is tried as often as a new one.
func TestLateFault(t *testing.T) {
	k := newKeyboard(usb.Full)
	on(t, func(m *model) { m.toys[0] = k }, func(m *model, u *user) {
		pass(time.Hour)
		m.stir(func() { k.noisy = 1000 })
		pass(time.Minute)
		require.Len(t, u.found, 1+4)
		require.Len(t, u.problems, 1)
	})
}
