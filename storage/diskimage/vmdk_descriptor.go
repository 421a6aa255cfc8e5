package diskimage

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

const maxExtents = limits.VMDKExtents

type extentKind int

const (
	extentSparse extentKind = iota
	extentFlat
	extentZero
	extentVMFSSparse
	extentSESparse
)

func (k extentKind) sparse() bool { return k != extentFlat && k != extentZero }

// vmdkExtent is a line of a descriptor.
type vmdkExtent struct {
	kind         extentKind
	name         string // of its file
	size, offset uint64 // bytes; offset is where a flat one begins in its file
}

// descriptor describes a disk, or a delta of one.
type descriptor struct {
	extents                    []vmdkExtent
	cid, parentCID, parentName string
}

func (d *descriptor) isDelta() bool {
	return d.parentCID != "" && d.parentCID != "ffffffff" || d.parentName != ""
}

// whole returns the extents of a disk. It fails if the disk is a delta and so needs a parent.
func (d *descriptor) whole() ([]vmdkExtent, error) {
	if d.isDelta() || slices.ContainsFunc(d.extents, func(e vmdkExtent) bool { return e.kind >= extentVMFSSparse }) {
		return nil, errVMDKDelta()
	}
	return d.extents, nil
}

// describe sets the ID and the parent of an image from the descriptor.
func (d *descriptor) describe(m *Image) *Image {
	m.id = d.cid
	if d.isDelta() {
		l := link{paths: []string{d.parentName}, ids: []string{d.parentCID}, format: VMDK}
		m.parent = &parent{refusal: errVMDKDelta(), link: func() (link, error) { return l, nil }}
	}
	return m
}

func errVMDKDelta() error {
	return unsupported("it is a differencing VMDK image, such as a snapshot, which needs its parent; delete the snapshots of its VM, or merge them with: qemu-img convert -O qcow2 FILE disk.qcow2")
}

var descriptorStart = lazyregexp.New(`(?i)\A\s*(# ?disk ?descriptor ?file|(#[^\x00\n]*\n\s*)*version\s*=\s*\d\s[^\x00]*\bcreateType\s*=)`)

// IsDescriptor reports whether a file that begins so is a VMDK descriptor, also as an editor saves it: with a
// byte order mark, in UTF-16, or without the first comment.
func IsDescriptor(head []byte) bool {
	head = head[:min(len(head), 1024)]
	if isUTF16(head) {
		head = bytes.ReplaceAll(head, []byte{0}, nil)
	}
	return descriptorStart.Match(bytes.TrimLeft(head, "\ufeff\xff\xfe"))
}

// isUTF16 reports whether a text of mostly ASCII has two bytes for each of its first characters.
func isUTF16(text []byte) bool { return len(text) >= 6 && bytes.Count(text[2:6], []byte{0}) == 2 }

// readExtents reads a descriptor and returns its extents. It fails for a delta.
func readExtents(f File) ([]vmdkExtent, error) {
	d, err := readDescriptor(f)
	if err != nil {
		return nil, err
	}
	return d.whole()
}

// readDescriptor reads a descriptor that is a file of its own.
func readDescriptor(f File) (*descriptor, error) {
	if f.size > limits.VMDKDescriptor {
		return nil, corrupt("a VMDK descriptor of %d bytes; the limit is %d", f.size, limits.VMDKDescriptor)
	}
	text, err := f.read("its descriptor", 0, f.size)
	if err != nil {
		return nil, err
	}
	if isUTF16(text) {
		return nil, unsupported("the VMDK descriptor is in UTF-16; convert it to UTF-8")
	}
	d, err := parseDescriptor(strings.TrimPrefix(string(text), "\ufeff"))
	if err != nil {
		return nil, err
	}
	all := d.extents
	if len(all) == 0 && d.isDelta() {
		return d, nil // the caller refuses it as a disk of size 0
	} else if len(all) == 0 {
		return nil, incomplete("the VMDK descriptor names no extent")
	}
	kinds := map[string]extentKind{}
	for _, e := range all {
		if before, again := kinds[e.name]; again && (e.kind.sparse() || before.sparse()) {
			return nil, corrupt("the VMDK descriptor names the sparse extent %q twice", e.name)
		}
		kinds[e.name] = e.kind
		if strings.ContainsAny(e.name, `/\`) || e.name == "" && e.kind != extentZero {
			return nil, unsupported("the VMDK extent %.80q does not lie beside the descriptor; put it there and correct the descriptor", e.name)
		}
	}
	// Every writer puts the disk database behind the extents, so without it some may be missing.
	if !strings.Contains(string(text), "ddb.") && !strings.Contains(string(text), "#DDB") && all[len(all)-1].split() {
		return nil, incomplete("the descriptor of a split VMDK image ends before its disk database")
	}
	return d, nil
}

var splitName = lazyregexp.New(`-[sf]\d{3,}\.vmdk$`)

// split reports whether the extent is named as one of a series.
func (e *vmdkExtent) split() bool { return splitName.MatchString(e.name) }

// parseDescriptor parses a descriptor. It clones the strings that it keeps, so that the text can be freed.
func parseDescriptor(text string) (*descriptor, error) {
	d := &descriptor{}
	text, _, _ = strings.Cut(text, "\x00")
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		key, value, isSetting := strings.Cut(line, "=")
		key, value = strings.ToLower(strings.TrimSpace(key)), strings.Trim(value, " \t\"")
		switch {
		case line == "" || line[0] == '#':
		case key == "cid":
			d.cid = contentID(value)
		case key == "parentcid":
			d.parentCID = contentID(value)
		case key == "parentfilenamehint":
			d.parentName = strings.Clone(limits.Cut(value, maxParentPath))
		case strings.HasPrefix(key, "encryption."):
			return nil, unsupported("it is an encrypted VMDK image; decrypt its VM in VMware first")
		case isSetting && !strings.ContainsAny(key, " \t"):
		case len(d.extents) == maxExtents:
			return nil, unsupported("the VMDK image has more than %d extents; merge them with: qemu-img convert -O qcow2 FILE disk.qcow2", maxExtents)
		default:
			e, err := parseExtent(line)
			if err != nil {
				return nil, err
			}
			d.extents = append(d.extents, e)
		}
	}
	return d, nil
}

// contentID normalizes a CID, which some writers give without leading zeroes.
func contentID(text string) string {
	if n, err := strconv.ParseUint(text, 16, 32); err == nil {
		return strconv.FormatUint(n, 16)
	}
	return "invalid"
}

// extentLine has the access, the sectors, the type, the file and the offset in sectors.
var extentLine = lazyregexp.New(`^(RW|RDONLY|NOACCESS)\s+(\d{1,14})\s+(\w+)(?:\s+"([^"]*)"(?:\s+(\d{1,14}))?)?$`)

func parseExtent(line string) (vmdkExtent, error) {
	m := extentLine.FindStringSubmatch(line)
	if m == nil {
		return vmdkExtent{}, corrupt("the VMDK descriptor has the line %.80q", line)
	}
	if len(m[4]) > limits.FileName {
		return vmdkExtent{}, unsupported("the name of the VMDK extent %.80q has more than %d bytes", m[4], limits.FileName)
	}
	sectors, _ := strconv.ParseUint(m[2], 10, 64)
	offset, _ := strconv.ParseUint(m[5], 10, 64) // 0 if there is none
	e := vmdkExtent{name: strings.Clone(m[4]), size: sectors * sector, offset: offset * sector}
	switch m[3] {
	case "SPARSE":
	case "FLAT", "VMFS":
		e.kind = extentFlat
	case "ZERO":
		e.kind = extentZero
	case "VMFSSPARSE":
		e.kind = extentVMFSSparse
	case "SESPARSE":
		e.kind = extentSESparse
	default:
		return e, unsupported("the VMDK image has an extent of type %.20s; clone it to an ordinary disk with: vmkfstools -i FILE disk.vmdk -d thin", m[3])
	}
	return e, nil
}
