package bundle

// MaxFaultTolerantVCPUs limits the vCPUs of a fault-tolerant VM, all of which stop for each checkpoint.
const MaxFaultTolerantVCPUs = 8

// checkFaultTolerance refuses the features with which a secondary could not
// resume from a checkpoint. The cluster checks the conditions on pools and
// networks.
func (v *VM) checkFaultTolerance(complain func(key string, err error, format string, args ...any)) {
	if !v.FaultTolerant {
		if v.SecondarySite != "" {
			complain("secondary-site", ErrValue, "it needs fault-tolerant: true")
		}
		return
	}
	refuse := func(format string, args ...any) { complain("fault-tolerant", ErrValue, format, args...) }
	if v.VCPUs > MaxFaultTolerantVCPUs {
		refuse("it allows up to %d vcpus, and this VM has %d", MaxFaultTolerantVCPUs, v.VCPUs)
	}
	if v.Nested {
		refuse("it cannot be combined with nested virtualization")
	}
	if v.Dynamic() {
		refuse("it cannot be combined with dynamic memory; remove memory-min and memory-max")
	}
	if len(v.PCI) > 0 {
		refuse("it cannot be combined with PCI passthrough")
	}
	if len(v.USB) > 0 {
		refuse("it cannot be combined with USB passthrough")
	}
	for i := range v.Disks {
		switch k := &v.Disks[i]; {
		case k.ReadOnly:
		case k.Volume == "":
			refuse("disk %d (%s) is writable, so it must be a volume of a cluster pool", i, k.Source())
		case k.Format == FormatQcow2:
			refuse("disk %d (%s) is writable, so it must be raw, not qcow2", i, k.Source())
		}
	}
}
