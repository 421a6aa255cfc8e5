package bundle

import (
	"bytes"
	"slices"
	"strings"
)

// userDataStarts are the first characters by which cloud-init knows the format of user
// data. It ignores case and leading white space.
var userDataStarts = []string{
	"#cloud-config", "#!", "#include", "#cloud-boothook", "#part-handler", "#upstart-job", "## template: jinja",
}

// documentFile parses the name of a file for cloud-init. check returns why
// cloud-init will not read the file's content, or "".
func (f field) documentFile(check func([]byte) string) string {
	name := f.file()
	if name == "" || f.d.files == nil { // Make has not read the files yet
		return name
	}
	if e, ok := f.d.files.lookup(name); ok && e.kind == kindFile {
		f.noteIgnored(check(e.data))
	}
	return name
}

// noteIgnored warns that cloud-init will not read a document. That is only a
// note, because another program in the guest may read it. The note never quotes
// the content, which may be secret.
func (f field) noteIgnored(why string) {
	if why != "" {
		f.note("cloud-init will not read it: %s", why)
	}
}

// wrongEncoding finds UTF-16, with or without a byte-order mark.
func wrongEncoding(data []byte) string {
	if len(data) < 4 {
		return ""
	}
	mark := string(data[:2])
	if mark == "\xff\xfe" || mark == "\xfe\xff" || data[1]|data[3] == 0 && data[0] != 0 || data[0]|data[2] == 0 && data[1] != 0 {
		return "it is in UTF-16; save it as UTF-8 without a byte-order mark"
	}
	return ""
}

// ignoredUserData returns why cloud-init will take user data for none of its formats.
func ignoredUserData(data []byte) string {
	const gzip, searched = "\x1f\x8b", 4096
	if bytes.HasPrefix(data, []byte(gzip)) {
		return ""
	}
	if why := wrongEncoding(data); why != "" {
		return why
	}
	data = bytes.TrimSpace(data)
	head := strings.ToLower(string(data[:min(len(data), searched)]))
	switch {
	case strings.HasPrefix(head, "\uFEFF"):
		return "it begins with a byte-order mark; save it as UTF-8 without one"
	case head == "", strings.Contains(head, "mime-version:"),
		slices.ContainsFunc(userDataStarts, func(s string) bool { return strings.HasPrefix(head, s) }):
		return ""
	}
	return "its first line names no format; begin a cloud-config with #cloud-config, a script with #!"
}
