package xhci

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/drivers/usb"
	"ringo/drivers/usb/hid"
)

// user is who uses the devices, and what was heard from them.
type user struct {
	mu       sync.Mutex
	typed    strings.Builder
	found    []string
	problems []string
	c        *Controller
	end      chan error
}

// serve uses the devices of a controller until it fails.
func (u *user) serve(c *Controller) {
	u.c = c
	go func() { u.end <- usb.Serve(c, usb.Host{Drive: u.drive, Problem: u.problem}) }()
}

func (u *user) press(s string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.typed.WriteString(s)
}

func (u *user) drive(d *usb.Device) error {
	k, err := hid.Open(d)
	if errors.Is(err, hid.ErrNone) {
		return nil
	}
	if err != nil {
		return err
	}
	u.mu.Lock()
	u.found = append(u.found, d.Where+" "+d.Name())
	u.mu.Unlock()
	return k.Serve(u.press)
}

func (u *user) problem(where string, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.problems = append(u.problems, where+": "+err.Error())
}

// take returns what was typed since it was called last, after all have come to rest.
func (u *user) take() string {
	synctest.Wait()
	u.mu.Lock()
	defer u.mu.Unlock()
	defer u.typed.Reset()
	return u.typed.String()
}

// pass lets time go by, and whatever happens then.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// on runs a test with a controller, in a time of its own. At the end nothing is left.
func on(t *testing.T, change func(*model), test func(m *model, u *user)) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(change)
		c, err := Open(m.device)
		require.NoError(t, err)
		u := &user{end: make(chan error, 1)}
		u.serve(c)
		pass(10 * time.Second)
		test(m, u)
		u.c.fail(usb.ErrGone)
		<-u.end
		u.c.Close()
		require.Zero(t, m.machine.Mem.Blocks())
		m.machine.Close()
	})
}

// Reports of a keyboard.
var (
	keyA = []byte{0, 0, 4, 0, 0, 0, 0, 0}
	keyB = []byte{2, 0, 5, 0, 0, 0, 0, 0} // with Shift
	caps = []byte{0, 0, 0x39, 0, 0, 0, 0, 0}
	none = make([]byte, 8)
)

func TestKeyboard(t *testing.T) {
	for _, context := range []int{32, 64} {
		t.Run(fmt.Sprint(context), func(t *testing.T) {
			k := newKeyboard(usb.Full)
			on(t, func(m *model) { m.context, m.toys[1] = context, k }, func(m *model, u *user) {
				require.Equal(t, []string{"2 Keys"}, u.found)
				for range 200 { // all rings come around
					m.stir(func() { k.reports = [][]byte{keyA, none, keyB, none} })
					require.Equal(t, "aB", u.take())
				}
				m.stir(func() { k.reports = [][]byte{caps, none, keyA, none} })
				require.Equal(t, "A", u.take())
				require.Equal(t, []byte{1, 3}, k.lamps)

				m.stir(func() { k.noisy, k.reports = 2, [][]byte{keyB} })
				m.stir(func() { k.reports = append(k.reports, none) })
				pass(time.Second)
				require.Equal(t, "b", u.take(), "transfers that fail are repeated")

				m.plug(2, nil)
				pass(0)
				m.plug(4, newKeyboard(usb.Low))
				pass(time.Second)
				require.Equal(t, []string{"2 Keys", "4 Keys"}, u.found)
				require.Empty(t, u.problems)
			})
		})
	}
}

// TestInterval: what a device asks for becomes a power of two that all controllers serve.
func TestInterval(t *testing.T) {
	for _, c := range []struct {
		speed usb.Speed
		of    uint8
		want  int
	}{
		{usb.Low, 0, 3}, {usb.Low, 1, 3}, {usb.Full, 3, 4}, {usb.Low, 10, 6}, {usb.Full, 255, 6},
		{usb.High, 0, 3}, {usb.High, 4, 3}, {usb.High, 6, 5}, {usb.High, 12, 6}, {usb.Super, 255, 6},
	} {
		require.Equal(t, c.want, interval(c.speed, c.of), "%+v", c)
	}
}

// TestHubs: a keyboard at the end of two hubs, the first of which translates for it.
func TestHubs(t *testing.T) {
	k, other := newKeyboard(usb.Low), newKeyboard(usb.High)
	inner := newHub(usb.Full, nil, k)
	outer := newHub(usb.High, nil, nil, inner, other)
	on(t, func(m *model) { m.toys[0] = outer }, func(m *model, u *user) {
		require.ElementsMatch(t, []string{"1.3.2 Keys", "1.4 Keys"}, u.found)
		m.stir(func() { k.reports = [][]byte{keyA, none} })
		require.Equal(t, "a", u.take())
		m.plugBehind(inner, 2, nil)
		pass(time.Second)
		late := newKeyboard(usb.Full)
		m.plugBehind(inner, 1, late)
		pass(time.Second)
		m.stir(func() { late.reports, other.reports = [][]byte{keyA, none}, [][]byte{keyA, none} })
		require.Equal(t, "aa", u.take())
		m.plugBehind(outer, 3, nil)
		pass(time.Second)
		m.stir(func() { other.reports = [][]byte{keyB, none} })
		require.Equal(t, "B", u.take())
		require.Len(t, u.found, 3)
		require.Empty(t, u.problems)
	})
}

// TestLostRequest: the hub that translates for a device forgets what that has not answered.
func TestLostRequest(t *testing.T) {
	silent := newKeyboard(usb.Full)
	silent.silent = true
	outer := newHub(usb.High, newHub(usb.Full, nil, silent))
	on(t, func(m *model) { m.toys[0] = outer }, func(m *model, u *user) {
		pass(time.Minute)
		require.Equal(t, []uint16{43 << 4, 1, 43<<4 | 1<<15, 1}, outer.cleared[:4])
		require.Len(t, u.problems, 1)
	})
}

// TestHostileDevices: each is one line, and the keyboard beside it works.
func TestHostileDevices(t *testing.T) {
	cut := func(at int, b byte) func(*toy) { return func(t *toy) { t.configuration[at] = b } }
	for _, c := range []struct {
		name   string
		change func(*toy)
		line   string
	}{
		{"silent", func(t *toy) { t.silent = true }, "does not answer in time"},
		{"silent from the start", func(t *toy) { t.lazy = true }, "does not answer in time"},
		{"refuses", func(t *toy) { t.refuses = true }, "refuses"},
		{"no descriptor", func(t *toy) { t.about = nil }, "its device descriptor is not one"},
		{"short descriptor", func(t *toy) { t.about = t.about[:12] }, "its device descriptor is not one"},
		{"packets", func(t *toy) { t.about[7] = 77 }, "packets of 77 bytes"},
		{"no configuration", func(t *toy) { t.configuration = nil }, "its configuration descriptor is not one"},
		{"endless descriptor", cut(9, 0), "byte 9 of its configuration has a wrong length"},
		{"long descriptor", cut(27, 200), "byte 27 of its configuration has a wrong length"},
		{"interrupts fail", func(t *toy) { t.noisy = 1000 }, "does not answer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			bad, good := newKeyboard(usb.Full), newKeyboard(usb.Full)
			c.change(bad)
			on(t, func(m *model) { m.toys[0], m.toys[3] = bad, good }, func(m *model, u *user) {
				pass(time.Minute)
				require.Len(t, u.problems, 1)
				require.Regexp(t, "^1: .*"+c.line, u.problems[0])
				m.stir(func() { good.reports = [][]byte{keyA, none} })
				require.Equal(t, "a", u.take())
			})
		})
	}
}

// TestEndlessHubs: no more than USB allows are used.
func TestEndlessHubs(t *testing.T) {
	chain := newKeyboard(usb.High)
	for range 7 {
		chain = newHub(usb.High, chain)
	}
	on(t, func(m *model) { m.toys[0] = chain }, func(m *model, u *user) {
		require.Len(t, u.problems, 1)
		require.Contains(t, u.problems[0], "1.1.1.1.1.1: it is a hub behind 5 others")
	})
	wide := newHub(usb.High, make([]*toy, 15)...)
	for i := range wide.children {
		wide.children[i], wide.status[i] = newKeyboard(usb.High), 1
	}
	on(t, func(m *model) { m.toys[0], m.toys[1] = wide, newKeyboard(usb.Low) }, func(m *model, u *user) {
		pass(time.Minute)
		require.Len(t, u.found, modelSlots-1)
		require.Len(t, u.problems, 1)
		require.Contains(t, u.problems[0], "the controller has as many devices as it can")
	})
}

// TestUSB3: a port whose link did not come up gets the warm reset.
func TestUSB3(t *testing.T) {
	on(t, func(m *model) { m.toys[2] = newKeyboard(usb.Super) }, func(m *model, u *user) {
		require.Equal(t, []string{"3 Keys"}, u.found)
	})
}

// TestOthers: what is no keyboard gets an address, and is left alone.
func TestOthers(t *testing.T) {
	on(t, func(m *model) { m.toys[0], m.toys[1] = newToy(usb.High, 8, 6, 0x50), newToy(usb.Low, 3, 1, 2) }, func(m *model, u *user) {
		require.Empty(t, u.found)
		require.Empty(t, u.problems)
	})
}

func TestControllersThatFail(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*model)
		line   string
	}{
		{"does not stop", func(m *model) { m.running = true }, "does not stop"},
		{"lost", func(m *model) { m.lost = true }, "does not come back from a reset"},
		{"no registers", func(m *model) { m.far = true }, "16 slots, 4 ports, registers at 0xff, 0x1000 and 0x3ff0 of 0x4000"},
		{"no memory", func(m *model) { m.machine.Mem.Fail = 1 }, "no memory"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(c.change)
				_, err := Open(m.device)
				require.ErrorContains(t, err, c.line)
				require.Zero(t, m.machine.Mem.Blocks())
			})
		})
	}
	broken := func(m *model) { m.toys[0] = newKeyboard(usb.Full) }
	on(t, broken, func(m *model, u *user) {
		m.mu.Lock()
		m.regs[atOperational+regUSBSTS] |= stsHSE
		m.mu.Unlock()
		require.ErrorContains(t, <-u.end, "the controller has stopped with status 0x4")
		u.end <- nil
	})
	on(t, broken, func(m *model, u *user) { // a keyboard after a failure of the controller
		m.mu.Lock()
		m.regs[atOperational+regUSBSTS] |= stsHCE
		m.mu.Unlock()
		require.ErrorContains(t, <-u.end, "the controller has stopped with status 0x1000")
		u.c.Close()
		c, err := Open(m.device)
		require.NoError(t, err)
		u.serve(c)
		pass(time.Second)
		require.Equal(t, []string{"1 Keys", "1 Keys"}, u.found)
	})
	on(t, broken, func(m *model, u *user) {
		m.machine.Unplug(pci.Address{Device: 3})
		require.ErrorContains(t, <-u.end, "the controller was unplugged")
		u.end <- nil
	})
	on(t, func(m *model) {
		m.endless = true
		m.toys[0] = newKeyboard(usb.Full)
		m.toys[0].lazy = true
	}, func(m *model, u *user) {
		require.ErrorContains(t, <-u.end, "does not end a command")
		u.end <- nil
	})
}

// TestSharedPorts: those that the firmware leaves to others are taken from the EHCI controller
// where there may be one.
func TestSharedPorts(t *testing.T) {
	for product, want := range map[uint16]uint32{0x8d31: 0x3ffe, 0x8cb1: 0x3ffe, 0xa12f: 0} {
		on(t, func(m *model) {
			m.function = pcitest.NewFunction(vendorIntel, product, Class)
			m.function.SetWritable(regXUSB2PR, 0xff, 0x3f)
			copy(m.function.Config[regXUSB2PR+toMask:], []byte{0xfe, 0x3f})
		}, func(m *model, u *user) {
			require.Equal(t, want, m.device.Config.Load32(regXUSB2PR))
		})
	}
}

// TestFirmware: it lets go of the controller, or is made to, and gets no SMIs any more. What
// it has done to memory that it was not given is no fault of the controller.
func TestFirmware(t *testing.T) {
	for _, stubborn := range []bool{false, true} {
		on(t, func(m *model) {
			m.stubborn = stubborn
			m.machine.Mem.Stray()
		}, func(m *model, u *user) {
			require.Empty(t, u.end)
			require.Equal(t, uint32(capLegacy|legacyOS), m.regs[atLegacy])
			require.Zero(t, m.regs[atLegacy+4])
		})
	}
}
