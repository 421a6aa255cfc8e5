package recovercmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
)

// textsAtOnce is how many definitions are asked for at a time. Each request first waits for the VM's lost node.
const textsAtOnce = 16

// findVMs lists the HA VMs, and those of the lost nodes whose disks are shared. It asks about no single HA VM, since a
// node without quorum would forward that to the VM's lost node.
func (p *plan) findVMs(cmd *cobra.Command, c *client.Client, members []v1.Member) error {
	ctx := cmd.Context()
	all, err := c.VMs().ListCluster(ctx)
	if err != nil {
		return err
	}
	namesakes := map[string][]*v1.VM{}
	for i := range all {
		namesakes[all[i].Name] = append(namesakes[all[i].Name], &all[i])
	}
	isHA := p.findHAVMs(namesakes)

	var orphans, staying []*v1.VM
	for i := range all {
		switch v := &all[i]; {
		case isHA[v.Name]:
		case slices.Contains(p.gone, v.Node):
			orphans = append(orphans, v)
		default:
			staying = append(staying, v)
		}
	}
	if len(orphans) > textsAtOnce {
		fmt.Fprintf(cmd.ErrOrStderr(), "reading the definitions of %d VMs of the lost nodes\n", len(orphans))
	}
	// A name that several VMs have cannot be asked for, and must not be defined beside its namesake.
	texts, err := textsOf(ctx, c, orphans, func(v *v1.VM) bool { return len(namesakes[v.Name]) == 1 })
	if err != nil {
		return err
	}
	for i, v := range orphans {
		if p.hasOnlySharedDisks(texts[i]) && !p.needsLostPool(texts[i]) {
			p.vms = append(p.vms, vm{Name: v.Name, Text: texts[i], Identity: v.Identity()})
		} else {
			p.lostVMs = append(p.lostVMs, v.Name+" of "+v.Node)
		}
	}
	p.place(members, staying)
	return nil
}

// findHAVMs returns the names of all HA VMs, also of those that are lost.
func (p *plan) findHAVMs(namesakes map[string][]*v1.VM) map[string]bool {
	names := map[string]bool{}
	for _, v := range p.settings.Cluster.VMs {
		names[v.Name] = true
		if p.needsLostPool(v.Text) {
			p.lostVMs = append(p.lostVMs, v.Name)
			continue
		}
		if v.Protection.Strict && !slices.ContainsFunc(v.Protection.Nodes.List(), p.survives) {
			v.Protection.Strict = false
			p.loosened = append(p.loosened, v.Name)
		}
		x := vm{Name: v.Name, Text: v.Text, Protection: &v.Protection}
		if same := namesakes[v.Name]; len(same) == 1 { // a namesake's identity would be worse than a new one
			x.Identity = same[0].Identity()
		}
		p.vms = append(p.vms, x)
	}
	return names
}

// textsOf returns the definitions that the survivors have of some VMs of lost nodes. A text is empty if it is not wanted,
// or if the cluster has none. Any other failure is an error, since the VM would be given up for it.
func textsOf(ctx context.Context, c *client.Client, vms []*v1.VM, wanted func(*v1.VM) bool) ([]string, error) {
	texts, errs := make([]string, len(vms)), make([]error, len(vms))
	slots := make(chan struct{}, textsAtOnce)
	var asking sync.WaitGroup
	for i, v := range vms {
		if !wanted(v) {
			continue
		}
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			text, err := c.VMs().Text(ctx, v.Name)
			if err != nil && v1.CodeOf(err) != errcode.PeerFailed {
				errs[i] = fmt.Errorf("the definition of the VM %s: %w", v.Name, err)
			}
			texts[i] = text.Text
		})
	}
	asking.Wait()
	return texts, cmp.Or(errs...)
}

// hasOnlySharedDisks reports whether no disk of a definition was its node's own.
func (p *plan) hasOnlySharedDisks(text string) bool {
	d := new(bundle.Bundle).SkimVM([]byte(text))
	return d != nil && !slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool {
		return k.Device != "" || k.Volume != "" && p.poolOf(k.Volume) == nil
	})
}

// needsLostPool reports whether a definition has a disk or a boot file in a pool of which nothing is left.
func (p *plan) needsLostPool(text string) bool {
	d := new(bundle.Bundle).SkimVM([]byte(text))
	if d == nil {
		return false
	}
	volumes := d.BootVolumes()
	for _, k := range d.Disks {
		volumes = append(volumes, k.Volume)
	}
	return slices.ContainsFunc(volumes, func(volume string) bool {
		in := p.poolOf(volume)
		return in != nil && len(in.LUNs) == 0
	})
}

// poolOf returns the cluster pool of a volume, or nil.
func (p *plan) poolOf(volume string) *pool {
	name, _, _ := strings.Cut(volume, "/")
	if i := slices.IndexFunc(p.pools, func(x pool) bool { return x.name == name }); i >= 0 {
		return &p.pools[i]
	}
	return nil
}
