package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/client"
	"ringo/api/v1"
)

// Table describes how to fetch and print the objects of one kind. From it, a
// group gets its list and show commands, and its completion.
type Table[T any] struct {
	Fetch func(cmd *cobra.Command, args []string) ([]T, error)
	Head  []any // column titles; the first column and any column NAME identify an object
	Row   func(*T) []any
	Notes func(*cobra.Command, *T) // prints remarks after the table; it may be nil
}

// TableOf returns a Table whose objects come from a list method of the client.
func TableOf[API, T any](api func(*client.Client) API, list func(API, context.Context) ([]T, error), head []any, row func(*T) []any) *Table[T] {
	return &Table[T]{Head: head, Row: row, Fetch: func(cmd *cobra.Command, args []string) (all []T, err error) {
		err = OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
			all, err = list(api(c), cmd.Context())
			return err
		})(cmd, args)
		return all, err
	}}
}

// Group returns a group with the commands below, and list and show. All of them
// complete the names of the table's objects.
func (t *Table[T]) Group(use, about, listAbout string, below ...*cobra.Command) *cobra.Command {
	key := fmt.Sprint(t.Head[0])
	g := Group(use, about, append(below, t.List("list", listAbout), t.Show("show "+key, "show one of them"))...)
	return Complete(g, Names{key: t.Names, "NAME": t.Names, "create " + key: Fixed(), "create NAME": Fixed()})
}

// List makes a command that prints all objects.
func (t *Table[T]) List(use, about string) *cobra.Command {
	return &cobra.Command{Use: use, Short: about, Args: Exactly(strings.Count(use, " ")), RunE: func(cmd *cobra.Command, args []string) error {
		all, err := t.Fetch(cmd, args)
		if err != nil {
			return err
		}
		err = Show(cmd, all, func(row func(...any)) {
			row(t.Head...)
			for i := range all {
				row(t.Row(&all[i])...)
			}
		})
		for i := 0; t.Notes != nil && i < len(all); i++ {
			t.Notes(cmd, &all[i])
		}
		return err
	}}
}

// Show makes a command that prints the object that its last argument names.
func (t *Table[T]) Show(use, about string) *cobra.Command {
	return &cobra.Command{Use: use, Short: about, Args: Exactly(strings.Count(use, " ")), RunE: func(cmd *cobra.Command, args []string) error {
		x, err := t.Find(cmd, args, args[len(args)-1])
		if err != nil {
			return err
		}
		if t.Notes != nil {
			defer t.Notes(cmd, x)
		}
		return Show(cmd, x, func(row func(...any)) {
			for i, cell := range t.Row(x) {
				row(strings.ToLower(fmt.Sprint(t.Head[i])), cell)
			}
		})
	}}
}

func (t *Table[T]) namesOf(x *T) []string {
	row := t.Row(x)
	return []string{fmt.Sprint(row[0]), fmt.Sprint(row[max(slices.Index(t.Head, "NAME"), 0)])}
}

// Names returns the names of all objects. It is a Lister.
func (t *Table[T]) Names(cmd *cobra.Command, args []string) (names []string, err error) {
	all, err := t.Fetch(cmd, args)
	for i := range all {
		names = append(names, t.namesOf(&all[i])...)
	}
	return names, err
}

// Find returns the object with the given name.
func (t *Table[T]) Find(cmd *cobra.Command, args []string, name string) (*T, error) {
	all, err := t.Fetch(cmd, args)
	all = slices.DeleteFunc(all, func(x T) bool { return name == "" || !slices.Contains(t.namesOf(&x), name) })
	group := cmd.Parent()
	switch {
	case err != nil:
		return nil, err
	case len(all) == 0:
		return nil, &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("there is no %s %q", group.Name(), name), Do: group.CommandPath() + " list shows them"}
	case len(all) > 1:
		return nil, fmt.Errorf("several have the name %q; give the %v, as %s list shows it", name, t.Head[0], group.CommandPath())
	}
	return &all[0], nil
}

// CreateAndSet returns the commands create and set for a request that both
// creates and replaces an object. It makes create refuse an object that exists.
// set has the same flags, and sends the same request. Before set runs, load
// puts the object's current values into the flags' variables.
func (t *Table[T]) CreateAndSet(create *cobra.Command, load func(*cobra.Command, *client.Client, *T) error) []*cobra.Command {
	put := create.RunE
	create.Aliases = []string{"add"}
	create.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.CalledAs() != "add" { // the alias add has always replaced an existing object
			if _, err := t.Find(cmd, args, args[0]); err == nil {
				return &v1.Error{Status: http.StatusConflict, Found: fmt.Sprintf("there is a %s %s already", cmd.Parent().Name(), args[0]), Do: cmd.Parent().CommandPath() + " set changes it"}
			} else if ExitCode(err) != ExitAbsent {
				return err
			}
		}
		return put(cmd, args)
	}
	set := &cobra.Command{Use: "set NAME", Short: "change what the flags say, and keep the rest", Args: Exactly(1)}
	set.Flags().AddFlagSet(create.Flags())
	set.RunE = OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		var given []func() error
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if list, ok := f.Value.(pflag.SliceValue); ok && f.Changed {
				values := list.GetSlice()
				given = append(given, func() error { return list.Replace(values) })
			} else {
				value := f.Value.String()
				if f.Changed {
					given = append(given, func() error { return f.Value.Set(value) })
				}
			}
		})
		if len(given) == 0 && len(args) == 1 {
			return fmt.Errorf("%w: no flag says what to change", ErrUsage)
		}
		x, err := t.Find(cmd, args, args[0])
		if err == nil {
			err = load(cmd, c, x)
		}
		for _, apply := range given {
			err = cmp.Or(err, apply())
		}
		if err != nil {
			return err
		}
		return put(cmd, args)
	})
	return []*cobra.Command{create, set}
}

// DeleteOf returns the delete command for an object that a single request
// removes. warning is passed to Irreversible.
func DeleteOf[API any](api func(*client.Client) API, remove func(API, context.Context, string) (v1.Applied, error), about, warning string) *cobra.Command {
	return Irreversible(warning, &cobra.Command{
		Use: "delete NAME", Aliases: []string{"remove"}, Short: about, Args: Exactly(1),
		RunE: OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return Applied(cmd)(remove(api(c), cmd.Context(), args[0]))
		}),
	})
}
