package vms

import (
	"fmt"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/version"
)

// missingCertificates returns the Secure Boot certificates that a VM lacks. It returns none for a VM without
// Secure Boot.
func (l *Local) missingCertificates(x *v1.VM) ([]string, error) {
	if !x.Latest().SecureBoot {
		return nil, nil
	}
	return l.Node.VMs.MissingCertificates(x.Name)
}

// EnrollCertificates gives Secure Boot of a stopped VM Microsoft's certificates of 2023.
func (s *Manager) EnrollCertificates(name string, o v1.EnrollCertificates, pre version.Precondition) (r v1.Enrollment, err error) {
	defer s.Locks.VM(name)()
	x, err := s.Lookup(name, pre)
	if err != nil {
		return r, err
	}
	if !x.Latest().SecureBoot {
		return r, errcode.Conflict.New("the VM "+name+" has no Secure Boot", "set secure-boot: true in its definition")
	}
	isOn := errcode.Conflict.New("the VM "+name+" is on", "shut it down first")
	if x.IsStarting() {
		return r, isOn
	}
	switch r.Certificates, err = s.missingCertificates(&x.VM); {
	case err != nil:
		return r, fmt.Errorf("VM %s: %w", name, err)
	case r.Certificates == nil:
		return r, nil
	case x.State != v1.StateStopped && x.State != v1.StateCreated:
		return v1.Enrollment{}, isOn
	case o.DryRun:
		return r, nil
	}
	v, unpin, err := s.Node.VMs.Pin(name)
	if err != nil {
		return v1.Enrollment{}, err
	}
	defer unpin()
	r.Certificates, err = v.NVRAM().EnrollCertificates()
	return r, err
}
