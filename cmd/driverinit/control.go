package main

import (
	"log"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"ringo/internal/driverproto"
	"ringo/internal/linuxinit"
)

// control is the connection to Ringo.
type control struct {
	conn   *os.File
	status chan *driverproto.Status
	mtus   toldMTUs
}

// toldMTUs holds the MTUs of each port and of its network. Each is 0 until Ringo has sent it.
type toldMTUs [driverproto.MaxPorts]struct{ card, network atomic.Int32 }

// acceptControl waits for Ringo, and starts the heartbeat.
func acceptControl() (*control, error) {
	conn, err := accept(driverproto.ControlPort)
	if err != nil {
		return nil, err
	}
	c := &control{conn: conn, status: make(chan *driverproto.Status)}
	go c.send()
	go c.receive()
	return c, nil
}

// accept returns the first connection to a vsock port on which Ringo says hello.
func accept(port uint32) (*os.File, error) {
	l, err := linuxinit.Listen(port, 1)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	for {
		conn, err := l.Accept()
		if err != nil {
			return nil, err
		}
		if _, err := conn.Read(make([]byte, 1)); err == nil { // driverproto.Hello
			return conn, nil
		}
		conn.Close()
	}
}

// report says that the VM is ready, with these ports.
func (c *control) report(ports []driverproto.Port) {
	c.status <- &driverproto.Status{Ready: true, Ports: ports}
}

func (c *control) send() {
	for beat := time.Tick(driverproto.Heartbeat); ; {
		var s *driverproto.Status
		select {
		case s = <-c.status:
		case <-beat:
		}
		if err := driverproto.Write(c.conn, s); err != nil {
			log.Fatal(err)
		}
	}
}

func (c *control) receive() {
	for command := make([]byte, 1); ; {
		if _, err := c.conn.Read(command); err != nil {
			log.Fatal(err)
		}
		switch command[0] {
		case driverproto.NetworkMTU:
			port, mtu := c.readMTU()
			c.mtus[port].network.Store(mtu)
		case driverproto.CardMTU:
			port, mtu := c.readMTU()
			c.mtus[port].card.Store(mtu)
		case driverproto.Shutdown:
			// The kernel calls each driver's shutdown, in which RAID controllers flush their caches.
			log.Fatal(unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF))
		}
	}
}

func (c *control) readMTU() (port int, mtu int32) {
	port, n, err := driverproto.ReadMTU(c.conn)
	if err != nil {
		log.Fatal(err)
	}
	return port, int32(n)
}
