package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/api/advice"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/networks"
	"ringo/frontend/facts"
)

var pingFlags = []settings.Flag{{Name: "size"}, {Name: "count"}, {Name: "port"}}

// repairCommands fix the network settings of a node that can no longer be
// reached.
var repairCommands = []command{
	{name: "net set", args: []arg{{"NAME", argNetwork}}, required: 1, flags: settings.NetworkFlags,
		help: `changes a network at once, without a trial; the value "" removes a key`, run: repairNetwork(false)},
	{name: "net create", args: []arg{{"NAME", argOther}}, required: 1, flags: settings.NetworkFlags,
		help: "adds a network to this node", run: repairNetwork(true)},
	{name: "net ping", args: []arg{{"NAME", argNetwork}, {"HOST", argOther}}, required: 2, flags: pingFlags,
		help: "tests the path to a host; --size is that of the IP packet, and --port tries TCP", run: ping},
}

// parseFlags calls take for each --NAME VALUE or --NAME=VALUE.
func parseFlags(words []string, flags []settings.Flag, take func(f settings.Flag, value string) error) error {
	for ; len(words) > 0; words = words[1:] {
		name, value, joined := strings.Cut(words[0], "=")
		i := slices.IndexFunc(flags, func(f settings.Flag) bool { return "--"+f.Name == name })
		if i < 0 {
			return fmt.Errorf("found %q, expected one of %s", name, strings.Join(flagNames(flags), " "))
		}
		if !joined {
			if words = words[1:]; len(words) == 0 || strings.HasPrefix(words[0], "--") {
				return fmt.Errorf("%s needs a value", name)
			}
			value = words[0]
		}
		if value == `""` || value == "''" {
			value = ""
		}
		if err := take(flags[i], value); err != nil {
			return err
		}
	}
	return nil
}

func flagNames(flags []settings.Flag) (names []string) {
	for _, f := range flags {
		names = append(names, "--"+f.Name)
	}
	return names
}

// networkValues reads the flags of net set and net create.
func networkValues(words []string) (settings.Values, error) {
	values := settings.Values{}
	err := parseFlags(words, settings.NetworkFlags, func(f settings.Flag, text string) error {
		for v := range strings.SplitSeq(text, ",") {
			if _, _, ok := f.CutNode(v); ok {
				return fmt.Errorf("--%s %s: the console changes only its own node; leave out NODE=", f.Name, v)
			}
			if !values.Add(f, v) {
				return fmt.Errorf("--%s takes one value", f.Name)
			}
		}
		return nil
	})
	// A network has either its own uplinks or another network's, so setting one
	// removes the other.
	given := func(key string) bool { return values[key] != nil && values[key].ShortTag() != "!!null" }
	var dropped []string
	if given("on") {
		dropped = []string{"uplinks", "bond", "lacp-rate", "bond-hash"}
	} else if given("uplinks") {
		dropped = []string{"on"}
	}
	for _, key := range dropped {
		if values[key] == nil {
			values.Add(settings.Flag{Key: key}, "")
		}
	}
	return values, err
}

const overrideNote = `The cluster defines this network. This node keeps the change, also over a restart, until the
cluster's definition is the same or is changed; then it takes that one, on trial. Until then it
reports the difference. Correct the definition with ringoctl net set.
`

// repairNetwork returns the handler of "net create" or "net set".
func repairNetwork(create bool) func(context.Context, *Console, []string) (result, error) {
	return func(ctx context.Context, k *Console, args []string) (result, error) {
		values, err := networkValues(args[1:])
		if err != nil {
			return result{}, err
		}
		if len(values) == 0 && !create {
			return result{}, errUsage
		}
		shared, err := configuration.NetworkRepair{Name: args[0], Create: create, Values: values}.Apply(k.cfg.Node, k.cfg.Control().Locks)
		if err != nil {
			return result{}, errors.New(settings.ByFlags(errorText(err), settings.NetworkFlags))
		}
		r, err := showNetwork(ctx, k, args)
		if shared {
			r.text += overrideNote
		}
		return r, err
	}
}

// errorText returns an error's text without the parts that only the API needs.
func errorText(err error) string {
	if fault.HasCode(err) {
		return fault.Summary(err)
	}
	return advice.Text(err)
}

// ping implements "net ping".
func ping(ctx context.Context, k *Console, args []string) (result, error) {
	p := v1.Ping{Host: args[1]}
	numbers := map[string]*int{"size": &p.Size, "count": &p.Count, "port": &p.Port}
	err := parseFlags(args[2:], pingFlags, func(f settings.Flag, value string) (err error) {
		if *numbers[f.Name], err = strconv.Atoi(value); err != nil {
			return fmt.Errorf("--%s: found %q, expected a number", f.Name, value)
		}
		return nil
	})
	if err != nil {
		return result{}, err
	}
	x, err := networks.Pinger{Networks: k.cfg.Node.Networks}.Ping(ctx, args[0], p)
	if err != nil {
		return result{}, errors.New(errorText(err))
	}
	return factTable(func(w facts.Writer) { w.Ping(&x) }), nil
}
