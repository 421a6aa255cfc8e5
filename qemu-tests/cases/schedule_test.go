package cases

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"

	"ringo/ctl/try/emulator"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"

	"github.com/stretchr/testify/require"
)

// quickSuite names the tests on emulated machines that "make test" runs: each
// subsystem once. All others are left to "make test-all". A test that is added here
// must assert no wall-clock limit, and "make test" must stay within 15 minutes.
var quickSuite = []string{
	// The Go runtime at CPL 0, and both vendors' backends.
	"TestCases/nucleus-2",
	"TestCases/conformance-2",
	"TestCases/bochs-conformance-1",
	// The time and memory of a boot.
	"TestFootprint",
	// Management work yields to guests.
	"TestCases/background",
	// vCPUs in parallel.
	"TestCases/tiny-smp",
	// Linux guests: vCPUs and NICs.
	"TestCases/linux-cloud-2-on-1",
	"TestCases/linux-uplinks",
	// Firmware for guests, with screen and keyboard.
	"TestCases/screen-uefi",
	// The host's drivers, behind an IOMMU.
	"TestCases/iommu-disks",
	"TestCases/iommu-nics-virtio",
	// Boot by UEFI and by BIOS, and the console on screen and keyboard.
	"TestCases/uefi-volume",
	"TestCases/stick",
	"TestScreenLogin",
	// Live migration, a guest saved on one vendor and resumed on the other, and failover. The nodes are driven through their API.
	"TestCases/nodes-move",
	"TestCases/move-svm-vmx-tiny",
	"TestCases/nodes-cluster",
}

// scheduled holds the names of the tests that have called schedule.
var scheduled sync.Map

// schedule begins every test that runs an emulator. It skips the test if the tier
// leaves it out, and otherwise runs it in parallel with the others. A test with
// subtests calls t.Parallel, and each subtest calls schedule.
func schedule(t *testing.T) {
	t.Helper()
	scheduled.Store(t.Name(), true)
	if testing.Short() {
		t.Skip("-short leaves out emulated machines")
	}
	if !slices.Contains(quickSuite, t.Name()) {
		tier.Long(t)
	}
	t.Parallel()
}

// TestQuickSuiteRunsNoLinuxInParallel keeps a fault of QEMU out of "make test". Linux patches
// its code while it boots. If another of its vCPUs runs in parallel, QEMU can keep the temporary
// INT3 for ever, and the guest hangs (docs/internals/emulators.md).
func TestQuickSuiteRunsNoLinuxInParallel(t *testing.T) {
	for _, s := range Cases() {
		_, linux := s.Files["vmlinuz"]
		if linux && s.SMP >= qt.ForGuests(qt.QEMU, 2) && slices.Contains(quickSuite, "TestCases/"+s.Name) {
			require.NotRegexp(t, `vcpus: ([2-9]|\d\d)`, s.Config, s.Name)
		}
	}
}

// reserve waits until the test may start n emulators of its own. Lab.Run does that
// by itself.
func reserve(t *testing.T, n int) {
	free, queued := qt.TakeSlots(n)
	t.Cleanup(free)
	t.Attr("queued", queued.String())
}

// runScheduled runs the tests and returns the exit code. The slots bound the load, so
// all tests may wait at once; with go test's own bound, two that wait for a slot would
// hold up those that need none.
func runScheduled(m *testing.M) int {
	_ = flag.Set("test.parallel", "1000") // the command line is parsed later, and wins
	if err := checkAccel(); err != nil {
		fmt.Printf("ACCEL=%s: %v\n", accel, err)
		return 1
	}
	code := m.Run()
	if flag.Lookup("test.run").Value.String() != "" || flag.Lookup("test.skip").Value.String() != "" || flag.Lookup("test.list").Value.String() != "" {
		return code
	}
	for _, name := range quickSuite {
		if _, ok := scheduled.Load(name); !ok {
			fmt.Printf("quickSuite names %s, which is not a test on an emulated machine\n", name)
			code = 1
		}
	}
	return code
}

// checkAccel refuses an accelerator that this PC lacks.
func checkAccel() error {
	switch accel {
	case "tcg":
		return nil
	case "kvm":
		return emulator.CheckKVM("/")
	}
	return errors.New("expected kvm or tcg")
}

func TestMain(m *testing.M) { os.Exit(runScheduled(m)) }
