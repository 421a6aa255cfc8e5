package cases

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/qemunet"
	qt "ringo/qemu-tests"
)

// blankLAN is a network with a DHCP server, which gives the addresses from 10.0.2.15 on. That is the
// user network of a QEMU without a machine.
type blankLAN struct {
	*qemunet.LAN
	api map[string]string // the port of this PC that leads to port 443 of each address
}

func unusedAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
}

// emulate runs QEMU until the test ends, and gives what it prints.
func emulate(ctx context.Context, t *testing.T, args ...string) *output {
	c := exec.CommandContext(ctx, qt.QEMU, append([]string{"-nodefaults", "-display", "none"}, args...)...)
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	c.Stderr = os.Stderr
	require.NoError(t, c.Start())
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
	return &output{from: out}
}

func newBlankLAN(ctx context.Context, t *testing.T, machines int) blankLAN {
	wires, err := qemunet.New()
	require.NoError(t, err)
	t.Cleanup(func() { _ = wires.Close() })
	lan, user := blankLAN{wires, map[string]string{}}, "user,id=pc,restrict=on"
	for i := range machines {
		address := fmt.Sprintf("10.0.2.%d", 15+i)
		lan.api[address] = unusedAddress(t)
		user += fmt.Sprintf(",hostfwd=tcp:%s-%s:443", lan.api[address], address)
	}
	cable := wires.Arguments(machines)[:2]
	emulate(ctx, t, append(cable, "-machine", "none", "-netdev", user,
		"-netdev", "hubport,id=a,hubid=0,netdev=lan", "-netdev", "hubport,id=b,hubid=0,netdev=pc")...)
	return lan
}

// blankMachine is a server with the stock image and two empty NVMe disks.
type blankMachine struct {
	number int    // its port in the LAN
	stock  string // "": the medium has been taken out
	uefi   bool
	cd     bool   // the stock image is on a CD, also under UEFI
	nvme   string // more properties of the disks
	usb    bool   // the first disk is a USB stick
	memory string
	cpus   int
	more   []string // further arguments of the emulator
}

// boot returns what its console shows for the adoption. The console goes into a log.
func (m blankMachine) boot(ctx context.Context, t *testing.T, lan blankLAN) (address, code string) {
	return m.bootWith(ctx, t, lan, emptyDisk(t), emptyDisk(t))
}

func emptyDisk(t *testing.T) (file string) {
	file = filepath.Join(t.TempDir(), "disk")
	command(t, 0, "truncate", "-s", "2G", file)
	return file
}

// arguments are the emulator's for the machine with some disks, of which it boots the first.
func (m blankMachine) arguments(lan blankLAN, disks ...string) []string {
	args := append(lan.Arguments(m.number),
		"-machine", "q35", "-accel", "tcg", "-cpu", qt.EPYC, "-m", m.memory, "-smp", fmt.Sprint(m.cpus), "-serial", "stdio",
	)
	for disk, file := range disks {
		kind, more := "nvme", ""
		if disk == 0 {
			more = ",bootindex=1"
		}
		if m.usb && disk == 0 {
			args, kind = append(args, "-device", "qemu-xhci"), "usb-storage"
		}
		args = append(args, "-drive", fmt.Sprintf("if=none,id=d%d,format=raw,cache=unsafe,file=%s", disk, file),
			"-device", fmt.Sprintf("%s,drive=d%d,serial=n%dd%d%s", kind, disk, m.number, disk, more+m.nvme))
	}
	if m.uefi {
		args = append(args, "-drive", "if=pflash,format=raw,readonly=on,file="+qt.FirmwareCode, "-drive", "if=pflash,format=raw,snapshot=on,file="+qt.FirmwareVariables)
	}
	return slices.Concat(args, m.stockMedium(), m.more)
}

// stockMedium returns the emulator's arguments for the stick or the CD.
func (m blankMachine) stockMedium() []string {
	if m.stock == "" {
		return nil
	}
	drive := "if=none,id=stick,format=raw,readonly=on,file=" + m.stock
	if m.uefi && !m.cd {
		return []string{"-drive", drive, "-device", "qemu-xhci", "-device", "usb-storage,drive=stick,bootindex=2"}
	}
	// SeaBIOS tries no second hard disk, which a stick would be.
	return []string{"-drive", drive, "-device", "ide-cd,drive=stick,bootindex=2"}
}

// bootWith is boot with the files of some disks.
func (m blankMachine) bootWith(ctx context.Context, t *testing.T, lan blankLAN, disks ...string) (address, code string) {
	var shown []string
	m.run(ctx, t, lan, disks, func(console *output) {
		shown = console.find(t, regexp.MustCompile(`ringoctl node adopt (\S+) --code (\S+)\r`))
	})
	return shown[1], shown[2]
}

// start boots a machine that is installed.
func (m blankMachine) start(ctx context.Context, t *testing.T, lan blankLAN, disks ...string) {
	m.run(ctx, t, lan, disks, func(*output) {})
}

// run starts the emulator, and lets first read its console. All of the console goes into a log.
func (m blankMachine) run(ctx context.Context, t *testing.T, lan blankLAN, disks []string, first func(*output)) {
	var logged sync.WaitGroup
	t.Cleanup(logged.Wait)
	console := emulate(ctx, t, m.arguments(lan, disks...)...)
	first(console)
	logged.Go(func() {
		console.until("\x00never")
		_ = os.WriteFile(filepath.Join(lab.Build, "qemu-tests", fmt.Sprintf("%s-%d.log", strings.ReplaceAll(t.Name(), "/", "-"), m.number+1)), console.all, 0o644)
	})
}

// find reads until an expression matches, and returns the match and its groups.
func (o *output) find(t *testing.T, e *regexp.Regexp) []string {
	for piece := make([]byte, 4096); !e.Match(o.all); {
		n, err := o.from.Read(piece)
		o.all = append(o.all, piece[:n]...)
		require.NoError(t, err, "%s", o.all)
	}
	return e.FindStringSubmatch(string(o.all))
}

// TestBlankMachines goes from three servers with the stock image to a cluster with an HA VM,
// by the commands of the manual. Two have a BIOS and a CD, the last UEFI and a stick.
func TestBlankMachines(t *testing.T) {
	schedule(t)
	reserve(t, 2)
	root := install(t)
	ctx, cancel := context.WithTimeout(t.Context(), 14*time.Minute)
	defer cancel()
	config, commands := t.TempDir(), 0
	ringoctl := func(args ...string) string {
		c := exec.CommandContext(ctx, filepath.Join(root, "usr/bin/ringoctl"), args...)
		c.Env = append(os.Environ(), "RINGO_CONFIG="+config)
		out, err := c.CombinedOutput()
		require.NoError(t, err, "ringoctl %q: %s", args, out)
		return string(out)
	}
	typed := func(args ...string) {
		commands++
		t.Logf("ringoctl %q\n%s", args, ringoctl(args...))
	}
	typed("init")

	lan, first := newBlankLAN(ctx, t, 3), ""
	for i := range 3 {
		m := blankMachine{number: i, stock: filepath.Join(root, "usr/share/ringo/ringo-stock.iso"), uefi: i == 2, memory: "768M", cpus: 1}
		address, code := m.boot(ctx, t, lan)
		if first == "" {
			first = address
		}
		typed("node", "adopt", lan.api[address], "--code", code, "--install", "nvme0n1")
	}

	typed("cluster", "create", "office")
	typed("--node", "node2", "node", "join", first)
	typed("--node", "node3", "node", "join", first)
	typed("pool", "create", "shared", "node1:nvme1n1", "node2:nvme1n1", "node3:nvme1n1")
	typed("vm", "create", "web", "--memory", "64M", "--disk", "64M", "--pool", "shared", "--network", "lan", "--firmware", "bios", "--protect", "--start")
	require.LessOrEqual(t, commands, 10)
	for running := regexp.MustCompile(`(?m)^web .*running`); !running.MatchString(ringoctl("cluster", "show")); {
		time.Sleep(time.Second)
	}
	require.Contains(t, ringoctl("--node", "node3", "node", "show"), "image a of the disk")
	require.Contains(t, ringoctl("audit", "--action", "create-cluster"), "office")
}
