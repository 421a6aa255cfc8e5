package imports

import (
	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/machine/nvram"
	"ringo/node/vm"
)

// planNVRAM encodes the source's UEFI variables for the new VM. It leaves them out, with a note, if they cannot be stored.
func (p *plan) planNVRAM(firmware bundle.Firmware) {
	source := p.vm.System
	if source.UEFIVariables == nil || firmware != bundle.FirmwareUEFI {
		return
	}
	record := nvram.Record{Variables: source.UEFIVariables, SecureBoot: source.SecureBoot}
	content, err := record.Encode()
	if err == nil {
		err = vm.CheckNVRAM(content)
	}
	if err != nil {
		p.Notes = append(p.Notes, vmimport.NoUEFIVariables+": "+advice.Text(err))
		return
	}
	p.nvram = content
}

// storeNVRAM gives the new VM the planned UEFI variables. The VM can start without them, so a failure is only reported.
func (j *job) storeNVRAM() {
	if j.plan.nvram == nil {
		return
	}
	v, err := j.Node.VMs.Find(j.plan.Name)
	if err == nil {
		err = v.NVRAM().Set(j.plan.nvram)
	}
	if err != nil {
		j.result = append(j.result, vmimport.NoUEFIVariables+": "+advice.Text(err))
	}
}
