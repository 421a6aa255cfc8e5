package facts

import (
	"fmt"
	"strings"

	"ringo/api/v1"
)

// Writer passes facts to Row, with sizes as Size formats them.
type Writer struct {
	Row  func(label, text string)
	Size func(bytes uint64) string
}

// row leaves out an empty text.
func (w Writer) row(label, text string) {
	if text != "" {
		w.Row(label, text)
	}
}

// Pool describes a pool with its LUNs, their routes and its degraded volumes.
func (w Writer) Pool(p *v1.PoolDetails) {
	w.row("name", p.Name)
	w.row("size", w.space(p.Size, p.Free))
	w.row("volumes", fmt.Sprint(p.Volumes))
	w.row("remark", p.Problem+p.Warning)
	if p.Copies == 0 {
		w.row("device", p.Device)
		return
	}
	w.row("copies", fmt.Sprint(p.Copies))
	w.encryption(p)
	w.row("slab", w.Size(p.Slab))
	if p.Integrity != nil {
		w.Integrity(p.Integrity)
	}
	for _, l := range p.LUNs {
		w.row(map[bool]string{true: "LUN ", false: "disk "}[p.Cluster]+l.Name, w.space(l.Size, l.Free)+inSite(l.Site))
		if l.Evacuation != nil {
			w.row("  state", w.LUNState(&l))
		}
		for _, r := range l.Routes {
			w.row("  from "+r.Node, Route(&r))
		}
		w.row("  I/O", LUNIO(&l))
		w.row("  bad blocks", BadBlocks(&l))
	}
	for _, v := range p.Degraded {
		w.row("degraded "+v.Name, Copies(&v.Volume)+" copies are current")
		w.copies("  ", v.Legs)
	}
	if more := p.DegradedVolumes - len(p.Degraded); more > 0 {
		w.row("degraded", fmt.Sprintf("%d more; volume list has all", more))
	}
}

// Volume describes a volume with its copies, snapshots and linked clones.
func (w Writer) Volume(v *v1.VolumeDetails) {
	w.row("name", v.Name)
	w.row("size", w.Size(v.Size)+", takes "+w.Size(v.Used))
	w.row("kind", Kind(&v.Volume))
	w.row("in use", map[bool]string{true: "yes", false: "no"}[v.InUse])
	w.row("used by", strings.Join(v.UsedBy.List(), ", "))
	w.row("owner", v.Owner)
	w.row("copies", Copies(&v.Volume))
	w.copies("", v.Legs)
	w.row("checksums", v.Checksums)
	if v.Damaged {
		w.row("damaged", "it has blocks without a sound copy")
	}
	for _, name := range v.Snapshots {
		w.row("snapshot", name)
	}
	for _, name := range v.Clones {
		w.row("linked clone", name)
	}
}

func (w Writer) space(size, free uint64) string { return w.Size(size) + ", " + w.Size(free) + " free" }

func (w Writer) copies(indent string, all []v1.Copy) {
	for _, c := range all {
		state := c.State
		if c.Unreachable {
			state += ", but unreachable"
		}
		if c.Total > 0 {
			state += fmt.Sprintf(" %d%%, %s left", 100*(c.Total-min(c.Left, c.Total))/c.Total, w.Size(c.Left))
		}
		w.row(indent+"copy on "+strings.Join(c.LUNs, ","), state+inSite(c.Site))
	}
}

func inSite(site string) string {
	if site == "" {
		return ""
	}
	return ", site " + site
}

// Route describes the way of a node's I/O to a LUN.
func Route(r *v1.Route) string {
	text := r.State
	if r.Via != "" {
		text = "via " + r.Via
	}
	if r.Outdated {
		text += " (outdated: the node does not answer)"
	}
	if r.Reason != "" {
		text += ": " + r.Reason
	}
	if len(r.Paths) > 0 {
		text += "; paths: " + Paths(r.Paths)
	}
	return text
}

// Paths describes the multipath state of a LUN.
func Paths(all []v1.Path) string {
	words := make([]string, len(all))
	for i, p := range all {
		words[i] = p.Portal + " " + p.State
	}
	return strings.Join(words, ", ")
}

// Copies is CURRENT/WANTED; empty outside a cluster pool.
func Copies(v *v1.Volume) string {
	if v.Copies == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%d", v.CurrentCopies, v.Copies)
}

// Kind is empty for a plain volume.
func Kind(v *v1.Volume) string {
	switch {
	case v.Snapshot:
		return "snapshot"
	case v.Swap:
		return "swap"
	case v.Restoring:
		return "being restored"
	case v.Template:
		return "template"
	case v.Base != "":
		return "linked clone of " + v.Base
	}
	return ""
}
