package usb

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strconv"
	"sync"
	"time"
)

// Host says what becomes of devices. Its functions are called by many goroutines.
type Host struct {
	// Drive takes a device that is no hub. It returns nil if nobody wants the device, else
	// what has ended its work.
	Drive func(*Device) error
	// Problem is told of each device that cannot be used, by the ports that lead there.
	Problem func(where string, err error)
	// Settled, unless nil, is called once: when each device that was plugged in at the start is
	// ready, has no driver, or has been given up.
	Settled func()
}

const (
	// settleTime is how long a plug may rattle.
	settleTime = 100 * time.Millisecond
	// resetRest is what a device has after a reset, and addressRest with a new address. By
	// the specification 10 ms are enough for the first too, but not for all devices.
	resetRest   = 50 * time.Millisecond
	addressRest = 10 * time.Millisecond
	// restTime is between two looks at a hub's ports, whatever it reports.
	restTime = 20 * time.Millisecond
	// againTime is before a device is tried again; its hub tells meanwhile if it was pulled.
	againTime = 500 * time.Millisecond
	maxTries  = 4
	// provenTime is how long a device works that may be tried as often as a new one.
	provenTime = time.Minute
	// maxDepth is how many hubs USB allows behind each other.
	maxDepth = 5
	// maxPorts of a hub can be addressed behind a controller.
	maxPorts = 15
)

// tree is all that hangs at a controller.
type tree struct {
	Controller
	Host
	// address is held from a port's reset until the device there has an address: no two
	// may listen to address 0.
	address Turn
	startup startup
}

// hub manages a set of ports: the controller's root ports, or the ports of an external hub.
type hub struct {
	*tree
	ports Ports
	link  Link   // nil: the controller
	where string // before the number of a port
	depth int
	// gone has a channel for each port with a device, which is closed when that is pulled.
	gone []chan struct{}
	used sync.WaitGroup // by devices
}

// Serve uses what is plugged in and will be, until the controller fails, and says how.
func Serve(c Controller, h Host) error {
	root := &hub{tree: &tree{Controller: c, Host: h, address: NewTurn(), startup: startup{settled: h.Settled}}, ports: c}
	scanned := root.startup.hold()
	defer scanned()
	c.AwaitPorts()
	return root.serve(scanned)
}

// serve returns when the hub is gone or has failed, and nobody uses what hangs there. It calls
// scanned after each look at all ports.
func (h *hub) serve(scanned func()) error {
	h.gone = make([]chan struct{}, h.ports.Count())
	defer h.used.Wait()
	defer h.pullAll()
	for {
		for i := range h.gone {
			connected, changed, err := h.ports.Look(i + 1)
			if err != nil {
				return err
			}
			if changed || !connected {
				h.pull(i)
			}
			if connected && h.gone[i] == nil {
				gone, ready := make(chan struct{}), h.startup.hold()
				h.gone[i] = gone
				h.used.Go(func() { h.use(i+1, gone, ready) })
			}
		}
		scanned()
		time.Sleep(restTime)
		if err := h.ports.Wait(); err != nil {
			return err
		}
	}
}

// pull ends the use of what was at a port.
func (h *hub) pull(i int) {
	if h.gone[i] != nil {
		close(h.gone[i])
		h.gone[i] = nil
	}
}

func (h *hub) pullAll() {
	for i := range h.gone {
		h.pull(i)
	}
}

// use has a device work until it is pulled, and tries again when it fails.
func (h *hub) use(port int, gone <-chan struct{}, ready func()) {
	defer ready()
	where := h.where + strconv.Itoa(port)
	var err error
	for try, wait := 0, settleTime; try < maxTries; try++ {
		if !still(gone, wait) {
			return
		}
		start := time.Now()
		if err = Guard(func() error { return h.try(port, where, gone, ready) }); isUnfit(err) {
			break
		}
		wait = againTime
		switch {
		case errors.Is(err, ErrReset):
			try, wait = -1, settleTime
		case time.Since(start) > provenTime:
			try = -1
		}
	}
	if still(gone, againTime) {
		h.Problem(where, err)
	}
}

// unfit is an error that comes again however often one tries.
type unfit string

func (u unfit) Error() string { return string(u) }

func isUnfit(err error) bool {
	var u unfit
	return errors.As(err, &u)
}

// still waits, and says whether a device is there.
func still(gone <-chan struct{}, wait time.Duration) bool {
	select {
	case <-gone:
		return false
	case <-time.After(wait):
		return true
	}
}

// Guard calls f for a device. A panic is a failure of this device alone.
func Guard(f func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = unfit(fmt.Sprintf("its driver failed inside Ringo: %v\n%s", v, debug.Stack()))
		}
	}()
	return f()
}

// try uses a device until it is pulled or fails.
func (h *hub) try(port int, where string, gone <-chan struct{}, ready func()) error {
	link, speed, err := h.attach(port, gone)
	if err != nil {
		return err
	}
	defer link.Close()
	d, err := identify(link, where, speed)
	if err != nil {
		return err
	}
	d.Unplugged, d.Ready = gone, ready
	if d.class == classHub {
		err = h.behind(d)
	} else {
		err = h.Drive(d)
	}
	if err == nil {
		ready()
		<-gone
	}
	return err
}

// attach gives the device at a port an address.
func (h *hub) attach(port int, gone <-chan struct{}) (Link, Speed, error) {
	h.address.Lock()
	defer h.address.Unlock()
	speed, err := h.ports.Reset(port)
	if err != nil {
		return nil, 0, err
	}
	time.Sleep(resetRest)
	link, err := h.Attach(Place{Hub: h.link, Port: port, Speed: speed}, gone)
	time.Sleep(addressRest)
	return link, speed, err
}
