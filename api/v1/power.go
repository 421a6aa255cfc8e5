package v1

// GuestShutdown is the body of POST /v1/vms/NAME/shutdown-and-wait and /v1/vms/NAME/reboot.
type GuestShutdown struct {
	Timeout int  `json:"timeout,omitempty" minimum:"0" maximum:"7200" doc:"seconds that the guest has to shut down. Default: the VM's shutdown-timeout"`
	Force   bool `json:"force,omitempty" doc:"power the VM off after the timeout, instead of failing; the guest may lose data"`
}

// SavedState is the name of the snapshot from which a hibernated VM resumes.
const SavedState = "saved+state"

// ReasonHibernated is the reason that a hibernated VM gives for its state.
const ReasonHibernated = "hibernated"

// The values of Boot.From.
const (
	BootDisk    = "disk"
	BootCDROM   = "cdrom"
	BootNetwork = "network"
	BootSetup   = "setup"
)

// BootTargets returns all values of Boot.From.
func BootTargets() []string { return []string{BootCDROM, BootDisk, BootNetwork, BootSetup} }

// Boot is the body of POST /v1/vms/NAME/boot.
type Boot struct {
	From string `json:"from" enum:"cdrom,disk,network,setup" doc:"what the firmware tries first, until the guest's first reset; setup opens that of UEFI"`
}
