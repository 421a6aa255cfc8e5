//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/modules"
	"ringo/qemu-tests/pathspeed"
)

// measureConnections measures Linux's bridge alone, with nftables, and with masquerading.
func measureConnections() error {
	if err := modules.LoadFromPack(modules.Netfilter()...); err != nil {
		return err
	}
	for _, name := range []string{"max", "buckets"} { // on a small machine, Linux's defaults are smaller than Ringo's tables
		if err := os.WriteFile("/proc/sys/net/netfilter/nf_conntrack_"+name, []byte("32768"), 0); err != nil {
			return err
		}
	}
	runtime.LockOSThread()
	for _, way := range pathspeed.Ways {
		if err := measureWay(way); err != nil {
			return fmt.Errorf("%s: %w", way, err)
		}
	}
	return nil
}

// measureWay measures one way in a new network namespace. It leaves the taps
// open, so that no clean-up runs while a later way is measured.
func measureWay(way string) (err error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	var taps [2]int
	for side, name := range [2]string{pathspeed.Client: "client", pathspeed.Server: "server"} {
		if taps[side], err = openTap(name); err != nil {
			return err
		}
	}
	links, rules := linuxSetup(way)
	if err := feed(links, "/bin/ip", "-batch", "-"); err != nil {
		return err
	}
	if err := feed(rules, "/usr/sbin/nft", "-f", "/proc/self/fd/0"); err != nil {
		return err
	}
	for name, value := range map[string]string{"ipv4/ip_forward": "1", "netfilter/nf_conntrack_checksum": "0"} {
		if err := os.WriteFile("/proc/sys/net/"+name, []byte(value), 0); err != nil {
			return err
		}
	}
	var buffers [2][2048]byte
	return pathspeed.ConnectionBench{
		Meter: busyTicks, Way: way,
		Send: func(from int, frame []byte) error {
			_, err := unix.Write(taps[from], frame)
			return err
		},
		Receive: func(at int) []byte {
			if n, err := unix.Read(taps[at], buffers[at][:]); err == nil {
				return buffers[at][:n]
			}
			return nil
		},
	}.Run()
}

// linuxSetup returns the input for ip and for nft. The rules form one set of
// intervals, which is nftables' fastest form.
func linuxSetup(way string) (links, rules string) {
	links = "link add name lan up type bridge\nlink set server master lan up\n"
	if way == pathspeed.Translated {
		links += fmt.Sprintf("link add name lab up type bridge\nlink set client master lab up\naddress add %v/24 dev lan\naddress add %v/24 dev lab\n",
			pathspeed.RouterIP, pathspeed.GatewayIP)
		return links, "table ip t { chain c { type nat hook postrouting priority 100; oif lan masquerade; }; }\n"
	}
	if way == pathspeed.Filtered {
		var elements []string
		for i := range pathspeed.FilterRules {
			source, port := pathspeed.FilterRule(i)
			elements = append(elements, fmt.Sprint(source, " . ", port))
		}
		rules = "table bridge t {\nset s { type ipv4_addr . inet_service; flags interval; elements = { " + strings.Join(elements, ", ") + " }; }\n" +
			"chain c {\ntype filter hook forward priority 0\nct state established,related accept\nether type arp accept\n" +
			"oif server ip saddr . tcp dport @s accept\noif server drop\n}\n}\n"
	}
	return links + "link set client master lan up\n", rules
}

func openTap(name string) (int, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	request, _ := unix.NewIfreq(name) // the name is short
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	return fd, unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
}

// feed runs a program with input as its standard input. It uses a file, because
// nft does not accept a pipe.
func feed(input, program string, args ...string) error {
	if err := os.WriteFile("/input", []byte(input), 0o600); err != nil {
		return err
	}
	f, err := os.Open("/input")
	if err != nil {
		return err
	}
	defer f.Close()
	c := exec.Command(program, args...)
	c.Stdin = f
	if text, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %.300s", program, err, text)
	}
	return nil
}
