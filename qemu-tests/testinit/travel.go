package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// checkTravel is for a guest that is moved from node to node until a line is typed on its
// console: its clocks, the 32-bit program, its memory and the first disk go on all the time,
// and each page and each block has what was written to it last. So does a TCP connection,
// if the command line has ringo.net=OWN/BITS,PEER.
func checkTravel() error {
	child, err := startCounter(process32)
	if err != nil {
		return err
	}
	defer child.stop()
	work := []*counter{child, goOn("memory", nil, newPages(travelPages).use)}
	if own, peer, err := netAddresses(); err == nil {
		c, err := connect(own, peer)
		if err != nil {
			return err
		}
		defer c.Close()
		work = append(work, goOn("the connection", nil, c.trip))
	}
	return goTravelling(work...)
}

// travelPages are rewritten all the time. They are few, because the link between emulated
// nodes carries some MiB a second: a guest that writes more is slowed down until it seems to
// stand still.
const travelPages = 48

// pages is memory that holds what was written to it last.
type pages struct {
	all  [][4096]byte
	pass byte
}

func newPages(n int) *pages { return &pages{all: make([][4096]byte, n)} }

// use checks each page, and writes something else.
func (p *pages) use() error {
	for i := range p.all {
		for _, at := range []int{0, 2048 + i%2048, 4095} {
			if want := p.pass * byte(1+at+i); p.all[i][at] != want {
				return fmt.Errorf("byte %d of page %d is %d in pass %d instead of %d", at, i, p.all[i][at], p.pass, want)
			}
			p.all[i][at] = (p.pass + 1) * byte(1+at+i)
		}
	}
	p.pass++
	time.Sleep(10 * time.Millisecond) // others want the processor too
	return nil
}

// connection is one to a server that sends back what it gets.
type connection struct {
	net.Conn
	count     uint64
	sent, got [1000]byte
}

func connect(own netip.Prefix, peer netip.Addr) (*connection, error) {
	if err := configure("eth0", own); err != nil {
		return nil, err
	}
	if err := routeTo(peer, own); err != nil {
		return nil, err
	}
	c, err := net.DialTimeout("tcp4", net.JoinHostPort(peer.String(), netPort), time.Minute)
	return &connection{Conn: c}, err
}

// trip sends the next number, and wants it back.
func (c *connection) trip() error {
	c.count++
	for i := range c.sent {
		c.sent[i] = byte(c.count) + byte(c.count>>8)*byte(i)
	}
	if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	if _, err := c.Write(c.sent[:]); err != nil {
		return err
	}
	if _, err := io.ReadFull(c, c.got[:]); err != nil {
		return err
	}
	if c.got != c.sent {
		return fmt.Errorf("number %d came back changed", c.count)
	}
	return nil
}

// checkTravelVendors checks a migration between machines of two vendors. It
// runs no 32-bit program, whose stack Bochs' SYSRET breaks
// (docs/internals/emulators.md). It also ignores the real-time clock: Bochs
// takes a minute for each second, so the two machines disagree on the time.
func checkTravelVendors() error {
	rtcFile = "/proc/sys/kernel/pid_max" // a number that stays
	return goTravelling()
}

func goTravelling(work ...*counter) error {
	f, err := await("/dev/vda", os.O_RDWR|syscall.O_DIRECT)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := newBlocks(f, 0, movedBlocks)
	if err != nil {
		return err
	}
	home := make(chan struct{})
	go func() {
		_, _ = io.ReadFull(os.Stdin, make([]byte, 1))
		close(home)
	}()
	end := make(chan struct{})
	disk := goOn("the disk", end, b.use)
	err = takeStepsUntil(home, append(work, disk)...)
	close(end)
	err = errors.Join(err, disk.ended())
	for i := range uint64(movedBlocks) {
		if err == nil {
			err = b.check(i)
		}
	}
	return err
}

// takeStepsUntil is takeSteps without a fixed number of them.
func takeStepsUntil(home <-chan struct{}, work ...*counter) error {
	clocks, err := newClocks()
	if err != nil {
		return err
	}
	for step := 1; ; step++ {
		select {
		case <-home:
			fmt.Printf("RINGO-HOME after %d steps\n", step)
			return nil
		case <-time.After(moveStep):
		}
		if err := clocks.check(); err != nil {
			return err
		}
		for _, c := range work {
			if _, err := c.advanced(); err != nil {
				return err
			}
		}
		if step%10 == 0 {
			fmt.Printf("RINGO-STEP %d\n", step)
		}
	}
}
