package cases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
	"ringo/testkit/tier"
)

// shape is a machine, and what its node must say of it.
type shape struct {
	qt.Case
	vcpus int   // of its VM; 0: 1
	nodes []int // CPUs of each NUMA node
	often bool  // "make test-all" has it too
}

// memory gives a machine that much RAM, which takes nothing of this one until it is used.
func memory(size string, machine string) []string {
	return []string{"-object", "memory-backend-ram,id=all,reserve=off,size=" + size, "-machine", machine + ",memory-backend=all"}
}

// sockets gives a machine two NUMA nodes.
func sockets(cpus int, each string) []string {
	return []string{
		"-smp", fmt.Sprintf("%d,sockets=2", cpus),
		"-object", "memory-backend-ram,id=a,reserve=off,size=" + each, "-object", "memory-backend-ram,id=b,reserve=off,size=" + each,
		"-numa", fmt.Sprintf("node,nodeid=0,cpus=0-%d,memdev=a", cpus/2-1), "-numa", fmt.Sprintf("node,nodeid=1,cpus=%d-%d,memdev=b", cpus/2, cpus-1),
	}
}

// shapes are machines of every size, with each chipset, firmware and boot loader. The name
// begins with how Ringo is started.
func shapes() []shape {
	return []shape{
		{Name: "kernel-1", SMP: 1, Memory: "512M"},
		{Name: "kernel-8", SMP: 8, vcpus: 4},
		{Name: "kernel-64", SMP: 64, vcpus: 8, often: true},
		{Name: "kernel-q35", SMP: 2, Args: []string{"-machine", "q35"}},
		{Name: "kernel-no-hpet", SMP: 2, Args: []string{"-no-hpet", "-machine", "q35"}},
		{Name: "kernel-no-serial", SMP: 2, NoSerial: true},
		{Name: "kernel-64G", SMP: 2, Memory: "64G", Args: memory("64G", "pc")},
		{Name: "kernel-hole", SMP: 2, Memory: "4G", Args: memory("4G", "pc,max-ram-below-4g=512M")},
		{Name: "kernel-sockets", SMP: 16, Memory: "8G", Args: sockets(16, "4G"), vcpus: 4, nodes: []int{8, 8}},

		{Name: "uefi-64", SMP: 64, UEFI: true, Volume: true},
		{Name: "uefi-1", SMP: 1, Memory: "512M", UEFI: true, Volume: true},
		{Name: "uefi-sockets-64G", SMP: 8, Memory: "64G", UEFI: true, Volume: true, Args: sockets(8, "32G"), nodes: []int{4, 4}, often: true},
		{Name: "uefi-no-serial", SMP: 2, UEFI: true, Volume: true, NoSerial: true},
		{Name: "uefi-cd", SMP: 2, UEFI: true, CD: true, often: true},
		{Name: "uefi-pc", SMP: 2, UEFI: true, Volume: true, Args: []string{"-machine", "pc"}},
		{Name: "uefi-disk", SMP: 2, UEFI: true, Updatable: true},

		{Name: "grub-cd-64G", SMP: 8, Memory: "64G", CD: true, Args: memory("64G", "q35")},
		{Name: "grub-disk", SMP: 2, Updatable: true},
		{Name: "grub-stick-1", SMP: 1, Memory: "512M", Stick: true},

		{Name: "kexec-16", SMP: 16, Kexec: qt.KexecFile},
		{Name: "kexec-64G", SMP: 2, Memory: "64G", Kexec: qt.KexecFile, Args: memory("64G", "q35")},

		// Its processors have x2APIC, and the timer that waits for a value of the TSC.
		{Name: "bochs-x2apic", SMP: 2, Memory: "512M", Emulator: qt.Bochs},
	}
}

// TestMachines starts Ringo on each shape. The node must name the processors and the memory
// as they are, and a VM must run to its end.
func TestMachines(t *testing.T) {
	t.Parallel()
	for _, m := range shapes() {
		t.Run(m.Name, func(t *testing.T) {
			if !m.often {
				tier.SoakOnly(t)
			}
			schedule(t)
			report(t, lab.Run(t.Context(), m.testCase(), uint64(rand.Uint32())))
		})
	}
}

// TestStartTime: the banner is there 300 ms after the boot loader, where an instruction takes
// a nanosecond, with 8 processors and with 64.
func TestStartTime(t *testing.T) {
	t.Parallel()
	for _, cpus := range []int{8, 64} {
		t.Run(strconv.Itoa(cpus), func(t *testing.T) {
			if cpus > 8 {
				tier.SoakOnly(t)
			}
			schedule(t)
			report(t, lab.Run(t.Context(), qt.Case{
				Name: fmt.Sprintf("start-time-%d", cpus), SMP: cpus, Icount: true, Timeout: 5 * time.Minute, Exit: qt.Killed,
				Script: qt.Expect(fmt.Sprintf(", %d CPUs at ", cpus), `started +[12]?\d?\d ms after`), Forbid: []string{`started +([3-9]\d\d|\d{4,}) ms after`},
			}, 1))
		})
	}
}

// TestMachinesStress: the Go runtime under stress, with its collector, signals and shoot-downs,
// on more processors than the test cases have.
func TestMachinesStress(t *testing.T) {
	tier.SoakOnly(t)
	schedule(t)
	s := nucleus()[0]
	s.Name = "nucleus-16"
	s.SMP = 16
	s.Memory = "2G"
	s.Timeout = 15 * time.Minute
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// testCase gives the machine a VM, whose vCPUs send each other interrupts if it has several,
// and an administrator.
func (m *shape) testCase() qt.Case {
	s := m.Case
	s.Name = "machine-" + s.Name
	s.Timeout, s.Exit, s.Manage = 5*time.Minute, qt.Killed, m.inspect
	s.Files = map[string]qt.Source{"guest": {Bytes: tiny.Hello}}
	if m.vcpus > 1 {
		s.Files["guest"] = qt.Source{Bytes: func() []byte { return tiny.SMP(m.vcpus, 20) }}
	}
	s.Config = fmt.Sprintf(`
node: {name: "{node}"}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
vms: [{name: small, memory: 16M, vcpus: %d, kernel: guest, boot-protocol: pvh, debug-exit: true}]
`, max(m.vcpus, 1))
	return s
}

// inspect looks at the node and at its VM.
func (m *shape) inspect(ctx context.Context, nodes []*qt.Managed) error {
	n := nodes[0]
	if err := n.AwaitAPI(ctx); err != nil {
		return err
	}
	is, err := client.Get[v1.Node](ctx, n.Client, "/v1/node")
	if err != nil {
		return err
	}
	want := "hello from a tiny guest"
	if m.vcpus > 1 {
		want = `rounds: [2-9]\d\s` // it may go on until all have stopped
	}
	return errors.Join(m.compare(&is.Machine), n.AwaitOutput(ctx, "small", want), n.AwaitOff(ctx, "small"))
}

// compare holds what a node says of its machine against what the machine is.
func (m *shape) compare(is *v1.Machine) error {
	s := m.WithDefaults(0)
	if is.CPUs != s.SMP {
		return fmt.Errorf("the node has %d CPUs, the machine %d", is.CPUs, s.SMP)
	}
	var size uint64
	var unit rune
	if _, err := fmt.Sscanf(s.Memory, "%d%c", &size, &unit); err != nil {
		return err
	}
	size <<= map[rune]int{'M': 20, 'G': 30}[unit]
	reserved := uint64(firmwareRAM)
	if size >= 3<<30 {
		reserved += 86 << 20 // for live restarts
	}
	if is.Memory > size || is.Memory < size-reserved-size/4096 { // the frame allocator has a byte for each frame
		return fmt.Errorf("the node has %d bytes of memory, the machine %d", is.Memory, size)
	}
	var cpus []int
	for _, part := range is.NUMA {
		cpus = append(cpus, len(part.CPUs))
		if each := size / uint64(len(m.nodes)); part.Memory > each || part.Memory < each-reserved {
			return fmt.Errorf("a NUMA node has %d bytes of memory, and not %d", part.Memory, each)
		}
	}
	if !slices.Equal(cpus, m.nodes) {
		return fmt.Errorf("the NUMA nodes have %d CPUs, and not %d", cpus, m.nodes)
	}
	return nil
}

// firmwareRAM is what firmware and the image keep for themselves at most.
const firmwareRAM = 64 << 20

// TestMachinesHoles: GRUB cuts holes into the memory, of which some end within a page. What is left
// is used, and a VM runs in it.
func TestMachinesHoles(t *testing.T) {
	tier.SoakOnly(t)
	m := prepared(t, greeting(qt.Case{CD: true}))
	tree := t.TempDir()
	folder := filepath.Join(tree, "boot", "grub")
	require.NoError(t, os.MkdirAll(folder, 0o755))
	command(t, 0, "cp", m.KernelPath, filepath.Join(tree, "boot", "ringo"))
	command(t, 0, "cp", m.InitrdPath, filepath.Join(tree, "boot", "ringo.bundle"))
	text := "serial\nterminal_output serial\ninsmod mmap\n"
	const holes, size = 40, 1<<20 + 0x234
	for i := range uint64(holes) {
		from := 512<<20 + i*(11<<20+0x567)
		text += fmt.Sprintf("cutmem %#x %#x\n", from, from+size)
	}
	text += "linux /boot/ringo\ninitrd /boot/ringo.bundle\nboot\n"
	require.NoError(t, os.WriteFile(filepath.Join(folder, "grub.cfg"), []byte(text), 0o644))
	command(t, 0, "grub-mkrescue", "-o", m.Disc, tree)
	_, out := powerOn(t, m, "stdio")
	require.NotEmpty(t, out.until("hello from a tiny guest"))
	found := regexp.MustCompile(`memory +(\d+) MiB`).FindSubmatch(out.all)
	require.NotNil(t, found)
	total, err := strconv.Atoi(string(found[1]))
	require.NoError(t, err)
	require.Less(t, total, 1024-holes)
	require.Greater(t, total, 1024-holes-firmwareRAM>>20)
}
