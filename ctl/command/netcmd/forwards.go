package netcmd

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/bundle"
	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/ctl/command/settingscmd"
)

var forwardFlag = settings.Flag{Key: "forwards", PerNode: true}

// setCommand returns net set, which can also add and remove single forwards.
func setCommand() *cobra.Command {
	var removed []string
	c := settingscmd.SetEntryAfter("change a network at once; what cuts the node off is rolled back", "networks", settings.NetworkFlags,
		func(cmd *cobra.Command, s *settingscmd.SettingsText, name string) (err error) {
			removed, err = editForwards(cmd.Flags(), s.Forwards(name))
			return err
		})
	c.Flags().StringSlice("add-forward", nil, "a forward as for --forward, which keeps the others")
	c.Flags().StringSlice("remove-forward", nil, "the node's side of a forward, as tcp/2222 or NODE=tcp/2222")
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := run(cmd, args); err != nil {
			return err
		}
		for _, forward := range removed {
			fmt.Fprintf(cmd.ErrOrStderr(), "The forward %s is removed.\n", cli.OneLine(forward))
		}
		return nil
	}
	return warnOfTargets(c)
}

// forwards has the lists of a network, as settings.Tree.Forwards returns them.
type forwards map[string][]string

// editForwards turns --add-forward and --remove-forward into the value of --forward. It returns the forwards that the
// network loses by any of the three.
func editForwards(flags *pflag.FlagSet, now forwards) (removed []string, err error) {
	replacing := valuesOf(flags, "forward")
	adding := valuesOf(flags, "add-forward")
	removing := valuesOf(flags, "remove-forward")
	switch {
	case flags.Changed("forward") && len(adding)+len(removing) > 0:
		return nil, fmt.Errorf("%w: --forward replaces all forwards, so it excludes --add-forward and --remove-forward", cli.ErrUsage)
	case flags.Changed("forward"):
		return now.missingFrom(now.replacedBy(replacing)), nil
	case len(adding)+len(removing) == 0:
		return nil, nil
	}
	next := maps.Clone(now)
	for _, text := range removing {
		if err := next.remove(text); err != nil {
			return nil, err
		}
	}
	for _, text := range adding {
		_, forward := cutNode(text)
		if _, ok := bundle.ParseForward(forward); !ok { // the node would name the whole list, as --forward
			return nil, fmt.Errorf("--add-forward: found %q, expected a forward such as tcp/2222=web:22", text)
		}
		next.add(text)
	}
	flag := flags.Lookup("forward")
	flag.Changed = true
	return now.missingFrom(next), flag.Value.(pflag.SliceValue).Replace(next.flagValues())
}

// valuesOf returns the values of a repeatable flag, if the command has it.
func valuesOf(flags *pflag.FlagSet, name string) []string {
	if f := flags.Lookup(name); f != nil {
		return f.Value.(pflag.SliceValue).GetSlice()
	}
	return nil
}

// cutNode splits NODE=FORWARD. node is empty for a forward of all nodes.
func cutNode(text string) (node, forward string) {
	if node, forward, ok := forwardFlag.CutNode(text); ok {
		return node, forward
	}
	return "", text
}

// listsFor returns the keys of the lists that a change for a node concerns. A single node gets a list of its own.
func (f forwards) listsFor(node string) []string {
	if node == "" {
		return slices.Collect(maps.Keys(f))
	}
	if _, ok := f[node]; !ok {
		f[node] = f[""]
	}
	return []string{node}
}

func (f forwards) add(text string) {
	node, forward := cutNode(text)
	for _, key := range f.listsFor(node) {
		if !slices.ContainsFunc(f[key], func(o string) bool { return sameForward(o, forward) }) {
			f[key] = append(slices.Clip(f[key]), forward)
		}
	}
}

func (f forwards) remove(text string) error {
	node, forward := cutNode(text)
	matches := func(o string) bool {
		x, _ := bundle.ParseForward(o)
		return strings.EqualFold(x.Service(), forward) || sameForward(o, forward)
	}
	found := false
	for _, key := range f.listsFor(node) {
		found = found || slices.ContainsFunc(f[key], matches)
		f[key] = slices.DeleteFunc(slices.Clone(f[key]), matches)
	}
	if !found {
		return &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("--remove-forward: the network has no forward %q", text), Do: "ringoctl net show lists them"}
	}
	return nil
}

func sameForward(a, b string) bool {
	x, ok := bundle.ParseForward(a)
	y, _ := bundle.ParseForward(b)
	return ok && x == y
}

// replacedBy returns the lists after --forward. A value for all nodes also replaces those of single nodes.
func (f forwards) replacedBy(values []string) forwards {
	given := forwards{}
	if len(values) == 0 {
		given[""] = nil
	}
	for _, text := range values {
		node, forward := cutNode(text)
		given[node] = append(given[node], forward)
	}
	if _, forAll := given[""]; forAll {
		return given
	}
	next := maps.Clone(f)
	maps.Copy(next, given)
	return next
}

// missingFrom lists the forwards that next lacks, in the syntax of --forward.
func (f forwards) missingFrom(next forwards) (missing []string) {
	listOf := func(lists forwards, node string) []string {
		if own, ok := lists[node]; ok {
			return own
		}
		return lists[""]
	}
	lacks := func(node, forward string) bool {
		return !slices.ContainsFunc(listOf(next, node), func(o string) bool { return sameForward(o, forward) })
	}
	nodes := slices.Concat(slices.Collect(maps.Keys(f)), slices.Collect(maps.Keys(next)))
	for _, node := range slices.Compact(slices.Sorted(slices.Values(nodes))) {
		for _, forward := range listOf(f, node) {
			if lacks(node, forward) && !slices.Contains(missing, forward) {
				missing = append(missing, withNode(node, forward))
			}
		}
	}
	return missing
}

// flagValues returns the values of --forward that give these lists.
func (f forwards) flagValues() (values []string) {
	for _, node := range slices.Sorted(maps.Keys(f)) {
		if len(f[node]) == 0 {
			values = append(values, withNode(node, ""))
		}
		for _, forward := range f[node] {
			values = append(values, withNode(node, forward))
		}
	}
	return values
}

func withNode(node, forward string) string {
	if node == "" {
		return forward
	}
	return node + "=" + forward
}

// warnOfTargets makes a command warn of new forwards to VMs that do not exist.
func warnOfTargets(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		given := valuesOf(cmd.Flags(), "forward")
		added := valuesOf(cmd.Flags(), "add-forward")
		given = slices.Concat(given, added)
		if err := run(cmd, args); err != nil || len(given) == 0 {
			return err
		}
		return cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			for _, text := range given {
				_, forward := cutNode(text)
				if x, _ := bundle.ParseForward(forward); x.VM != "" && lacksVM(cmd, c, x.VM) {
					cli.Warn(cmd, []string{fmt.Sprintf("there is no VM %s, so %s leads nowhere until there is", x.VM, x.Service())})
				}
			}
			return nil
		})(cmd, args)
	}
	return c
}

func lacksVM(cmd *cobra.Command, c *client.Client, name string) bool {
	_, err := c.VMs().Get(cmd.Context(), name)
	e, ok := errors.AsType[*v1.Error](err)
	return ok && e.Status == http.StatusNotFound
}
