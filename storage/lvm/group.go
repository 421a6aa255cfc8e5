package lvm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/storage/block"
)

// group finds the volumes in the metadata text, for the physical volume with an ID.
func group(d block.Disk, text, id string) (*Group, error) {
	p := &parser{text: text}
	all, err := p.section(0)
	if err != nil {
		return nil, err
	}
	for name := range all {
		g := all.in(name)
		if g == nil || g.in("physical_volumes") == nil {
			continue
		}
		l := layout{disk: d, extent: g.number("extent_size")}
		for name := range g.in("physical_volumes") {
			if pv := g.in("physical_volumes").in(name); strings.ReplaceAll(pv.text("id"), "-", "") == id {
				l.own, l.start = name, pv.number("pe_start")
			}
		}
		if l.own == "" || l.extent == 0 || l.extent > 1<<32 {
			return nil, fmt.Errorf("%w: its metadata describes other disks", ErrDamaged)
		}
		found := &Group{Name: name}
		volumes := g.in("logical_volumes")
		for name := range volumes {
			if v := volumes.in(name); slices.Contains(v.list("status"), any("VISIBLE")) {
				found.Volumes = append(found.Volumes, l.volume(name, v))
			}
		}
		slices.SortFunc(found.Volumes, func(a, b Volume) int { return cmp.Compare(a.Name, b.Name) })
		return found, nil
	}
	return nil, fmt.Errorf("%w: its description names no disks", ErrDamaged)
}

// layout says where extents lie.
type layout struct {
	disk          block.Disk
	own           string // the disk's name in the group
	start, extent uint64 // sectors
}

func (l *layout) volume(name string, v section) Volume {
	refused := func(format string, args ...any) Volume { return Volume{Name: name, Why: fmt.Sprintf(format, args...)} }
	disk := &Disk{below: l.disk}
	var parts []section
	for name := range v {
		if s := v.in(name); s != nil && strings.HasPrefix(name, "segment") {
			parts = append(parts, s)
		}
	}
	slices.SortFunc(parts, func(a, b section) int { return cmp.Compare(a.number("start_extent"), b.number("start_extent")) })
	limit := l.disk.Info().Size / sector
	for _, s := range parts {
		stripes := s.list("stripes")
		if s.text("type") != "striped" || s.number("stripe_count") != 1 || len(stripes) != 2 {
			return refused("it is not linear, but %.20q with %d stripes", s.text("type"), s.number("stripe_count"))
		}
		if stripes[0] != any(l.own) {
			return refused("parts of it are on other disks")
		}
		first, _ := stripes[1].(uint64)
		count := s.number("extent_count")
		most := limit / l.extent
		begin := disk.size / sector / l.extent
		if s.number("start_extent") != begin || count == 0 || count > most-min(most, max(begin, first)) || l.start > limit-(first+count)*l.extent {
			return refused("its description is damaged, or the disk was cut off")
		}
		disk.add((l.start+first*l.extent)*sector, count*l.extent*sector)
	}
	if len(parts) == 0 {
		return refused("it has no extents")
	}
	return Volume{Name: name, Disk: disk}
}
