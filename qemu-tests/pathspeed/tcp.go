package pathspeed

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
)

// The loads of a TCP connection, seen from the emulated machine.
const (
	SendMiB    = "send-mib"
	ReceiveMiB = "receive-mib"
)

// MiB that are moved before the measurement, and in it.
const warmMiB, measuredMiB = 8, 32

// A request is two bytes: one of these, and a number of MiB. The server confirms with one byte.
const (
	requestSend    = 's'
	requestReceive = 'r'
)

var errDiffers = errors.New("a MiB differs from what was sent")

func mibOfContent() []byte { return bytes.Repeat(content, MiB/Page) }

// MeasureTCP prints a row for each load of the option loads, on a connection to ServeTCP. With the
// option endless the first load does not end.
func MeasureTCP(dial func(network, address string) (net.Conn, error), m Meter, o Options) error {
	c, err := Await(func() (net.Conn, error) { return dial("tcp", net.JoinHostPort(TargetAddress, TCPPort)) })
	if err != nil {
		return err
	}
	defer c.Close()
	_, endless := o["endless"]
	for name := range strings.SplitSeq(o["loads"], ",") {
		ticks, err := measureTransfer(c, name, m, endless)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		PrintRow(name, ticks, measuredMiB)
	}
	return nil
}

func measureTransfer(c net.Conn, load string, m Meter, endless bool) (uint64, error) {
	buf, request, move := mibOfContent(), byte(requestSend), c.Write
	if load == ReceiveMiB {
		clear(buf)
		request, move = requestReceive, func(b []byte) (int, error) { return io.ReadFull(c, b) }
	} else if load != SendMiB {
		return 0, errors.New("there is no such load")
	}
	transfer := func(mib byte) error {
		_, err := c.Write([]byte{request, mib})
		for ; mib > 0 && err == nil; mib-- {
			_, err = move(buf)
		}
		if err == nil {
			_, err = io.ReadFull(c, make([]byte, 1))
		}
		return err
	}
	err := transfer(warmMiB)
	if endless {
		fmt.Println(Endless)
		for err == nil {
			err = transfer(measuredMiB)
		}
	}
	if err != nil {
		return 0, err
	}
	ticks, err := m.Ticks(func() error { return transfer(measuredMiB) })
	if err == nil && !bytes.Equal(buf, mibOfContent()) {
		err = errDiffers
	}
	return ticks, err
}

// ServeTCP is the other end of MeasureTCP. It closes c at the first error, which the client then reports.
func ServeTCP(c net.Conn) {
	defer c.Close()
	want, got := mibOfContent(), make([]byte, MiB)
	for {
		var request [2]byte
		_, err := io.ReadFull(c, request[:])
		for mib := request[1]; mib > 0 && err == nil; mib-- {
			if request[0] == requestReceive {
				_, err = c.Write(want)
			} else {
				_, err = io.ReadFull(c, got)
				if !bytes.Equal(got, want) {
					err = errDiffers
				}
			}
		}
		if err == nil {
			_, err = c.Write(request[:1])
		}
		if err != nil {
			return
		}
	}
}
