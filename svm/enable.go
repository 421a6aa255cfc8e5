package svm

import (
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu/mitigation"
	"ringo/vcpu/stub"
	"ringo/x86"
)

var (
	// ErrNoSVM says that the processor has no AMD-V.
	ErrNoSVM = errors.New("the processor has no SVM (AMD-V)")
	// ErrNoNestedPaging says that it has no nested paging, which Ringo needs.
	ErrNoNestedPaging = errors.New("the processor has no nested paging")
	// ErrDisabled says that the firmware has disabled SVM.
	ErrDisabled = errors.New("SVM is disabled by the firmware")
)

// enableStatus is how EnableCPU ended on a CPU.
type enableStatus uint32

const (
	statusOff enableStatus = iota
	statusOn
	statusLocked // VM_CR.SVMDIS is set and locked
)

// cpuPages is what a CPU needs: the host state save area and the VMCB for
// VMSAVE.
const cpuPages = 2 * pageSize

// hostASIDs, hostFeatures and hostRegisters are for enableThisCPU, which takes no
// argument.
var (
	hostASIDs     uint32
	hostFeatures  uint32
	hostRegisters [16]mitigation.Bits // to the first without a number
	hostRefused   atomic.Uint32       // a bit for each of them that a CPU did not take
)

// EnableCPU turns SVM on, on every running CPU at once, because a goroutine
// does not stay on one. Calling it again, as for each CPU, does nothing more.
func (b *Backend) EnableCPU() error {
	b.lock.Lock()
	defer b.lock.Unlock()
	if b.enabled {
		return nil
	}
	hostImage = stub.HostImage()
	hostASIDs, hostFeatures = b.cpu.asids, b.features
	copy(hostRegisters[:], b.registers)
	hostSSBD = b.cpu.ssbdBits()
	for i := range uint32(nucleus.CPUs()) {
		p := cpuRecord(nucleus.VendorOf(i))
		if p.hostVMCB == 0 {
			pa, err := allocContiguous(cpuPages)
			if err != nil {
				return fmt.Errorf("host save area of CPU %d, %d bytes: %w", i, cpuPages, err)
			}
			p.hostSave, p.hostVMCB = uint64(pa), uint64(pa)+pageSize
		}
		p.number = i
	}
	nucleus.SetClearIdle(b.mitigations.Has("VERW") && b.cpu.threads > 1)
	nucleus.SetGuestRun(run)
	nucleus.SetGuestWanted(wanted)
	nucleus.OnEachCPU(enableThisCPU)
	for i := range uint32(nucleus.CPUs()) {
		if s := enableStatus(cpuRecord(nucleus.VendorOf(i)).status); s != statusOn {
			return fmt.Errorf("CPU %d: VM_CR.SVMDIS and VM_CR.LOCK are set: %w; "+
				"enable SVM, AMD-V or virtualization in the firmware's setup", i, ErrDisabled)
		}
	}
	b.refused = mitigation.Refused(hostRefused.Load(), b.registers)
	b.findCores()
	b.enabled = true
	return nil
}

// findCores notes which CPUs share a register for speculative store bypass.
func (b *Backend) findCores() {
	first := map[uint32]uint32{}
	for i := range uint32(nucleus.CPUs()) {
		p := cpuRecord(nucleus.VendorOf(i))
		p.core = i
		if hostSSBD.MSR == x86.MSRLSCfg && b.cpu.sharesLSCfg() {
			p.core = coreOf(first, p.apicID, i)
		}
	}
}

// coreOf returns the first CPU of the core that one is of, where a core has two threads. first
// has those that are known.
func coreOf(first map[uint32]uint32, apicID, cpu uint32) uint32 {
	if _, known := first[apicID>>1]; !known {
		first[apicID>>1] = cpu
	}
	return first[apicID>>1]
}

// enableThisCPU runs in the nucleus on each CPU (APM volume 2, section 15.4
// "Enabling SVM").
func enableThisCPU() {
	p := cpuRecord(nucleus.VendorCPU())
	vmcr := reg.ReadMSR(x86.MSRVMCR)
	if vmcr&x86.VMCRSVMDIS != 0 {
		if vmcr&x86.VMCRLock != 0 {
			p.status = uint32(statusLocked)
			return
		}
		reg.WriteMSR(x86.MSRVMCR, vmcr&^x86.VMCRSVMDIS)
	}
	efer := reg.ReadMSR(x86.MSREFER) | x86.EFERSVME
	if hostFeatures&featureAutoIBRS != 0 {
		efer |= x86.EFERIBRS // VMRUN keeps it for the host
	}
	reg.WriteMSR(x86.MSREFER, efer)
	for i := range hostRegisters {
		r := &hostRegisters[i]
		if r.MSR == 0 {
			break
		}
		if !nucleus.SetMSRBits(r.MSR, r.Bits) {
			hostRefused.Or(1 << i)
		}
	}
	_, b, _, _ := reg.CPUID(x86.CPUIDVersion, 0)
	p.apicID = b >> 24
	reg.WriteMSR(x86.MSRVMHSavePA, p.hostSave)
	vmsaveHost(p.hostVMCB)
	p.asid.initASID(hostASIDs)
	if hostFeatures&featureXSAVE != 0 {
		p.hostXCR0 = nucleus.HostXCR0()
	}
	if hostFeatures&featureRDTSCP != 0 {
		p.tscAux = reg.ReadMSR(x86.MSRTSCAux)
	}
	if hostFeatures&featureTSCRatio != 0 {
		p.tscRatio = reg.ReadMSR(x86.MSRTscRatio)
	}
	p.status = uint32(statusOn)
}
