package filetree

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/fileproto"
)

const (
	maxFstab = 1 << 20
	// maxMounts is Linux's own limit. Each recursive bind mount can double their number.
	maxMounts = 100_000
)

// mountLine is a line of /etc/fstab.
type mountLine struct {
	source, at, kind string
	options          []string
}

// diskless are the types of file systems whose content was never on the guest's disks. Others of that kind have a source
// that is no device.
var diskless = []string{"swap", "iso9660", "udf", "udf,iso9660", "nfs", "nfs4", "cifs", "smb3", "tmpfs", "proc", "sysfs", "devpts"}

// layered are the types of file systems that lie on the guest's disks, although their source is no path.
var layered = []string{"zfs", "overlay"}

const copyWarning = "its /etc/fstab names another file system as the root, so it may be a copy"

// findLinux returns the tree that a Linux guest sees. A disk with just one file system needs no system on it.
func (t *Tree) findLinux() (view, error) {
	var fallback view
	var fallbackLines []mountLine
	var unreadable error
	for _, v := range t.readable() {
		for _, dir := range rootCandidates(v) {
			candidate := viewOf(v, dir)
			lines, err := candidate.readFstab()
			if err != nil && !isAbsent(err) {
				unreadable = fmt.Errorf("/etc/fstab of %s cannot be read: %s", v.Name, reason(err).Text)
				continue
			}
			if err != nil && !candidate.has("/etc/os-release") {
				continue
			}
			// A snapshot or a copy of the root has an fstab too, but that names the original.
			if i := slices.IndexFunc(lines, mountLine.isRoot); i >= 0 && sameFile(t.placeOf(lines[i]).file, dir) {
				return t.assemble(candidate, lines), nil
			}
			if fallback == nil {
				fallback, fallbackLines = candidate, lines
			}
		}
	}
	only := t.readable()
	switch {
	case unreadable != nil: // that may be the root, and without its fstab each mount would be an empty folder
		return nil, unreadable
	case fallback != nil:
		if slices.ContainsFunc(fallbackLines, mountLine.isRoot) {
			root := fallback["/"].volume
			root.Warning = cmp.Or(root.Warning, copyWarning)
		}
		return t.assemble(fallback, fallbackLines), nil
	case len(only) == 1 && t.windows == nil && !t.hasUnreadable():
		return viewOf(only[0], only[0].defaultDir()), nil
	}
	return nil, errors.New("no root file system of Linux was found")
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

// assemble mounts into the view of a root what its fstab lists.
func (t *Tree) assemble(v view, lines []mountLine) view {
	v["/"].volume.MountPoint = "/"
	names := t.namesOfVolumes(lines)
	for _, l := range inMountOrder(lines) {
		at, err := v.resolve(l.at)
		if err != nil || at.path == "/" {
			continue // the guest could not mount it either, or it lies below a mount that is named as missing
		}
		switch {
		case l.isBind():
			v.bind(l, at.path)
		case !l.isDisk():
		case isMisnamed(l, t.volumeOf(l), names):
			v[at.path] = missing(l, because("it is not known which disk has that name"))
		default:
			mounted := t.placeOf(l)
			v[at.path] = mounted
			if mounted.volume != nil {
				mounted.volume.MountPoint = cmp.Or(mounted.volume.MountPoint, fileproto.Escape(at.path))
			}
		}
	}
	return v
}

// inMountOrder sorts lines as systemd does: each comes after those for the folders above it, and after those for the source
// of its bind mount. Otherwise their order stays.
func inMountOrder(lines []mountLine) (ordered []mountLine) {
	waiting := map[string][]mountLine{}
	for _, l := range lines {
		waiting[l.at] = append(waiting[l.at], l)
	}
	var reach func(folder string)
	reach = func(folder string) {
		if parent := path.Dir(folder); parent != folder {
			reach(parent)
		}
		here := waiting[folder]
		delete(waiting, folder) // first, since bind mounts may form a cycle
		for _, l := range here {
			if l.isBind() {
				reach(path.Clean(l.source))
			}
			ordered = append(ordered, l)
		}
	}
	for _, l := range lines {
		reach(l.at)
	}
	return ordered
}

// bind mounts a folder of the view at another path of it.
func (v view) bind(l mountLine, at string) {
	source, err := v.resolve(l.source)
	if err != nil {
		v[at] = missing(l, reason(err))
		return
	}
	added := view{at: source.place}
	if l.has("rbind") {
		for point, mounted := range v {
			if below, ok := strings.CutPrefix(point, strings.TrimSuffix(source.path, "/")+"/"); ok {
				added[path.Join(at, below)] = mounted
			}
		}
	}
	if len(v)+len(added) > maxMounts {
		added = view{at: missing(l, because("there are too many mounts"))}
	}
	maps.Copy(v, added)
}

// kernelName matches the names that Linux gives disks in the order in which it finds them, on each bus by itself.
var kernelName = regexp.MustCompile(`^/dev/(sd|vd|xvd|nvme)[^/]*$`)

// namesOfVolumes returns the sources by which some lines refer to each volume.
func (t *Tree) namesOfVolumes(lines []mountLine) map[*Volume][]string {
	names := map[*Volume][]string{}
	for _, l := range lines {
		if v := t.volumeOf(l); v != nil && !slices.Contains(names[v], l.source) {
			names[v] = append(names[v], l.source)
		}
	}
	return names
}

// isMisnamed reports whether a line must mean another volume than v, which may be nil. A volume's aliases assume that all
// disks are on one bus. That is wrong if the volume is of another type, or if the fstab has it under another name too.
// Only btrfs is commonly mounted twice.
func isMisnamed(l mountLine, v *Volume, names map[*Volume][]string) bool {
	if v == nil || v.Dir == "" || !kernelName.MatchString(l.source) {
		return false
	}
	want := families[l.kind]
	return want != "" && want != families[v.Type] || v.Type != "btrfs" && len(names[v]) > 1
}

// families has the types of file systems that one driver mounts, by their names in an fstab and from blkid.
var families = map[string]string{
	"ext2": "ext", "ext3": "ext", "ext4": "ext", "xfs": "xfs", "btrfs": "btrfs", "vfat": "fat", "msdos": "fat", "exfat": "exfat",
	"ntfs": "ntfs", "ntfs3": "ntfs", "ntfs-3g": "ntfs",
}

func missing(l mountLine, why fileproto.Failure) place {
	return place{problem: prefixed("the guest mounts "+fileproto.Escape(l.source)+" here: ", why)}
}

// volumeOf returns the first volume that has the name of a line's source, or nil.
func (t *Tree) volumeOf(l mountLine) *Volume {
	source := canonicalSource(l.source)
	i := slices.IndexFunc(t.volumes, func(v *Volume) bool {
		return slices.ContainsFunc(v.Aliases, func(alias string) bool { return canonicalSource(alias) == source })
	})
	if i < 0 {
		return nil
	}
	return t.volumes[i]
}

// placeOf finds the file system of a line.
func (t *Tree) placeOf(l mountLine) place {
	v := t.volumeOf(l)
	switch {
	case v == nil && !l.hasDevice():
		return missing(l, because("the helper mounts only partitions, disks and logical volumes"))
	case v == nil:
		return missing(l, because("it is on none of the disks that can be read"))
	}
	if v.Dir == "" {
		unreadable := missing(l, v.failure())
		unreadable.volume = v
		return unreadable
	}
	subvolume, named := l.option("subvol")
	if !named {
		if id, numbered := l.option("subvolid"); numbered && id != "5" {
			return missing(l, because("its subvolume has only a number; look for it in "+v.Name+":/"))
		} else if numbered {
			return place{volume: v, file: v.Dir}
		}
		return place{volume: v, file: v.defaultDir()}
	}
	n, err := viewOf(v, v.Dir).resolve(subvolume)
	if err != nil {
		return missing(l, prefixed("its subvolume: ", reason(err)))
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

func (l mountLine) isRoot() bool { return l.at == "/" }

func (l mountLine) isBind() bool { return l.has("bind") || l.has("rbind") }

func (l mountLine) hasDevice() bool {
	return strings.HasPrefix(l.source, "/dev/") || strings.Contains(l.source, "=")
}

// isDisk reports whether the guest mounts content of its disks by this line when it boots: a device, an image in a file,
// or a file system over other ones.
func (l mountLine) isDisk() bool {
	isPath := path.IsAbs(l.source) && !strings.HasPrefix(l.source, "//") // that is a share
	isLocal := l.hasDevice() || isPath || slices.Contains(layered, l.kind)
	automatic := !l.has("noauto") || l.has("x-systemd.automount")
	return isLocal && automatic && !slices.Contains(diskless, l.kind)
}

func (v view) readFstab() ([]mountLine, error) {
	n, err := v.resolve("/etc/fstab")
	if err != nil {
		return nil, err
	}
	info, err := os.Lstat(n.file)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a pipe would block
		return nil, fs.ErrNotExist
	}
	f, err := os.Open(n.file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFstab))
	if err != nil {
		return nil, err
	}
	return parseFstab(string(text)), nil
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
