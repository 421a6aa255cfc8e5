//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/linuxio"
	"ringo/qemu-tests/modules"
)

const netDir = "/sys/class/net"

// bonds is Linux's bonding driver, as the switch at the other end of a node's uplinks.
type bonds struct{}

func (bonds) modules() []string { return append(modules.Names(), modules.Bonding()...) }
func (bonds) start() error      { return nil }

func (bonds) command(words []string) error {
	switch {
	case is(words, "create", 5):
		address, err := netip.ParseAddr(words[3])
		if err != nil {
			return err
		}
		return createBond(words[1], words[2], address, 1500, words[4:])
	case is(words, "down", 1):
		return linuxio.SetNICFlags(words[1], 0)
	case is(words, "up", 1):
		return linuxio.SetNICFlags(words[1], unix.IFF_UP)
	case is(words, "connect", 3):
		count, badCount := strconv.Atoi(words[2])
		limit, badLimit := time.ParseDuration(words[3])
		if err := errors.Join(badCount, badLimit); err != nil {
			return err
		}
		return connect(words[1], count, limit)
	}
	return fmt.Errorf("unknown command %q", words)
}

func createBond(name, mode string, address netip.Addr, mtu int, nics []string) error {
	dir := netDir + "/" + name + "/bonding"
	var errs []error
	if _, err := os.Stat(dir); err == nil {
		errs = append(errs, set(netDir, "bonding_masters", "-"+name))
	}
	errs = append(errs, set(netDir, "bonding_masters", "+"+name),
		set(dir, "mode", mode), set(dir, "miimon", "100"), set(dir, "xmit_hash_policy", "layer3+4"))
	if mode == "802.3ad" {
		errs = append(errs, set(dir, "lacp_rate", "fast"))
	}
	errs = append(errs, linuxio.StartNIC(name, address, mtu))
	for _, nic := range nics {
		errs = append(errs, set(dir, "slaves", "+"+nic))
	}
	return errors.Join(errs...)
}

// connect makes many TCP connections at once. The server has to answer a line on each, and close it.
func connect(address string, count int, limit time.Duration) error {
	errs, end := make([]error, count), time.Now().Add(limit)
	var all sync.WaitGroup
	for i := range count {
		all.Go(func() {
			c, err := (&net.Dialer{Deadline: end}).Dial("tcp4", address)
			errs[i] = err
			if err == nil {
				defer c.Close()
				_ = c.SetDeadline(end)
				_, _ = io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
				if _, err := io.Copy(io.Discard, c); !errors.Is(err, unix.ECONNRESET) {
					errs[i] = err
				}
			}
		})
	}
	all.Wait()
	var last error
	failed := 0
	for _, err := range errs {
		if err != nil {
			failed, last = failed+1, err
		}
	}
	if last != nil {
		return fmt.Errorf("%d of %d connections failed: %w", failed, count, last)
	}
	return nil
}
