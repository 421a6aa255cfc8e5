package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/client"
)

// completeTime is how long a shell waits for names from a node.
const completeTime = 2 * time.Second

// Lister returns the completions for the next argument, given the arguments so
// far.
type Lister func(cmd *cobra.Command, args []string) ([]string, error)

// Names maps placeholders of usage lines, such as NAME, and flags, such as
// --pool, to their Listers. A key that begins with a command's name applies
// only to that command. A nil Lister completes file names.
type Names map[string]Lister

// Complete adds shell completion to a command and all its subcommands. It does
// not replace completion that an earlier call has added.
func Complete(group *cobra.Command, names Names) *cobra.Command {
	for _, c := range AllCommands(group) {
		find := func(word string) (Lister, bool) {
			first, _, _ := strings.Cut(word, "|")
			for _, key := range []string{c.Name() + " " + word, word, first} {
				if l, ok := names[key]; ok {
					return l, true
				}
			}
			return nil, false
		}
		register := func(f *pflag.Flag) {
			if l, ok := find("--" + f.Name); ok {
				_ = c.RegisterFlagCompletionFunc(f.Name, l.complete) // fails if the flag has completion already
			}
		}
		c.Flags().VisitAll(register)
		c.PersistentFlags().VisitAll(register)
		if c.HasSubCommands() {
			continue
		}
		earlier := c.ValidArgsFunction
		c.ValidArgsFunction = func(cmd *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
			words, i := Placeholders(c), len(args)
			if last := len(words) - 1; last >= 0 && strings.HasSuffix(words[last], "...") {
				i = min(i, last)
			}
			if earlier != nil {
				if all, directive := earlier(cmd, args, begun); all != nil || directive != cobra.ShellCompDirectiveNoFileComp {
					return all, directive
				}
			}
			if i < len(words) {
				if l, ok := find(strings.TrimSuffix(words[i], "...")); ok {
					return l.complete(cmd, args, begun)
				}
			}
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
	}
	return group
}

// Placeholders returns the words of a usage line that stand for arguments.
func Placeholders(c *cobra.Command) (words []string) {
	for _, word := range strings.Fields(strings.NewReplacer("[", "", "]", "", "|--all", "").Replace(c.Use))[1:] {
		if word[0] < 'A' || word[0] > 'Z' {
			break
		}
		words = append(words, word)
	}
	return words
}

// complete adapts the Lister to cobra. The returned list is nil only if the
// shell should complete file names.
func (l Lister) complete(cmd *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if l == nil {
		return nil, cobra.ShellCompDirectiveDefault
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTime)
	defer cancel()
	defer cmd.SetContext(cmd.Context())
	cmd.SetContext(ctx)
	all, _ := l(cmd, args) // a shell cannot show the error
	all = append([]string{}, all...)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(n string) bool { return n == "" || !strings.HasPrefix(n, begun) }), cobra.ShellCompDirectiveNoFileComp
}

// Fixed returns a Lister of the given words. Without words it offers nothing,
// which suits the name of a new object.
func Fixed(words ...string) Lister {
	return func(*cobra.Command, []string) ([]string, error) { return words, nil }
}

// FromNode makes a Lister that asks the node.
func FromNode(list func(ctx context.Context, c *client.Client, args []string) ([]string, error)) Lister {
	return func(cmd *cobra.Command, args []string) ([]string, error) {
		c, err := Connect(cmd)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		return list(cmd.Context(), c, args)
	}
}

// Listed returns a Lister of the names of the objects at a path of the API.
func Listed(path string) Lister {
	return FromNode(func(ctx context.Context, c *client.Client, _ []string) (names []string, err error) {
		all, err := client.Get[[]struct{ Name string }](ctx, c, path)
		for _, x := range all {
			names = append(names, x.Name)
		}
		return names, err
	})
}

// ofVMs takes names from the VMs of the node and of its cluster.
func ofVMs(of func(name string, tags []string) []string) Lister {
	return FromNode(func(ctx context.Context, c *client.Client, _ []string) (names []string, err error) {
		all, err := c.VMs().List(ctx)
		for _, v := range all {
			names = append(names, of(v.Name, v.Latest().Tags)...)
		}
		cluster, _ := c.Cluster().Get(ctx) // the node may be in none
		for _, v := range cluster.VMs {
			names = append(names, of(v.Name, v.Tags)...)
		}
		return names, err
	})
}

// The Listers that several groups need.
var (
	VMs      = ofVMs(func(name string, _ []string) []string { return []string{name} })
	Tags     = ofVMs(func(_ string, tags []string) []string { return tags })
	Volumes  = Listed("/v1/volumes")
	Pools    = Listed("/v1/pools")
	Networks = Listed("/v1/networks")
	Disks    = Listed("/v1/disks")
	Members  = FromNode(func(ctx context.Context, c *client.Client, _ []string) (names []string, err error) {
		x, err := c.Cluster().Get(ctx)
		for _, m := range x.Members {
			names = append(names, m.Name)
		}
		return names, err
	})
)

// ContextNames lists the nodes that this PC knows.
func ContextNames(cmd *cobra.Command, _ []string) ([]string, error) {
	c, _, err := Contexts(cmd)
	if err != nil {
		return nil, err
	}
	return slices.Collect(maps.Keys(c.Nodes)), nil
}

// Nodes lists the members of the cluster, and the nodes that this PC knows.
func Nodes(cmd *cobra.Command, args []string) ([]string, error) {
	in, _ := Members(cmd, args) // the node may be in no cluster
	known, err := ContextNames(cmd, args)
	return append(in, known...), err
}

// CommonNames are the placeholders and flags that mean the same in all groups.
var CommonNames = Names{
	"VM": VMs, "create POOL/NAME": Fixed(), "POOL/NAME": Volumes, "LUN": Disks, "SAN/LUN": Disks, "DISK": Disks, "NODE": Nodes,
	"FILE": nil, "FILE.png": nil, "FILE.ova": nil, "DIR": nil, "FOLDER": nil, "BUNDLE": nil, "SOURCE": nil, "CHAIN.pem": nil, "KEY.pem": nil,
	"--node": ContextNames, "--on": Members, "--nodes": Members, "--of-node": Members, "--output": Fixed(formats...),
	"--vm": VMs, "--tag": Tags, "--except-tag": Tags, "--pool": Pools, "--test-pool": Pools, "--network": Networks, "--secret": Listed("/v1/secrets"),
	"make --output": nil, "report --output": nil,
}
