package node

import (
	"cmp"
	"fmt"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/release"
	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/storage/medium"
	"ringo/vcpu/mitigation"
)

// SetBootOptions replaces the stored boot options, from the next boot on. They are on trial like an image: the slot
// that is not the default gets the running image with them. An update that waits for its boot stays, and gets them.
func (n *Node) SetBootOptions(text string) error {
	words := strings.Fields(text)
	options := strings.Join(words, " ")
	if err := n.checkBootOptions(words); err != nil {
		return &errdefs.FieldError{Field: "options", Err: errcode.Invalid.Errorf("%w", err)}
	}
	if n.host.Slot == "" {
		return fmt.Errorf("%w; set the options in the boot loader that starts it", ErrNoMedium)
	}
	if options != "" && n.CanGoBack() {
		if err := n.Level().Require(release.Level05, "storing boot options"); err != nil {
			return err
		}
	}
	n.updating.Lock()
	defer n.updating.Unlock()
	next := n.NextImage()
	if options == cmp.Or(next, new(n.RunningImage())).Options {
		n.wantedOptions = options
		return nil
	}
	var source bootDisk
	from := n.runningSlot()
	findSource := func(disks bootDisks, slot int) (err error) {
		digest := n.RunningImage().Digest
		if next != nil {
			from, digest = slot, next.Digest
		}
		source, err = disks.withImage(from, digest)
		return err
	}
	// A disk may have missed an update, so each gets the slot of one that has the right image.
	return n.tryImage(options, findSource, func(d bootDisk, slot int) error {
		if d == source && slot == from {
			return nil
		}
		return d.CopySlot(slot, source.Medium, from)
	})
}

// withImage returns a disk whose slot has an image that takes boot options.
func (all bootDisks) withImage(slot int, digest string) (bootDisk, error) {
	for _, d := range all {
		if c, err := d.Contents(slot); err != nil || c.Digest != digest {
			continue
		}
		earlier, err := d.HasEarlierImage(slot)
		if err == nil && earlier {
			err = fmt.Errorf("%w, and takes no boot options", medium.ErrEarlierImage)
		}
		return d, err
	}
	return bootDisk{}, errcode.Conflict.New("no boot disk is known to have the image that is to get the options", "repeat the last update")
}

func (n *Node) checkBootOptions(words []string) error {
	text := strings.Join(words, " ")
	switch {
	case len(text) > medium.MaxOptions:
		return fmt.Errorf("they have %d characters, and there is room for %d", len(text), medium.MaxOptions)
	case strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }):
		return fmt.Errorf("found %q, expected printable ASCII", text)
	case n.host.CheckBootOptions == nil:
		return nil
	}
	return n.host.CheckBootOptions(words)
}

// cures are the remedies for the gaps of mitigations.
var cures = map[mitigation.Cure]errcode.Remedy{
	mitigation.NewMicrocode: remedy.UpdateMicrocode,
	mitigation.NoSMT:        remedy.AddBootOption.For("smt=off"),
	mitigation.OptionAuto:   remedy.AddBootOption.For("mitigations=auto"),
	mitigation.OptionAll:    remedy.AddBootOption.For("mitigations=all"),
}

// mitigationProblems reports each vulnerability of the processor that guests of this node could use.
func (n *Node) mitigationProblems() (all []health.Problem) {
	for _, g := range n.host.Gaps {
		if g.NeedsDevice && len(n.Config.Node().PCI) == 0 && len(n.DriverVMs.VMs()) == 0 {
			continue
		}
		p := health.Warningf(health.Mitigation, "vulnerability "+g.Name, "a mitigation is missing: %s", g.Threat)
		if r, curable := cures[g.Cure]; curable {
			p = p.Suggest(r)
		}
		all = append(all, p)
	}
	return all
}
