package main

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strings"
)

// checkLedger serves one connection. For each line that arrives, it checks its
// memory and its disk, and writes and flushes the next block with a random tag.
// It answers with the block's number, the previous tag, the new tag, and PCR 0.
func checkLedger() error {
	d, err := openDurable()
	if err != nil {
		return err
	}
	defer d.f.Close()
	l, err := listenOn(netPort)
	if err != nil {
		return err
	}
	fmt.Println("RINGO-LEDGER-READY")
	c, err := l.Accept()
	if err != nil {
		return err
	}
	defer c.Close()
	memory, requests := newPages(durableSlots), bufio.NewScanner(c)
	for requests.Scan() {
		previous, tag := d.runs[d.last%durableSlots], uint64(rand.Uint32())
		if err := errors.Join(memory.use(), d.check(d.last%durableSlots), d.check((d.last+1)%durableSlots), d.write(tag)); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(c, d.last, previous, tag, firstPCR()); err != nil {
			return err
		}
	}
	fmt.Printf("RINGO-STEP %d.\n", d.last)
	_, err = os.Stdin.Read(make([]byte, 1))
	return errors.Join(err, requests.Err(), d.checkAll())
}

func firstPCR() string {
	text, err := os.ReadFile("/sys/class/tpm/tpm0/pcr-sha256/0")
	if err != nil {
		return "none"
	}
	return strings.TrimSpace(string(text))
}

// listenOn configures the NIC, and opens a TCP port.
func listenOn(port string) (net.Listener, error) {
	own, peer, err := netAddresses()
	if err == nil {
		err = configure("eth0", own)
	}
	if err == nil {
		err = routeTo(peer, own)
	}
	if err != nil {
		return nil, err
	}
	return net.Listen("tcp4", ":"+port)
}
