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

// Lister gives the names that may follow some arguments.
type Lister func(cmd *cobra.Command, args []string) ([]string, error)

// Names has a Lister for each placeholder of a usage line, such as NAME, and for each flag, such as
// --pool. A key may begin with the name of one command. A nil Lister offers files.
type Names map[string]Lister

// Complete gives a command and all below it shell completion. What an earlier call has set stays.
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
				_ = c.RegisterFlagCompletionFunc(f.Name, l.complete) // it refuses a second one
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

// complete returns a list that is not nil, unless it offers files.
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

// Fixed lists some words; without any, it stands for a new name.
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

// Listed lists the names at a path of the API.
func Listed(path string) Lister {
	return FromNode(func(ctx context.Context, c *client.Client, _ []string) (names []string, err error) {
		all, err := client.Get[[]struct{ Name string }](ctx, c, path)
		for _, x := range all {
			names = append(names, x.Name)
		}
		return names, err
	})
}

// ofVMs takes names from the VMs that the node answers for: its own, and the HA VMs.
func ofVMs(of func(name string, tags []string) []string) Lister {
	return FromNode(func(ctx context.Context, c *client.Client, _ []string) (names []string, err error) {
		all, err := c.VMs().List(ctx)
		for _, v := range all {
			names = append(names, of(v.Name, v.Latest().Tags)...)
		}
		cluster, _ := c.Cluster().Get(ctx) // the node may be in none
		for _, v := range cluster.VMs {
			if v.Protected {
				names = append(names, of(v.Name, v.Tags)...)
			}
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

// Nodes lists those, and the members of the cluster.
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
