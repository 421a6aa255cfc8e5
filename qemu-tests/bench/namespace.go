package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"

	"ringo/qemu-tests/pathspeed"
)

// outerNamespace is the variable in which a bench tells the one that it starts its network namespace.
const outerNamespace = "RINGO_BENCH_OUTER"

// isolated reports whether this process is in a network namespace that isolate has made.
func isolated() bool {
	own, err := os.Readlink("/proc/self/ns/net")
	outer := os.Getenv(outerNamespace)
	return err == nil && strings.HasPrefix(outer, "net:") && outer != own
}

// isolate runs this command again in a new network namespace, and ends with it. It returns nil in
// that new process, and an error if there can be none.
func isolate() error {
	if isolated() {
		return ip("link set lo up")
	}
	own, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return err
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), outerNamespace+"="+own), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	runtime.LockOSThread() // Linux takes the thread for the parent
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("no network namespace: %w", err)
	}
	_ = cmd.Wait() // the code tells
	os.Exit(cmd.ProcessState.ExitCode())
	return nil
}

// ip runs commands of ip(8).
func ip(commands ...string) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

// link is a kind of network between emulated machines and the targets on this one.
type link struct {
	mtu      int
	offloads bool
}

var links = []link{{1500, false}, {9000, true}}

// noOffloads are properties of QEMU's virtio-net.
const noOffloads = ",csum=off,gso=off,host_tso4=off,host_tso6=off,host_ecn=off,host_ufo=off" +
	",guest_csum=off,guest_tso4=off,guest_tso6=off,guest_ecn=off,guest_ufo=off"

// args are QEMU's for a machine on the link.
func (k link) args(machine int) []string {
	nic := fmt.Sprintf("virtio-net-pci,netdev=path,romfile=,mac=52:54:00:00:09:%02x,host_mtu=%d", machine, k.mtu)
	if !k.offloads {
		nic += noOffloads
	}
	return []string{
		"-netdev", fmt.Sprintf("tap,id=path,ifname=tap%d,script=no,downscript=no,vhost=off", machine), "-device", nic,
	}
}

// connect makes a tap device for each machine, and routes between them. This machine's TCP is
// told not to take a slow emulator for a lossy network.
func (k link) connect(machines int) (remove func(), err error) {
	if !isolated() {
		return nil, errors.New("the benchmark has no network namespace of its own")
	}
	var add, del []string
	for i := 1; i <= machines; i++ {
		tap := fmt.Sprint("tap", i)
		add = append(add, "tuntap add "+tap+" mode tap vnet_hdr",
			fmt.Sprintf("link set %s address 52:54:00:00:0a:%02x mtu %d txqueuelen 20000 addrgenmode none", tap, i, k.mtu),
			"link set "+tap+" up", "address add "+pathspeed.TargetAddress+"/32 dev "+tap,
			"route add "+pathspeed.Address(i)+" dev "+tap+" rto_min 10s")
		del = append(del, "link delete "+tap)
	}
	remove = func() { _ = ip(del...) } // they end with the namespace anyway
	for name, value := range map[string]string{
		"tcp_early_retrans": "0", "tcp_slow_start_after_idle": "0", "tcp_no_metrics_save": "1",
		"ip_forward": "1", "conf/all/proxy_arp": "1",
	} {
		err = errors.Join(err, os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value), 0))
	}
	err = errors.Join(err, ip(add...))
	for i := 1; i <= machines && err == nil; i++ {
		err = os.WriteFile(fmt.Sprintf("/proc/sys/net/ipv4/neigh/tap%d/proxy_delay", i), []byte("0"), 0)
	}
	if err != nil {
		remove()
	}
	return remove, err
}
