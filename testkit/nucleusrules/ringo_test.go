package nucleusrules

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// nmiBound is the stack below the saved registers that nmiCommon gives its
// fake g.
const nmiBound = 8192

// gateFrame is what an interrupt gate and the stub of the vector push: SS,
// RSP, RFLAGS, CS, RIP, error code, vector.
const gateFrame = 7 * 8

// spillSpace is what a CPU keeps free above its nucleus stack.
const spillSpace = 64

// ringoRules is what the walk has to know of the real image.
func ringoRules(sizes map[string]int) *Rules {
	room := func(name string) int { return sizes[name] - sizes["stackGuard"] }
	nucleus := room("nucleusStack") - spillSpace
	return &Rules{
		Roots: []Root{
			{Name: "ringo/nucleus.syscallEntry.abi0", Other: nucleus},
			{Name: "ringo/nucleus.callQuick.abi0", Other: nucleus},
			{Name: "irqCommon", Stack: room("istStack"), Used: gateFrame, Other: nucleus},
			{Name: "trapCommon", Stack: room("istStack"), Used: gateFrame, Other: nucleus},
			{Name: "pfCommon", Stack: room("istStack"), Used: gateFrame, Other: nucleus},
			{Name: "nmiCommon", Stack: nmiBound, Used: gateFrame, Other: nucleus},
			{Name: "ringo/nucleus.apEntry.abi0", Other: nucleus},
			{Name: "ringo/nucleus.entry.abi0", Early: true, Other: room("bootStackSize")},
		},
		Ends: []string{
			"ringo/nucleus.fatal", "ringo/nucleus.fatalInside", "ringo/nucleus.fatalThread", "fatalTrap",
			"ringo/nucleus.beginReport", "ringo/nucleus.finish", "ringo/nucleus.outOfMemory",
			"_rt0_amd64_linux", "ringo/nucleus.jumpThrough.abi0", "ringo/nucleus.jumpStub.abi0",
		},
		Leaves: []string{"resumeAX"},
		Variables: map[string][]string{
			"ringo/nucleus.syscallFn":       {"ringo/nucleus.serveSyscall"},
			"ringo/nucleus.quickFn":         {"ringo/nucleus.quickEnter"},
			"ringo/nucleus.interruptFn":     {"ringo/nucleus.threadInterrupt"},
			"ringo/nucleus.trapFn":          {"ringo/nucleus.threadTrap"},
			"ringo/nucleus.pageFaultFn":     {"ringo/nucleus.pageFault"},
			"ringo/nucleus.nmiFn":           {"ringo/nucleus.nmi"},
			"ringo/nucleus.guestRunFn":      {"ringo/svm.run", "ringo/vmx.run"},
			"ringo/nucleus.guestLeaveFn":    {"ringo/vmx.leave"},
			"ringo/nucleus.guestWantedFn":   {"ringo/svm.wanted", "ringo/vmx.wanted"},
			"ringo/nucleus.microcodeRead":   {"ringo/nucleus/reg.ReadMSR"},
			"ringo/nucleus.microcodeWrite":  {"ringo/nucleus.WriteMSRSafe"},
			"ringo/nucleus.microcodeCPUID":  {"ringo/nucleus/reg.CPUID"},
			"ringo/nucleus.microcodeBefore": {"ringo/nucleus/reg.WriteBack"},
			"ringo/nucleus.microcodeAfter":  {"ringo/nucleus.flushLocal"},
			"ringo/nucleus.mtrrRead":        {"ringo/nucleus/reg.ReadMSR"},
			"ringo/nucleus.mtrrWrite":       {"ringo/nucleus.WriteMSRSafe"},
			"ringo/nucleus.tscRead":         {"ringo/nucleus/reg.ReadMSR"},
			"ringo/nucleus.tscWrite":        {"ringo/nucleus/reg.WriteMSR"},
			"ringo/nucleus.bankRead":        {"ringo/nucleus/reg.ReadMSR"},
			"ringo/nucleus.bankWrite":       {"ringo/nucleus/reg.WriteMSR"},
			"ringo/nucleus.callFn": {
				"ringo/svm.enableThisCPU", "ringo/vmx.enableThisCPU",
				"ringo/vmx.releaseThisCPU", "ringo/nucleus.PollErrors", "ringo/nucleus.PollSources",
				"ringo/nucleus.checkAdjust", "ringo/nucleus.compareCounters", "ringo/nucleus.takeSample", "ringo/nucleus.changeClock",
				"ringo/nucleus.accessRegister", "ringo/nucleus.remapOnCPU0", "ringo/nucleus.flushGlobal",
			},
		},
		Parameters: []string{
			"ringo/nucleus.eachFree", "ringo/nucleus.eachRAM", "ringo/nucleus.eachWord", "ringo/nucleus.addFree.func2",
			"ringo/vcpu/apic.Send", "ringo/vcpu/apic.deliver", "ringo/vcpu/apic.accept",
			"ringo/vcpu/loop.Hypercall", "ringo/vcpu/loop.flushTLBs",
		},
		Extended: []string{
			"irqCommon", "trapCommon", "resumeAX",
			"ringo/svm.leaveVectors.abi0", "ringo/svm.enterVectors.abi0", "ringo/svm.fxsave.abi0", "ringo/svm.fxrstor.abi0",
			"ringo/svm.forgetFPUPointers.abi0",
			"ringo/vmx.leaveVectors.abi0", "ringo/vmx.enter.abi0", "ringo/vmx.exited",
		},
		// 32 calls that fill the return stack buffer (the backends' mitigations).
		Patched: map[string]int{"ringo/svm.enter.abi0": 32 * returnAddress, "ringo/vmx.enter.abi0": 32 * returnAddress},
	}
}

// mustReach are functions without which the walk would be blind.
var mustReach = []string{
	"ringo/nucleus.serveSyscall", "ringo/nucleus.threadInterrupt", "ringo/nucleus.threadTrap",
	"ringo/nucleus.pageFault", "ringo/nucleus.nmi", "ringo/nucleus.apMain", "ringo/nucleus.bootMain",
	"ringo/nucleus.schedule", "resumeAX", "ringo/svm.run", "ringo/svm.enter.abi0", "ringo/svm.enableThisCPU",
	"ringo/vmx.run", "ringo/vmx.enter.abi0", "ringo/nucleus.Notify", "ringo/vmx.enableThisCPU", "ringo/vmx.releaseThisCPU",
}

// imageFlags are those with which the Makefile builds the image.
func imageFlags(t *testing.T) []string {
	calls, err := filepath.Abs("../../cmd/ringo/calls.pgo")
	require.NoError(t, err)
	text, err := os.ReadFile("../../cmd/ringo/build.flags")
	require.NoError(t, err)
	flags := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return !strings.HasPrefix(line, "-") })
	link, err := os.ReadFile("../../cmd/ringo/link.flags")
	require.NoError(t, err)
	return append(flags, "-ldflags="+strings.TrimSpace(string(link)), "-pgo="+calls)
}

func TestRingo(t *testing.T) {
	if testing.Short() {
		t.Skip("links the image")
	}
	sizes, err := Constants("../../nucleus", "nucleusStack", "istStack", "stackGuard", "bootStackSize")
	require.NoError(t, err)
	rules := ringoRules(sizes)
	image := link(t, "ringo/cmd/ringo", imageFlags(t)...)
	r, err := Check(image, rules)
	require.NoError(t, err)
	for _, f := range r.Findings {
		t.Error(f)
	}
	require.False(t, image.HasFunction("ringo/nucleus.init"), "the nucleus runs before Go fills in its variables: each must begin with a constant")
	for _, name := range mustReach {
		require.Contains(t, r.Reached, name)
	}
	named := slices.Concat(rules.Leaves, rules.Parameters, rules.Extended, slices.Collect(maps.Keys(rules.Patched)))
	for _, name := range named {
		require.Contains(t, r.Reached, name, "ringoRules names it, but the walk does not come to it")
	}
	for variable, targets := range rules.Variables {
		if first := image.Holds(variable); first != "" {
			require.Contains(t, targets, first, variable)
		}
	}
	report(t, r)
}

// report logs what is no failure: stacks, and checks that stop the machine
// when they fail.
func report(t *testing.T, r *Report) {
	for _, d := range r.Depths {
		t.Logf("%s: %d of %d bytes of stack: %s", d.Root, d.Used, d.Limit, strings.Join(d.Chain, " -> "))
	}
	total := 0
	for _, name := range slices.Sorted(maps.Keys(r.Checks)) {
		total += r.Checks[name]
		t.Logf("%d checks of the compiler in %s", r.Checks[name], name)
	}
	t.Logf("%d functions, %d checks of the compiler", len(r.Reached), total)
}

// TestFunctionsForTheNucleus compares the functions that the project's source
// hands to the nucleus with those that ringoRules knows.
func TestFunctionsForTheNucleus(t *testing.T) {
	known := ringoRules(nil).Variables
	for call, variable := range map[string]string{
		"OnEachCPU": "ringo/nucleus.callFn", "SetGuestRun": "ringo/nucleus.guestRunFn", "SetGuestLeave": "ringo/nucleus.guestLeaveFn",
		"SetGuestWanted": "ringo/nucleus.guestWantedFn",
	} {
		given, err := Arguments("../..", "nucleus", call)
		require.NoError(t, err)
		require.NotEmpty(t, given)
		for _, name := range given {
			require.Contains(t, known[variable], name, "%s of the nucleus is called with it", call)
		}
	}
}
