package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/apps"
	"ringo/qemu-tests/linuxio"
	"ringo/qemu-tests/modules"
)

var addresses = map[string]string{apps.Server: apps.ServerAddress, apps.Client: "10.0.0.2"}

func main() {
	if err := run(os.Getenv("role"), strings.Split(os.Getenv("loads"), ",")); err != nil {
		fmt.Printf("%s %q\n", apps.Failed, err)
	}
	for {
		time.Sleep(time.Hour)
	}
}

func run(role string, names []string) error {
	if role == apps.Repeat {
		if err := run(apps.Server, names); err != nil {
			return err
		}
		return repeat(os.Getenv("work"), "")
	}
	if role == apps.RepeatingClient {
		server, err := prepare(apps.Client)
		if err != nil {
			return err
		}
		return repeat(apps.Postgres, server)
	}
	server, err := prepare(role)
	if err != nil {
		return err
	}
	started := map[string]bool{}
	for _, l := range apps.Loads {
		if !slices.Contains(names, l.Name()) {
			continue
		}
		if role != apps.Client && !started[l.App] {
			started[l.App], err = true, applications[l.App].start()
		}
		if err == nil && role != apps.Server {
			err = measure(l, server)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", l.Name(), err)
		}
	}
	if role != apps.Server {
		fmt.Println(apps.Done)
	}
	return nil
}

// prepare sets the system up, and returns the server's address.
func prepare(role string) (server string, err error) {
	for _, m := range [][2]string{{"proc", "/proc"}, {"sysfs", "/sys"}, {"devtmpfs", "/dev"}, {"tmpfs", "/dev/shm"}} {
		err = errors.Join(err, os.MkdirAll(m[1], 0o755), unix.Mount(m[0], m[1], m[0], 0, ""))
	}
	err = errors.Join(err, modules.Load(modules.Dir), linuxio.SetNICFlags("lo", unix.IFF_UP|unix.IFF_LOOPBACK))
	if err != nil || role == apps.Both {
		return "127.0.0.1", err
	}
	own, err := netip.ParseAddr(addresses[role])
	if err != nil {
		return "", fmt.Errorf("there is no role %q", role)
	}
	return addresses[apps.Server], linuxio.StartNIC("eth0", own, 1500)
}

// measure runs a load between two marks. It first runs half as many
// transactions to warm the caches.
func measure(l apps.Load, server string) error {
	client, warm := applications[l.App].client, l
	warm.Transactions /= 2
	if err := retry(func() error { return listens(server, applications[l.App].port) }); err != nil {
		return err
	}
	if err := client(warm, server); err != nil {
		return err
	}
	if os.Getenv("endless") != "" {
		l.Transactions *= 100
	}
	return errors.Join(mark(), client(l, server), mark())
}

func listens(server, port string) error {
	c, err := net.Dial("tcp", net.JoinHostPort(server, port))
	if err != nil {
		return err
	}
	return c.Close()
}

func mark() error {
	defer time.Sleep(10 * time.Millisecond) // lets the host read its counters
	if os.Getenv("bare") == "" {
		fmt.Println(apps.Mark)
		return nil
	}
	busy, err := linuxio.BusyTime()
	fmt.Println(apps.Sample{Busy: busy})
	return err
}

// retry calls f until it succeeds, for up to 18 s. It is used to wait for a
// server or a disk.
func retry(f func() error) (err error) {
	for range 60 {
		if err = f(); err == nil {
			break
		}
		time.Sleep(300 * time.Millisecond)
	}
	return err
}
