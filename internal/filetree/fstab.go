package filetree

import (
	"cmp"
	"io"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/fileproto"
)

const maxFstab = 1 << 20

// mountLine is a line of /etc/fstab.
type mountLine struct {
	source, at, kind string
	options          []string
}

// diskless are the types of file systems whose content was never on the guest's disks. Others of that kind have a source
// that is no device.
var diskless = []string{"swap", "iso9660", "udf", "udf,iso9660", "nfs", "nfs4", "cifs", "smb3", "tmpfs", "proc", "sysfs", "devpts"}

// findLinux returns the tree that a Linux guest sees, or nil. A disk with just one file system needs no system on it.
func (t *Tree) findLinux() view {
	var fallback view
	for _, v := range t.readable() {
		for _, dir := range rootCandidates(v) {
			candidate := viewOf(v, dir)
			lines, found := candidate.readFstab()
			if !found && !candidate.has("/etc/os-release") {
				continue
			}
			// A snapshot or a copy of the root has an fstab too, but that names the original.
			if i := slices.IndexFunc(lines, func(l mountLine) bool { return l.at == "/" }); i >= 0 && sameFile(t.placeOf(lines[i]).file, dir) {
				return t.assemble(candidate)
			}
			if fallback == nil {
				fallback = candidate
			}
		}
	}
	if only := t.readable(); fallback == nil && len(only) == 1 && t.windows == nil && !t.hasUnreadable() {
		return viewOf(only[0], only[0].defaultDir())
	}
	if fallback == nil {
		return nil
	}
	return t.assemble(fallback)
}

// hasUnreadable reports whether some volume has content that cannot be read, and so may be the guest's root.
func (t *Tree) hasUnreadable() bool {
	return slices.ContainsFunc(t.volumes, func(v *Volume) bool { return v.Dir == "" && v.Type != "" && v.Type != "swap" })
}

func sameFile(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

// rootCandidates returns the folders of a volume that may be a system's root. With btrfs that is often a subvolume at
// the top, such as "@".
func rootCandidates(v *Volume) []string {
	dirs := []string{v.defaultDir()}
	if v.Type != "btrfs" {
		return dirs
	}
	entries, _ := os.ReadDir(v.Dir) // what cannot be listed has no candidates
	for _, e := range entries {
		if e.IsDir() {
			dirs = append(dirs, v.Dir+"/"+e.Name())
		}
	}
	return dirs
}

// assemble mounts into the view of a root what its fstab lists, in that file's order.
func (t *Tree) assemble(v view) view {
	root := v["/"].volume
	root.MountPoint = "/"
	lines, _ := v.readFstab()
	for _, l := range lines {
		at, err := v.resolve(l.at)
		if err != nil || at.path == "/" {
			continue // the guest could not mount it either, or it lies below a mount that is named as missing
		}
		switch {
		case l.has("bind") || l.has("rbind"):
			if source, err := v.resolve(l.source); err == nil {
				v[at.path] = source.place
			} else {
				v[at.path] = missing(l, reason(err))
			}
		case l.isDisk():
			mounted := t.placeOf(l)
			v[at.path] = mounted
			if mounted.volume != nil {
				mounted.volume.MountPoint = cmp.Or(mounted.volume.MountPoint, fileproto.Escape(at.path))
			}
		}
	}
	return v
}

func missing(l mountLine, why string) place {
	return place{problem: "the guest mounts " + fileproto.Escape(l.source) + " here: " + why}
}

// placeOf finds the file system of a line.
func (t *Tree) placeOf(l mountLine) place {
	source := canonicalSource(l.source)
	i := slices.IndexFunc(t.volumes, func(v *Volume) bool {
		return slices.ContainsFunc(v.Aliases, func(alias string) bool { return canonicalSource(alias) == source })
	})
	if i < 0 {
		return missing(l, "it is on none of the disks that can be read")
	}
	v := t.volumes[i]
	if v.Dir == "" {
		unreadable := missing(l, v.Problem)
		unreadable.volume = v
		return unreadable
	}
	subvolume, named := l.option("subvol")
	if !named {
		if id, numbered := l.option("subvolid"); numbered && id != "5" {
			return missing(l, "its subvolume has only a number; look for it in "+v.Name+":/")
		} else if numbered {
			return place{volume: v, file: v.Dir}
		}
		return place{volume: v, file: v.defaultDir()}
	}
	n, err := viewOf(v, v.Dir).resolve(subvolume)
	if err != nil {
		return missing(l, "its subvolume: "+reason(err))
	}
	return n.place
}

// canonicalSource gives one spelling to the names of a device that mount takes as the same.
func canonicalSource(source string) string {
	for folder, tag := range map[string]string{"uuid": "UUID", "label": "LABEL", "partuuid": "PARTUUID", "partlabel": "PARTLABEL"} {
		if value, ok := strings.CutPrefix(source, "/dev/disk/by-"+folder+"/"); ok {
			source = tag + "=" + value
		}
	}
	tag, value, tagged := strings.Cut(source, "=")
	if !tagged {
		return source
	}
	value = strings.Trim(value, `"'`)
	if strings.HasSuffix(tag, "UUID") {
		value = strings.ToLower(value)
	}
	return tag + "=" + value
}

func (l mountLine) has(option string) bool { return slices.Contains(l.options, option) }

func (l mountLine) option(name string) (value string, found bool) {
	for _, o := range l.options {
		if value, found = strings.CutPrefix(o, name+"="); found {
			return value, true
		}
	}
	return "", false
}

// isDisk reports whether the guest mounts a device by this line when it boots.
func (l mountLine) isDisk() bool {
	isDevice := strings.HasPrefix(l.source, "/dev/") || strings.Contains(l.source, "=")
	automatic := !l.has("noauto") || l.has("x-systemd.automount")
	return isDevice && automatic && !slices.Contains(diskless, l.kind)
}

func (v view) readFstab() (lines []mountLine, found bool) {
	n, err := v.resolve("/etc/fstab")
	if err != nil {
		return nil, false
	}
	if info, err := os.Lstat(n.file); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return nil, false
	}
	f, err := os.Open(n.file)
	if err != nil {
		return nil, false
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFstab))
	if err != nil {
		return nil, false
	}
	return parseFstab(string(text)), true
}

func parseFstab(text string) (lines []mountLine) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || !path.IsAbs(fields[1]) {
			continue
		}
		l := mountLine{source: unescapeOctal(fields[0]), at: path.Clean(unescapeOctal(fields[1])), kind: fields[2]}
		if len(fields) > 3 {
			l.options = strings.Split(unescapeOctal(fields[3]), ",")
		}
		lines = append(lines, l)
	}
	return lines
}

// unescapeOctal decodes the escapes of fstab, such as \040 for a space.
func unescapeOctal(field string) string {
	parts := strings.Split(field, `\`)
	text := parts[0]
	for _, part := range parts[1:] {
		digits := part[:min(len(part), 3)]
		if n, err := strconv.ParseUint(digits, 8, 8); err == nil && len(digits) == 3 {
			text += string([]byte{byte(n)}) + part[3:]
		} else {
			text += `\` + part
		}
	}
	return text
}
