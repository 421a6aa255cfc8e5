package backup

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// Fit adapts the plan to the present definition of the VM that it replaces. The notes say what happens to that
// VM's volumes: a volume that the backup does not replace is kept rather than trashed. Call Fit again once the
// volumes are restored, because the VM may have changed meanwhile.
func (p *Plan) Fit(present string) (notes []string, err error) {
	top, err := yamltext.Parse([]byte(present), limits.DefinitionValues)
	if err != nil {
		return nil, fmt.Errorf("the definition of the VM %s: %w", p.Name, err)
	}
	disks, counterparts := get(top, "disks").Content, p.counterparts(diskNames(present))
	for _, n := range counterparts {
		if n >= 0 && word(disks[n], "volume") != "" {
			notes = append(notes, "the volume "+word(disks[n], "volume")+" is replaced; it goes to the trash, unless the VM only reads it or another uses it")
		}
	}
	if p.DisksOnly || p.KeepsDefinition {
		for i, n := range counterparts {
			d := p.Disks[i]
			if n < 0 {
				return nil, &TargetError{"replace", fmt.Sprintf("disk %d of the backup, %s, is not a disk of the VM %s now; restore it without --replace, and add the new volume", d.Number, d.Source, p.Name), "ringoctl vm set --add-disk"}
			}
			setVolume(top, disks[n], p.Volumes[i].Name)
		}
		text, err := yaml.Dump(top, yaml.WithLineWidth(-1))
		p.Text = string(text)
		return notes, err
	}
	p.Keep = nil
	after := diskNames(p.Text)
	for n, disk := range disks {
		if volume := word(disk, "volume"); volume != "" && !slices.Contains(counterparts, n) && !slices.Contains(after, volume) {
			p.Keep, notes = append(p.Keep, volume), append(notes, NotReplaced(volume))
		}
	}
	return notes, nil
}

// LeaveOut takes the disks out of the plan whose counterparts in the present definition shall stay as they are. It is
// for a plan with KeepsDefinition, before Fit.
func (p *Plan) LeaveOut(present string, stays func(disk int) bool) {
	for i, n := range slices.Backward(p.counterparts(diskNames(present))) {
		if n >= 0 && stays(n) {
			p.Disks = slices.Delete(p.Disks, i, i+1)
			p.Volumes = slices.Delete(p.Volumes, i, i+1)
			p.stems = slices.Delete(p.stems, i, i+1)
		}
	}
}

// NotReplaced is the note for a volume in RestoreVM.Keep.
func NotReplaced(volume string) string {
	return "the volume " + volume + " stays, since the backup does not have it; it is no longer a disk of the VM"
}

// restoredSuffix matches the suffixes, such as -2, that restores append to a volume name that is taken.
var restoredSuffix = lazyregexp.New(`^(-([2-9]|[1-9]\d))*$`)

// derivesFrom reports whether the volume's name is stem, possibly with the suffixes that restores and moves
// between pools append.
func derivesFrom(volume, stem string) bool {
	suffix, ok := strings.CutPrefix(withoutPool(volume), stem)
	return ok && restoredSuffix.MatchString(suffix)
}

func withoutPool(volume string) string {
	_, name, _ := strings.Cut(volume, "/")
	return name
}

// counterparts returns, for each of p.Disks, the number of the VM's present disk that it replaces, or -1.
//
// A present disk with the same source matches. Failing that, the disk with the same number matches if a restore or
// a move between pools explains its name. The exception is a name that better fits another disk in the backup's
// definition: data-2 does not match data if the VM had both.
func (p *Plan) counterparts(present []string) []int {
	numbers := make([]int, len(p.Disks))
	for i, d := range p.Disks {
		_, name, _ := strings.Cut(d.Source, " ")
		numbers[i] = slices.Index(present, name)
	}
	for i, d := range p.Disks {
		if numbers[i] >= 0 || d.Number < 0 || d.Number >= len(present) || slices.Contains(numbers, d.Number) {
			continue
		}
		volume, stem := present[d.Number], p.stems[i]
		if derivesFrom(volume, stem) && !slices.ContainsFunc(p.former, func(other string) bool {
			return other == volume || len(withoutPool(other)) > len(stem) && derivesFrom(volume, withoutPool(other))
		}) {
			numbers[i] = d.Number
		}
	}
	return numbers
}
