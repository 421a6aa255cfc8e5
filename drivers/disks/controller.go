package disks

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/drivers/pci"
	"ringo/internal/wait"
)

const (
	// releaseTime is how long a disk may take to complete its requests and to write its cache, when its slot is to be
	// switched off. A disk that is being replaced may hang.
	releaseTime = time.Minute
	// A controller that has failed outside a hot-plug slot is restarted after firstPause. The pause doubles with each
	// failure up to longestPause, and begins anew once the controller has worked for that long.
	firstPause   = 2 * time.Second
	longestPause = 10 * time.Minute
	// answerPoll is the time between two looks at such a controller that does not answer.
	answerPoll = 5 * time.Second
	// slotTime is how long a slot may take to notice that its card was lost.
	slotTime = 2 * time.Second
	// restartTries limits the restarts in a row in which the driver fails. Each may cost the memory of its queues.
	restartTries = 3
)

// Reasons for the loss of a disk, beside the ones of a slot.
const (
	controllerLost pci.Departure = "its controller has lost its link or its power, or has failed"
	sataLost       pci.Departure = "it was pulled out, has lost its link, or has failed"
)

// Observer learns of the disks that come and go. It must not wait for a disk.
type Observer interface {
	Added(Disk)
	// Removed comes before the disk is closed. From then on all its requests fail, even if it returns.
	Removed(d Disk, why pci.Departure)
	Warnf(format string, args ...any)
}

// driver is one run of a driver on a controller.
type driver struct {
	disks []Disk          // found at its start
	lost  <-chan struct{} // closed when the controller has gone for good; may be nil
	close func() error
	// checkPresence fails the requests of a controller that has gone, and watch follows the disks at its ports. Both
	// may be nil.
	checkPresence func()
	watch         func(*controller)
}

// opener starts a driver. With a driver and an error, a part of the controller works.
type opener func(*pci.Device) (*driver, error)

// controller is a device that has a driver, or waits to get it again.
type controller struct {
	device *pci.Device
	open   opener
	state  *pci.State // of the device, before its first driver

	life context.Context // ends when the device is taken from the list
	end  context.CancelFunc
	// Until done is closed, only supervise uses driver. done is nil if supervise has not started.
	done   chan struct{}
	driver *driver
}

// starter returns the Start of a row of Table.
func (l *List) starter(open opener) func(*pci.Device) error {
	return func(d *pci.Device) (err error) {
		c := &controller{device: d, open: open, state: d.Save()}
		if c.driver, err = open(d); c.driver == nil {
			return err
		}
		c.life, c.end = context.WithCancel(context.Background())
		if !l.enter(c) {
			c.end()
			return errors.Join(errors.New("the node is shutting down"), c.driver.close())
		}
		return err
	}
}

// enter adds a controller with its disks, unless the list is closed.
func (l *List) enter(c *controller) bool {
	l.announcing.Lock()
	defer l.announcing.Unlock()
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return false
	}
	if l.controllers == nil {
		l.controllers = map[*pci.Device]*controller{}
	}
	l.controllers[c.device] = c
	l.disks = append(l.disks, c.driver.disks...)
	o := l.observer
	if o != nil {
		c.done = make(chan struct{})
	}
	l.mu.Unlock()
	if o != nil {
		for _, d := range c.driver.disks {
			o.Added(d)
		}
		go l.supervise(c)
	}
	return true
}

// Watch tells an observer of all changes since the drivers have started. It is called once.
func (l *List) Watch(o Observer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.observer = o
	for _, c := range l.controllers {
		c.done = make(chan struct{})
		go l.supervise(c)
	}
}

func (l *List) observing() Observer {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.observer
}

// add lists a disk that has come after Watch, unless its controller is leaving.
func (l *List) add(c *controller, d Disk) {
	l.announcing.Lock()
	defer l.announcing.Unlock()
	if c.life.Err() != nil {
		return
	}
	l.mu.Lock()
	l.disks = append(l.disks, d)
	l.mu.Unlock()
	l.observing().Added(d)
}

// remove takes disks off the list. The observer learns of it unless why is empty.
func (l *List) remove(which func(Disk) bool, why pci.Departure) {
	l.announcing.Lock()
	defer l.announcing.Unlock()
	l.mu.Lock()
	gone := slices.DeleteFunc(slices.Clone(l.disks), func(d Disk) bool { return !which(d) })
	l.disks = slices.DeleteFunc(l.disks, which)
	o := l.observer
	l.mu.Unlock()
	if o == nil || why == "" {
		return
	}
	for _, d := range gone {
		o.Removed(d, why)
	}
}

func (c *controller) has(d Disk) bool { return d.Device == c.device }

// supervise brings the disks of a controller back as new ones, each time that it has been lost.
func (l *List) supervise(c *controller) {
	defer close(c.done)
	for pause := firstPause; c.driver != nil; {
		started := time.Now()
		if c.driver.watch != nil {
			c.driver.watch(c)
		}
		select {
		case <-c.life.Done():
			return
		case <-c.driver.lost:
		}
		if c.device.Slot() != nil {
			c.device.CutOff() // the slot knows best what has happened, and can switch the card's power
			if wait.Sleep(c.life, slotTime) {
				l.remove(c.has, controllerLost)
			}
			return
		}
		l.remove(c.has, controllerLost)
		_ = c.driver.close() // a lost disk has nothing to flush
		c.driver = nil
		l.remove(c.has, controllerLost) // what has come meanwhile
		if time.Since(started) >= longestPause {
			pause = firstPause
		}
		pause = l.restart(c, pause)
	}
}

// restart gives a controller a new driver when it answers again, or gives it up. It returns the next pause.
func (l *List) restart(c *controller, pause time.Duration) time.Duration {
	for failures := 0; wait.Sleep(c.life, pause); {
		pause = min(2*pause, longestPause)
		err := c.device.Revive(c.state)
		for errors.Is(err, pci.ErrNoAnswer) {
			if !wait.Sleep(c.life, answerPoll) {
				return pause
			}
			err = c.device.Revive(c.state)
		}
		if err == nil {
			c.driver, err = c.open(c.device)
		}
		if c.driver != nil {
			for _, d := range c.driver.disks {
				l.add(c, d)
			}
			if err != nil {
				l.observing().Warnf("%v", err)
			}
			break
		}
		c.device.Disable()
		c.device.CloseInterrupts()
		failures++
		if failures == restartTries {
			l.observing().Warnf("the disk controller %v stays out of use until the node restarts: %v", c.device, err)
			break
		}
	}
	return pause
}

// Stop ends the driver of a device, and takes its disks off the list. The observer learns of that unless why is empty.
// Stop does nothing for a device without a driver of Table.
func (l *List) Stop(d *pci.Device, why pci.Departure) error {
	l.mu.Lock()
	c := l.controllers[d]
	delete(l.controllers, d)
	l.mu.Unlock()
	if c == nil {
		return nil
	}
	c.end()
	l.remove(c.has, why)
	defer time.AfterFunc(releaseTime, d.CutOff).Stop()
	if c.done != nil {
		<-c.done
	}
	if c.driver == nil {
		return nil
	}
	if c.driver.checkPresence != nil {
		c.driver.checkPresence()
	}
	return c.driver.close()
}

// Close stops all drivers at once, so that the disks write their caches. No driver starts afterwards.
func (l *List) Close() {
	l.mu.Lock()
	l.closed = true
	devices := slices.Collect(maps.Keys(l.controllers))
	l.mu.Unlock()
	var all sync.WaitGroup
	for _, d := range devices {
		all.Go(func() { _ = l.Stop(d, "") }) // the log is closed already
	}
	all.Wait()
}

// closeAll closes disks at once.
func closeAll(disks []Disk) error {
	errs := make([]error, len(disks))
	var all sync.WaitGroup
	for i, d := range disks {
		all.Go(func() { errs[i] = d.Close() })
	}
	all.Wait()
	return errors.Join(errs...)
}
