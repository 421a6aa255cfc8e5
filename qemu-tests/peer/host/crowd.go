package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/peer"
)

const ksm = "/sys/kernel/mm/ksm/"

// crowd starts a job's web servers, which go on running. KSM scans as fast as ksmtuned lets it at most,
// and zswap may take as much of the RAM as Ringo's store.
func crowd(j peer.Job) (peer.Crowd, error) {
	err := errors.Join(loopbackUp(), set(ksm+"pages_to_scan", 1250), set(ksm+"run", 1), set(zswap+"max_pool_percent", 25), set(zswap+"enabled", "Y"))
	if err != nil {
		return peer.Crowd{}, err
	}
	servers := make([]string, j.Servers)
	for i := range servers {
		servers[i] = fmt.Sprint("127.0.0.1:", 8000+i)
	}
	start := func(i int) error {
		cmd := qemu(slices.Concat(j.Args, []string{"-netdev", "user,id=n,restrict=on,hostfwd=tcp:" + servers[i] + "-:80", "-device", "virtio-net-pci,netdev=n,romfile="}))
		cmd.Stdout = os.Stdout
		return cmd.Start()
	}
	return peer.Grow(context.Background(), servers, start, func(now peer.Crowd) {
		shared, _ := sum(ksm+"pages_sharing", `(\d+)`) // only for people
		kib := func(name string) uint64 {
			n, _ := sum("/proc/meminfo", `(?m)^`+name+`: *(\d+)`)
			return n
		}
		fmt.Printf("%v; MiB anonymous %d, compressed %d, shared %d, stored %d, swapped %d\n", now,
			kib("AnonPages")>>10, kib("Zswapped")>>10, shared>>8, kib("Zswap")>>10, (kib("SwapTotal")-kib("SwapFree")-kib("Zswapped"))>>10)
	}), nil
}

func loopbackUp() error {
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(s)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK)
	return unix.IoctlIfreq(s, unix.SIOCSIFFLAGS, request)
}
