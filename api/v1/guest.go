package v1

// Limits of the operations in a guest, in bytes.
const (
	MaxGuestInput  = 32 << 10  // a command's standard input
	MaxGuestOutput = 256 << 10 // a command's standard output, and likewise its standard error
	MaxGuestFile   = 1 << 30
)

// Guest is what a VM's guest agent last reported. Do not trust it: the guest
// can claim anything.
type Guest struct {
	OS          string            `json:"os,omitempty" doc:"name and version of the operating system"`
	Kernel      string            `json:"kernel,omitempty"`
	FileSystems []GuestFileSystem `json:"file-systems,omitempty" doc:"up to 64, without read-only images"`
}

// GuestFileSystem is a mounted file system of a guest.
type GuestFileSystem struct {
	Path string `json:"path" doc:"the mount point"`
	Type string `json:"type"`
	Size uint64 `json:"size" doc:"bytes, without those reserved for root"`
	Free uint64 `json:"free" doc:"bytes"`
}

// GuestPassword is the body of POST /v1/vms/NAME/guest/password.
type GuestPassword struct {
	User     string `json:"user" minLength:"1" maxLength:"256"`
	Password string `json:"password" doc:"in plain text; the node does not keep it"`
}

// GuestCommand is the body of POST /v1/vms/NAME/guest/processes.
type GuestCommand struct {
	Command []string `json:"command" minItems:"1" maxItems:"256" doc:"the program and its arguments; no shell reads them"`
	Stdin   []byte   `json:"stdin,omitempty" doc:"up to 32 KiB"`
}

// GuestProcess is a program that the guest agent has started.
type GuestProcess struct {
	PID       int64  `json:"pid"`
	Exited    bool   `json:"exited" doc:"only the first answer after the end has this, and the output; then the process is unknown"`
	ExitCode  int64  `json:"exit-code"`
	Signal    int64  `json:"signal,omitempty" doc:"the signal, or on Windows the exception, that has ended it"`
	Stdout    []byte `json:"stdout,omitempty"`
	Stderr    []byte `json:"stderr,omitempty"`
	Truncated bool   `json:"truncated,omitempty" doc:"the output has lost what followed its first 256 KiB"`
}
