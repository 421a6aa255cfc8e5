package vmcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

// setOptions are the flags of vm set.
type setOptions struct {
	pool          string
	unset         []string
	add, remove   map[string]*[]string // by the key of the list
	dryRun, force bool
}

// setLists are the lists of a definition that have flags.
var setLists = []struct{ key, word, add, remove string }{
	{"disks", "disk", "SIZE[,pool=POOL][,bus=BUS] for a new volume, POOL/NAME, or keys such as san=array/1,bus=nvme", "its number from 0, or POOL/NAME; the volume stays"},
	{"nics", "nic", "NETWORK, or with more keys such as lan,vlan=5", "its number from 0, its MAC address or its network"},
	{"cdroms", "cdrom", "POOL/NAME, share:SHARE/PATH, or none for an empty drive", "its number from 0, or POOL/NAME"},
	{"pci", "pci", "a name of node.pci, or with more keys such as gpu,reset=none", "its number from 0, or its name"},
	{"usb", "usb", "an ID of usb list such as 0403:6001, or a port such as 0000:00:14.0/3", "its number from 0, its ID or its port"},
	{"tags", "tag", "a word", "a word"},
}

func setCommand() *cobra.Command {
	o := &setOptions{add: map[string]*[]string{}, remove: map[string]*[]string{}}
	c := &cobra.Command{
		Use: "set NAME [KEY=VALUE...]", Args: cli.Between(1, 256), RunE: cli.OnNode(o.run),
		Short: "change keys of a VM's definition; the rest of its text and its comments stay",
	}
	f := c.Flags()
	f.String("memory", "", "RAM")
	f.String("vcpus", "", "processors")
	f.String("notes", "", "free text; an empty one removes the notes")
	for _, l := range setLists {
		o.add[l.key] = f.StringArray("add-"+l.word, nil, "add to "+l.key+": "+l.add)
		o.remove[l.key] = f.StringArray("remove-"+l.word, nil, "remove from "+l.key+": "+l.remove)
	}
	f.StringVar(&o.pool, "pool", "", "the pool for new volumes (default: that of the VM's first one)")
	f.StringArrayVar(&o.unset, "unset", nil, "remove a key, which then has its default")
	f.BoolVar(&o.dryRun, "dry-run", false, "only check, and print the definition")
	f.BoolVar(&o.force, "force", false, "apply the change even if the VM could not start with it")
	return c
}

func (o *setOptions) run(cmd *cobra.Command, c *client.Client, args []string) error {
	p, err := o.patch(cmd, args[1:])
	if err != nil {
		return err
	}
	if len(p.Edits)+len(p.NewDisks) == 0 {
		return fmt.Errorf("%w: nothing is to be changed; give KEY=VALUE or a flag", cli.ErrUsage)
	}
	field := func(p v1.Problem) string { return p.Field }
	d, err := c.VMs().Patch(cmd.Context(), args[0], client.Any, p)
	if err != nil {
		return cli.Explain(cli.NeedsUpdate(err), field)
	}
	cli.WarnObstacles(cmd, d, field)
	if o.dryRun {
		return cli.WriteSaved(cmd.OutOrStdout(), d.Text)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: changed\n", d.Name)
	if d.Pending {
		printPending(cmd, c, d.Name)
	}
	if len(*o.add["usb"]) > 0 {
		cli.Warn(cmd, usbWarnings(cmd.Context(), c, d.Name))
	}
	return err
}

// patch orders the edits so that numbers mean the entries as they were: keys, removals, additions.
func (o *setOptions) patch(cmd *cobra.Command, args []string) (p v1.VMPatch, err error) {
	p.DryRun, p.Force = o.dryRun, o.force
	if p.Edits, err = assignments(args); err != nil {
		return p, err
	}
	for _, key := range []string{"memory", "vcpus", "notes"} {
		if f := cmd.Flags().Lookup(key); f.Changed {
			p.Edits = append(p.Edits, v1.Edit{Op: v1.EditSet, Key: key, Value: f.Value.String()})
			if key == "notes" && f.Value.String() == "" {
				o.unset = append(o.unset, key)
			}
		}
	}
	for _, key := range o.unset {
		p.Edits = append(p.Edits, v1.Edit{Op: v1.EditRemove, Key: key})
	}
	for _, l := range setLists {
		if slices.Contains(slices.Concat(*o.add[l.key], *o.remove[l.key]), "") {
			return p, fmt.Errorf("%w: --add-%s or --remove-%[2]s has an empty value", cli.ErrUsage, l.word)
		}
		p.Edits = append(p.Edits, removals(l.key, *o.remove[l.key])...)
		for _, value := range *o.add[l.key] {
			if l.key != "disks" || !isNewDisk(value) {
				p.Edits = append(p.Edits, addition(l.key, value))
				continue
			}
			k, err := parseNewDisk(value)
			if err != nil {
				return p, err
			}
			k.Pool = cmp.Or(k.Pool, o.pool)
			p.NewDisks = append(p.NewDisks, k)
		}
	}
	return p, nil
}

// removals returns the edits that remove values from a list. Removals by number
// come first, from the last entry to the first, so that the numbers stay valid.
func removals(list string, values []string) (edits []v1.Edit) {
	var numbers []int
	for _, value := range values {
		if n, err := strconv.Atoi(value); err == nil && list != "tags" {
			numbers = append(numbers, n)
		} else {
			edits = append(edits, v1.Edit{Op: v1.EditRemove, Key: list, Value: value})
		}
	}
	slices.Sort(numbers)
	for _, n := range slices.Compact(numbers) {
		edits = slices.Insert(edits, 0, v1.Edit{Op: v1.EditRemove, Key: fmt.Sprintf("%s[%d]", list, n)})
	}
	return edits
}

// addition reads an entry such as lan,vlan=5.
func addition(list, value string) v1.Edit {
	if list == "tags" {
		return v1.Edit{Op: v1.EditAdd, Key: list, Value: value}
	}
	if full, ok := strings.CutPrefix(value, bundle.SharePrefix); ok && list == "cdroms" {
		return v1.Edit{Op: v1.EditAdd, Key: list, Value: fmt.Sprintf("{share: %q}", full), YAML: true}
	}
	var pairs []string
	for part := range strings.SplitSeq(value, ",") {
		k, v, named := strings.Cut(part, "=")
		if !named {
			k, v = cmp.Or(map[string]string{"nics": "network", "pci": "device", "usb": "id"}[list], "volume"), part
			if list == "usb" && strings.Contains(part, "/") {
				k = "port"
			}
		}
		if _, err := strconv.ParseUint(v, 10, 32); err != nil && v != "true" && v != "false" {
			v = strconv.Quote(v)
		}
		if list != "cdroms" || part != "none" {
			pairs = append(pairs, strconv.Quote(k)+": "+v)
		}
	}
	return v1.Edit{Op: v1.EditAdd, Key: list, Value: "{" + strings.Join(pairs, ", ") + "}", YAML: true}
}

// assignments reads arguments of the form KEY=VALUE.
func assignments(args []string) (edits []v1.Edit, err error) {
	for _, a := range args {
		key, value, ok := strings.Cut(a, "=")
		if !ok {
			return nil, fmt.Errorf("%w: found %q, expected KEY=VALUE", cli.ErrUsage, a)
		}
		nested := key != "notes" && (strings.HasPrefix(value, "[") || strings.HasPrefix(value, "{"))
		edits = append(edits, v1.Edit{Op: v1.EditSet, Key: key, Value: value, YAML: nested})
	}
	return edits, nil
}
