package image

import "strings"

// onlineOption says what Linux does with hot-added memory. Without it, Debian's kernel leaves that
// offline.
const onlineOption = "memhp_default_state"

// ForLinux is the request for a kernel that is known to be Linux: if memory can be hot-added, the
// command line has the guest use it, unless it has that option already.
func (r *Request) ForLinux() *Request {
	if r.Layout.Hotplug.Size == 0 {
		return r
	}
	end, quoted := 0, false // end is where the kernel's own options end: what follows -- is for init
	options := strings.FieldsFuncSeq(r.Cmdline, func(c rune) bool {
		quoted = quoted != (c == '"')
		return !quoted && (c == ' ' || c == '\t' || c == '\n')
	})
	for option := range options {
		if option == "--" {
			break
		}
		if name, _, _ := strings.Cut(option, "="); strings.ReplaceAll(name, "-", "_") == onlineOption {
			return r
		}
		end += strings.Index(r.Cmdline[end:], option) + len(option)
	}
	with := *r
	with.Cmdline = strings.TrimSpace(r.Cmdline[:end] + " " + onlineOption + "=online " + strings.TrimSpace(r.Cmdline[end:]))
	return &with
}
