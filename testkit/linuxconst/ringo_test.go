package linuxconst

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

const root = "../.."

// area is some packages with the headers for them.
type area struct {
	packages  string // folders, separated by blanks
	headers   string // patterns below Linux's root
	registers string // files in which each constant needs a counterpart, or "none"
	prefixes  Prefixes
}

const x86Headers = "arch/x86/include/asm/msr-index.h arch/x86/include/asm/cpufeatures.h arch/x86/include/uapi/asm/processor-flags.h " +
	"arch/x86/include/asm/apicdef.h arch/x86/include/asm/mce.h arch/x86/include/asm/pgtable_types.h arch/x86/include/asm/trapnr.h " +
	"arch/x86/include/uapi/asm/debugreg.h arch/x86/include/uapi/asm/kvm_para.h arch/x86/include/asm/fpu/types.h "

var feature = []string{"X86_FEATURE_"}

// processor needs only what Debian's package of headers has.
var processor = []area{{
	packages: "x86", headers: x86Headers,
	registers: "control.go cpuid_basic.go cpuid_extended.go msr.go msr_amd.go msr_kvm.go rflags.go",
	prefixes: Prefixes{
		"MSR": {"MSR_IA32_", "MSR_", "MSR_AMD64_", "MSR_K7_", "MSR_K8_", "MSR_AMD_", "MSR_CORE_", "MSR_CORE_PERF_"}, "MSRAMD": {"MSR_AMD64_", "MSR_AMD_"},
		"CR": {"X86_CR"}, "EFER": {"EFER_"}, "Flag": {"X86_EFLAGS_"}, "Vector": {"X86_TRAP_"}, "XCR0": {"XFEATURE_MASK_"},
		"SpecCtrl": {"SPEC_CTRL_"}, "PredCmd": {"PRED_CMD_"}, "MiscEnable": {"MSR_IA32_MISC_ENABLE_"}, "KVM": {"KVM_"},
		"CPUID1ECX": feature, "CPUID1EDX": feature, "CPUID6EAX": feature, "CPUID7EBX": feature, "CPUID7ECX": feature, "CPUID7EDX": feature,
		"CPUID7S1EAX": feature, "CPUIDDS1EAX": feature, "CPUID80000001ECX": feature, "CPUID80000001EDX": feature,
		"CPUID80000008EBX": {"X86_FEATURE_AMD_", "X86_FEATURE_"}, "CPUID8000000AEDX": feature, "CPUID80000021EAX": feature,
	},
}, {
	packages: "svm", headers: x86Headers + "arch/x86/include/asm/svm.h arch/x86/include/uapi/asm/svm.h",
	registers: "exitcode.go intercept.go vmcb.go",
	prefixes:  Prefixes{"Exit": {"SVM_EXIT_"}, "Intercept": {"INTERCEPT_"}},
}, {
	packages: "vmx x86/vmcs", headers: x86Headers + "arch/x86/include/asm/vmx*.h arch/x86/include/uapi/asm/vmx.h",
	registers: "control.go field.go reason.go",
	prefixes: Prefixes{
		"Field": {"", "VM_"}, "ExitReason": {"EXIT_REASON_"}, "Pin": {"PIN_BASED_"}, "Primary": {"CPU_BASED_"}, "Secondary": {"SECONDARY_EXEC_", "SECONDARY_EXEC_ENABLE_"},
		"Exit": {"VM_EXIT_"}, "Entry": {"VM_ENTRY_"}, "MSR": {"MSR_IA32_"}, "msr": {"MSR_IA32_"}, "arch": {"ARCH_CAP_"},
	},
}, {
	packages: "nucleus vcpu/apic", headers: x86Headers + "include/acpi/actbl*.h",
	registers: "nucleus/apic.go",
	prefixes:  Prefixes{"apic": {"APIC_"}},
}, {
	packages:  "devices/passthrough drivers/cpupower drivers/pci drivers/nvme",
	headers:   x86Headers + "include/uapi/linux/pci_regs.h include/linux/nvme.h",
	registers: "nvme/registers.go",
	prefixes:  Prefixes{"reg": {"NVME_REG_"}, "admin": {"nvme_admin_"}, "cmd": {"nvme_cmd_"}},
}}

func TestProcessor(t *testing.T) { compare(t, "linux-headers", processor) }

func readHeaders(t *testing.T, folder, patterns string) *Headers {
	t.Helper()
	linux := filepath.Join(root, "build/cache", folder)
	if _, err := os.Stat(linux); err != nil {
		tier.Missing(t, "make need-"+folder+" fetches Linux's headers:", err)
	}
	var texts []string
	for pattern := range strings.FieldsSeq(patterns) {
		names, _ := filepath.Glob(filepath.Join(linux, pattern))
		require.NotEmpty(t, names, pattern)
		for _, name := range names {
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			texts = append(texts, string(text))
		}
	}
	return ParseHeaders(texts...)
}

func compare(t *testing.T, folder string, areas []area) {
	source := NewSource(root)
	for _, a := range areas {
		checker := NewChecker(readHeaders(t, folder, a.headers), a.prefixes)
		for dir := range strings.FieldsSeq(a.packages) {
			equal := 0
			for _, k := range source.Constants(dir) {
				complete := slices.ContainsFunc(strings.Fields(a.registers), func(name string) bool { return strings.HasSuffix(k.At.Filename, "/"+name) })
				switch err := checker.Check(k); {
				case err == nil && !slices.Contains([]string{"", None}, checker.Counterpart(k)):
					equal++
				case err != nil && (complete || !errors.Is(err, ErrUnmatched)):
					t.Errorf("%v: %s: %v", k.At, k.Name, err)
				}
			}
			t.Logf("%s: %d constants equal Linux's", dir, equal)
			if equal == 0 {
				t.Errorf("%s: nothing was compared", dir)
			}
		}
	}
}

func TestVMCB(t *testing.T) {
	source, checker := NewSource(root), NewChecker(readHeaders(t, "linux-headers", "arch/x86/include/asm/svm.h"), nil)
	for ours, theirs := range map[string]string{"ControlArea": "vmcb_control_area", "SaveArea": "vmcb_save_area", "SegmentRegister": "vmcb_seg"} {
		for _, f := range source.Offsets("svm", ours) {
			if err := checker.CheckOffset(f, theirs); err != nil {
				t.Errorf("%v: %s: %v", f.At, f.Name, err)
			}
		}
	}
}

// drivers need headers that only Debian's source package has.
var drivers = []area{
	{packages: "drivers/acpipm", headers: "include/acpi/actbl.h drivers/acpi/acpica/aclocal.h"},
	{packages: "drivers/ahci", headers: "drivers/ata/ahci.h include/linux/ata.h", registers: "registers.go"},
	{
		packages: "drivers/e1000", registers: "registers.go",
		headers: "drivers/net/ethernet/intel/igb/e1000_*.h drivers/net/ethernet/intel/e1000e/regs.h drivers/net/ethernet/intel/e1000e/defines.h drivers/net/ethernet/intel/e1000e/82571.h include/uapi/linux/pci_regs.h",
		prefixes: Prefixes{
			"reg": {"E1000_"}, "ctrl": {"E1000_CTRL_"}, "status": {"E1000_STATUS_"}, "icr": {"E1000_ICR_"}, "rctl": {"E1000_RCTL_"},
			"tctl": {"E1000_TCTL_"}, "rxcsum": {"E1000_RXCSUM_"}, "gpie": {"E1000_GPIE_"},
		},
	},
	{packages: "drivers/iommu", headers: "drivers/iommu/amd/amd_iommu_types.h drivers/iommu/intel/iommu.h", registers: "vtd_registers.go amd_unit.go"},
	{packages: "drivers/vmxnet3 devices/vmxnet3", headers: "drivers/net/vmxnet3/*_defs.h"},
	{
		packages: "internal/scsiproto drivers/scsi drivers/pvscsi drivers/virtio/scsi devices/scsi devices/pvscsi devices/virtio/scsihost",
		headers:  "include/scsi/scsi*.h drivers/scsi/vmw_pvscsi.h include/uapi/linux/virtio_scsi.h",
	},
	{packages: "drivers/usb drivers/usb/registry drivers/usb/storage", headers: "include/uapi/linux/usb/ch9.h include/uapi/linux/usb/ch11.h include/linux/usb/storage.h"},
}

func TestDrivers(t *testing.T) {
	tier.Long(t)
	compare(t, "linux-source", drivers)
}

// TestEveryCommentIsChecked: a package that names counterparts belongs to an area.
func TestEveryCommentIsChecked(t *testing.T) {
	var checked []string
	for _, a := range slices.Concat(processor, drivers) {
		checked = append(checked, strings.Fields(a.packages)...)
	}
	tier.DependsOn(t, root)
	out, err := exec.Command("git", "-C", root, "grep", "-lE", `^\s*(const )?\w+( +[[:alnum:].]+)? += .*(//|;) Linux: [A-Z0-9]`, "--", "*.go", ":!*_test.go").Output()
	if err != nil {
		t.Skip("this is no git checkout:", err)
	}
	for file := range strings.FieldsSeq(string(out)) {
		require.Contains(t, checked, filepath.Dir(file))
	}
}
