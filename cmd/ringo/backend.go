package main

import (
	"errors"
	"fmt"
	"slices"

	"ringo/nucleus"
	"ringo/svm"
	"ringo/vcpu"
	"ringo/vcpu/mitigation"
	"ringo/vmx"
)

// errNotVTX says that an option has no meaning on this processor.
var errNotVTX = errors.New("the options with= and without= choose features of VT-x, which this processor lacks; leave them out")

// lacks are the errors of a processor without usable VT-x or AMD-V.
var lacks = []error{svm.ErrNoSVM, svm.ErrNoNestedPaging, svm.ErrDisabled, vmx.ErrNoControl, vmx.ErrNoXSAVE, vmx.ErrDisabled}

// openBackend chooses the backend for this processor by CPUID and turns it on.
// The error says why there is none; the node then comes up without.
func openBackend(opt options) (vcpu.Backend, error) {
	b, err := chooseBackend(opt)
	nucleus.ProtectText()
	h, inVM := nucleus.Hypervisor()
	lacking := slices.ContainsFunc(lacks, func(e error) bool { return errors.Is(err, e) })
	if inVM && lacking && len(opt.with)+len(opt.without) == 0 {
		err = fmt.Errorf("%s. %w", h.NestingAdvice(), err)
	}
	return b, err
}

func chooseBackend(opt options) (vcpu.Backend, error) {
	if vmx.Present() {
		b, err := vmx.New(vmx.Options{
			Mitigations: opt.mitigations, PatchText: nucleus.PatchText,
			With: opt.with, Without: opt.without,
		})
		return enable("VT-x", b, err)
	}
	if len(opt.with)+len(opt.without) > 0 {
		return nil, errNotVTX
	}
	b, err := svm.New(svm.Options{Mitigations: opt.mitigations, PatchText: nucleus.PatchText, Emulated: opt.emulated})
	if errors.Is(err, svm.ErrNoSVM) {
		return nil, fmt.Errorf("CPUID 01H ECX bit 5 is clear: the processor has no VT-x; %w", err)
	}
	return enable("AMD-V", b, err)
}

// enable turns a backend on that was made without error.
func enable(name string, b vcpu.Backend, err error) (vcpu.Backend, error) {
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err := b.EnableCPU(); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return b, nil
}

// gapsOf returns the vulnerabilities that a backend leaves open. b may be nil.
func gapsOf(b vcpu.Backend) []mitigation.Gap {
	if k, ok := b.(interface{ Gaps() []mitigation.Gap }); ok {
		return k.Gaps()
	}
	return nil
}
