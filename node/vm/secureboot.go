package vm

import (
	"errors"
	"fmt"
	"sync"

	"ringo/boot/firmware/secureboot"
	"ringo/hv"
	"ringo/machine/nvram"
	"ringo/node/log"
)

// inspecting bounds the memory of MissingCertificates, which copies a flash for any user who asks.
var inspecting sync.Mutex

// secureBootVariables returns the record, without variables unless a start with Secure Boot would use
// them. Such a start otherwise takes the template, which has all certificates.
func secureBootVariables(content []byte) (r nvram.Record, err error) {
	if r, err = nvram.Decode(content); !r.SecureBoot {
		r.Variables = nil
	}
	return r, err
}

// MissingCertificates returns the names of Microsoft's certificates of 2023 that Secure Boot lacks, in
// a VM on this node or a stopped HA VM.
func (m *Manager) MissingCertificates(name string) ([]string, error) {
	v, end, err := m.Inspect(name)
	if err != nil {
		return nil, err
	}
	defer end()
	if c := m.ha.member(); c != nil && v != m.lookup(name) { // a stand-in
		content, err := c.PeekNVRAM(name)
		if err != nil {
			return nil, err
		}
		v.machine().NVRAM().Set(content)
	}
	inspecting.Lock()
	defer inspecting.Unlock()
	content, err := v.nvram.Get()
	if err != nil {
		return nil, err
	}
	r, err := secureBootVariables(content)
	if r.Variables == nil {
		return nil, err
	}
	return secureboot.Missing(r.Variables)
}

// EnrollCertificates adds the MissingCertificates of a stopped VM, and returns their names once they are
// stored. After an error the VM has its former variables.
func (n *NVRAM) EnrollCertificates() (added []string, err error) {
	v := n.vm
	err = v.operate(func() error {
		m := v.machine()
		if s := m.State(); IsOn(s) || s == hv.StateCrashed {
			return fmt.Errorf("%w; shut it down first", ErrRunning)
		}
		before, err := n.Get()
		if err = errors.Join(err, v.Busy()); err != nil {
			return err
		}
		var after []byte
		if after, added, err = withCertificates(before); err != nil || added == nil {
			return err
		}
		m.NVRAM().Set(after)
		if err := n.Sync(); err != nil {
			m.NVRAM().Set(before)
			n.Flush() // the write may have taken effect
			return err
		}
		n.replacements.Add(1)
		v.log.Logf(log.LevelInfo, "VM %s: Secure Boot has Microsoft's certificates of 2023 now", v.Name())
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("VM %s: %w", v.Name(), err)
	}
	return added, nil
}

func withCertificates(content []byte) (_ []byte, added []string, err error) {
	r, err := secureBootVariables(content)
	if r.Variables == nil {
		return nil, nil, err
	}
	if added, err = secureboot.Enroll(r.Variables); err != nil {
		return nil, nil, err
	}
	if content, err = r.Encode(); err != nil {
		return nil, nil, err
	}
	if err := CheckNVRAM(content); err != nil {
		return nil, nil, fmt.Errorf("its UEFI variables have no room for the certificates: %w", err)
	}
	return content, added, nil
}
