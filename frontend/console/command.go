package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/config/settings"
	"ringo/node/vm"
)

// command is one command of the console.
type command struct {
	name     string // "vm start"
	args     []arg
	required int // number of required args
	// flags may follow the args. A command that has flags must have no optional
	// args.
	flags []settings.Flag
	help  string
	// note is shown at once when a slow command starts.
	note string
	// question, if set, is the prompt for a secret that the command needs
	// (secret.go).
	question string
	run      func(context.Context, *Console, []string) (result, error)
}

// arg describes an argument: its name in the usage, and its kind.
type arg struct {
	name string
	kind argKind
}

// argKind says what completes an argument.
type argKind uint8

const (
	argOther argKind = iota
	argVM
	argCommand
	argNetwork
	argPool
	argVolume
	argTrashed // a volume in the trash
	argFile    // of the bundle
)

// result is the outcome of a command.
type result struct {
	text   string // shown as it is; ends with a line feed
	attach *vm.VM // the VM whose console is to be shown, or nil
	from   uint64 // the position in its output to begin at
	over   bool   // the user has logged out
}

// errUsage says that a command got arguments that it does not take.
var errUsage = errors.New("wrong arguments")

// commands is every command in the order of help.
var commands []command

// Filled in here because help reads the list.
func init() {
	commands = slices.Concat([]command{helpCommand}, vmCommands, []command{resizeMemoryCommand, diskMoveCommand}, cdromCommands, snapshotCommands, hardwareCommands, repairCommands, nodeCommands)
}

// usage is how the command is called.
func (c *command) usage() string {
	s := c.name
	for i, a := range c.args {
		if i < c.required {
			s += " " + a.name
		} else {
			s += " [" + a.name + "]"
		}
	}
	if c.flags != nil {
		s += " [FLAGS]"
	}
	return s
}

// description returns the command's help, followed by its flags. Each line
// after the first begins with indent.
func (c *command) description(indent string) string {
	if c.flags == nil {
		return c.help
	}
	return c.help + "\n" + indent + "flags, as for ringoctl: " + strings.Join(flagNames(c.flags), " ")
}

// asked turns a line with -h, --help or ? into a help command for the words before it. These are
// not valid VM names.
func asked(words []string) []string {
	i := slices.IndexFunc(words, func(w string) bool { return w == "-h" || w == "--help" || w == "?" })
	if i < 0 {
		return words
	}
	return append([]string{"help"}, words[:min(i, 2)]...)
}

// find returns the command that a line calls, and its arguments.
func find(words []string) (*command, []string, error) {
	for i := range commands {
		name := strings.Fields(commands[i].name)
		if len(words) >= len(name) && slices.Equal(words[:len(name)], name) {
			return &commands[i], words[len(name):], nil
		}
	}
	var family []string
	for i := range commands {
		if strings.HasPrefix(commands[i].name, words[0]+" ") {
			family = append(family, "  "+commands[i].usage())
		}
	}
	if len(family) > 0 {
		return nil, nil, fmt.Errorf("usage:\n%s", strings.Join(family, "\n"))
	}
	return nil, nil, fmt.Errorf("unknown command %q; help lists all commands", words[0])
}

// check reports whether the number of arguments is right.
func (c *command) check(args []string) error {
	if len(args) < c.required || len(args) > len(c.args) && c.flags == nil {
		return c.misused()
	}
	return nil
}

// misused returns the error for invalid arguments.
func (c *command) misused() error {
	return fmt.Errorf("usage: %s\n       %s", c.usage(), c.description("       "))
}

// call runs the command. A panic fails only the command.
func (c *command) call(ctx context.Context, k *Console, args []string) (r result, err error) {
	defer func() {
		if p := recover(); p != nil {
			k.panicked(c.name, p)
			err = fmt.Errorf("%s failed inside Ringo: %v; see log", c.name, p)
		}
	}()
	r, err = c.run(ctx, k, args)
	if errors.Is(err, errUsage) {
		err = c.misused()
	}
	return r, err
}

var helpCommand = command{
	name: "help", args: []arg{{"COMMAND", argCommand}, {"SUBCOMMAND", argOther}},
	help: "lists the commands, or describes one",
	run: func(_ context.Context, k *Console, args []string) (result, error) {
		if len(args) == 0 {
			return result{text: k.help()}, nil
		}
		c, _, err := find(args)
		if err != nil {
			return result{}, err
		}
		return result{text: c.usage() + "\n  " + c.description("  ") + "\n"}, nil
	},
}

// help lists every command.
func (k *Console) help() string {
	width := 0
	for i := range commands {
		width = max(width, len(commands[i].usage()))
	}
	var b strings.Builder
	for i := range commands {
		fmt.Fprintf(&b, "  %-*s  %s\n", width, commands[i].usage(), commands[i].help)
	}
	fmt.Fprintf(&b, "Tab completes commands and VM names; Up and Down recall earlier lines.\n")
	fmt.Fprintf(&b, "While attached to a VM, %s returns to this prompt.\n", k.escapeName())
	return b.String()
}
