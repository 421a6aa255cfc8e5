package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"
)

const (
	// The ACPI timer of QEMU's PC, as SeaBIOS places it.
	acpiTimerPort = 0x608
	acpiTimerHz   = 3_579_545
	acpiTimerMask = 1<<24 - 1
	// clockStep is how often the clock of an idle machine moves, as seen from outside.
	clockStep = 250 * time.Microsecond
)

// machineClock reads and stops the emulated time of a QEMU, through a monitor of its own. It loses time if nobody reads it for four
// seconds, and never gains any.
type machineClock struct {
	folder string

	mu      sync.Mutex // guards what follows
	monitor net.Conn
	answers *json.Decoder
	timer   uint32
	ticks   uint64
	stops   int // calls of whileStopped that have not returned
}

func newMachineClock() (*machineClock, error) {
	folder, err := os.MkdirTemp("", "bench")
	return &machineClock{folder: folder}, err
}

func (c *machineClock) socket() string { return filepath.Join(c.folder, "monitor") }

// arguments are QEMU's. It updates the clock of an idle machine only when a timer expires. A filter on a network without
// frames supplies such a timer, which the machine does not notice.
func (c *machineClock) arguments() []string {
	return []string{
		"-qmp", "unix:" + c.socket() + ",server=on,wait=off",
		"-netdev", "socket,id=clock,listen=127.0.0.1:0",
		"-object", fmt.Sprint("filter-buffer,id=step,netdev=clock,interval=", clockStep.Microseconds()),
	}
}

// now returns the time since an arbitrary instant.
func (c *machineClock) now() (time.Duration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.connect(); err != nil {
		return 0, err
	}
	var said string
	command := fmt.Sprintf(`{"execute": "human-monitor-command", "arguments": {"command-line": "i /w %#x"}}`, acpiTimerPort)
	if err := c.ask(command, &said); err != nil {
		return 0, err
	}
	var port, timer uint32
	if _, err := fmt.Sscanf(said, "portl[%v] = %v", &port, &timer); err != nil || timer > acpiTimerMask {
		return 0, fmt.Errorf("the machine has no ACPI timer: %q", said)
	}
	c.ticks += uint64((timer - c.timer) & acpiTimerMask)
	c.timer = timer
	return time.Duration(float64(c.ticks) / acpiTimerHz * float64(time.Second)), nil
}

// whileStopped calls f, and lets no emulated time pass meanwhile. Calls may overlap.
func (c *machineClock) whileStopped(f func() error) error {
	if err := c.countStop(1, "stop"); err != nil {
		return err
	}
	return errors.Join(f(), c.countStop(-1, "cont"))
}

// countStop sends a command at the first stop, or at the end of the last.
func (c *machineClock) countStop(change int, command string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.stops
	c.stops += change
	if before > 0 && c.stops > 0 {
		return nil
	}
	if err := c.connect(); err != nil {
		return err
	}
	return c.ask(fmt.Sprintf(`{"execute": %q}`, command), new(struct{}))
}

// instructions returns how many the machine has executed. The rest of its time it was idle.
func (c *machineClock) instructions() (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.connect(); err != nil {
		return 0, err
	}
	var replay struct{ Icount int64 }
	err := c.ask(`{"execute": "query-replay"}`, &replay)
	return replay.Icount, err
}

func (c *machineClock) connect() (err error) {
	if c.monitor != nil {
		return nil
	}
	if c.monitor, err = net.Dial("unix", c.socket()); err != nil {
		return err
	}
	c.answers = json.NewDecoder(c.monitor)
	return c.ask(`{"execute": "qmp_capabilities"}`, new(struct{}))
}

// ask sends a command, and skips the greeting and the events that come before its answer.
func (c *machineClock) ask(command string, result any) error {
	if _, err := fmt.Fprintln(c.monitor, command); err != nil {
		return err
	}
	for {
		var answer struct{ Return, Error json.RawMessage }
		switch err := c.answers.Decode(&answer); {
		case err != nil:
			return err
		case answer.Error != nil:
			return errors.New(string(answer.Error))
		case answer.Return != nil:
			return json.Unmarshal(answer.Return, result)
		}
	}
}

func (c *machineClock) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.monitor != nil {
		c.monitor.Close()
	}
	os.RemoveAll(c.folder)
}
