package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/workstation"
)

// Exit codes of the commands that talk to a node, beside those of all others.
const (
	exitUnreachable = iota + exitUsage + 1 // the node is unreachable, or is another node
	exitForbidden                          // not logged in, or the role is too small
	exitAbsent                             // not found
	exitConflict                           // wrong state, or a concurrent change
)

// remote is what the commands that talk to nodes share.
type remote struct {
	folder string // of the keys
	node   string
	via    string // node of the cluster that answers
	output string
}

// remoteCommands makes the commands that talk to nodes, and those about keys.
func remoteCommands() *cobra.Command {
	r := &remote{}
	root := &cobra.Command{Use: "ringoctl", SilenceErrors: true, SilenceUsage: true, Short: purpose}
	f := root.PersistentFlags()
	f.StringVar(&r.folder, "config", "", "folder of the keys (default: RINGO_CONFIG, or ringo in the user's configuration folder)")
	f.StringVar(&r.node, "node", os.Getenv("RINGO_NODE"), "node to talk to, as ringoctl context list names it, or NAME=ADDRESS")
	f.StringVar(&r.via, "on", "", "forward the request to this node of the cluster")
	f.StringVarP(&r.output, "output", "o", "table", "table, json or yaml")
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return fmt.Errorf("%w: %w", errUsage, err) })
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"table", "json", "yaml"}, cobra.ShellCompDirectiveNoFileComp))
	root.AddCommand(
		r.initCommand(), r.userCommands(), r.contextCommands(),
		r.vmCommands(), r.nodeCommands(), r.clusterCommands(), r.witnessCommand(), r.eventsCommand(), r.topCommand(), r.taskCommands(),
		r.snapshotCommands(), r.diskCommands(), r.poolCommands(), r.volumeCommands(), r.nicCommands(), r.pciCommands(), r.driverCommands(), r.netCommands(), r.sanCommands(), r.fileCommands(),
		r.tokenCommands(), r.certificateCommands(), r.keyCommands(), r.auditCommand(), r.tryCommand(), manualCommand(root),
	)
	root.AddCommand(r.settingsCommands()...)
	root.AddCommand(r.inventoryCommand())
	root.AddCommand(r.alertCommands(), r.directoryCommands(), r.loginCommand(), r.logoutCommand())
	root.AddCommand(r.backupCommands(), r.secretCommands(), r.replicaCommands())
	r.addCompletions(root)
	// main's own commands are listed here for shell completion.
	groups := map[string]*cobra.Command{}
	for i := range commands {
		c, parent := &commands[i], root
		words := strings.Fields(c.name)
		if len(words) > 1 {
			if parent = groups[words[0]]; parent == nil {
				parent = &cobra.Command{Use: words[0], Short: "make and check bundles"}
				groups[words[0]] = parent
				root.AddCommand(parent)
			}
		}
		parent.AddCommand(&cobra.Command{
			Use: strings.TrimSpace(words[len(words)-1] + " " + c.args), Short: c.about, DisableFlagParsing: true, DisableFlagsInUseLine: true,
			RunE: func(cmd *cobra.Command, args []string) error { return c.run(args, cmd.OutOrStdout()) },
		})
	}
	for _, c := range allCommands(root) {
		if c.HasSubCommands() && c != root && c.RunE == nil {
			c.RunE = func(cmd *cobra.Command, args []string) error {
				return fmt.Errorf("%w: there is no command %q", errUsage, strings.Join(append([]string{cmd.Name()}, args...), " "))
			}
		}
	}
	return root
}

// allCommands is a command with all below it.
func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, below := range c.Commands() {
		all = append(all, allCommands(below)...)
	}
	return all
}

// isRemote reports whether a command line is one for runRemote.
func isRemote(args []string) bool {
	if len(args) == 0 {
		return false
	}
	for _, begin := range []string{cobra.ShellCompRequestCmd, "completion", "--config", "--node", "--on", "--output", "-o"} {
		if strings.HasPrefix(args[0], begin) {
			return true
		}
	}
	return slices.ContainsFunc(remoteCommands().Commands(), func(c *cobra.Command) bool { return c.Name() == args[0] && c.Name() != "bundle" })
}

// runRemote executes a command line that is not one of main's own.
func runRemote(ctx context.Context, args []string, out, errOut io.Writer) int {
	root := remoteCommands()
	root.SetArgs(args)
	root.SetOut(out)
	root.SetErr(errOut)
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	c, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	err = explainVersion(err)
	fmt.Fprintf(errOut, "%s: %v\n", c.CommandPath(), shortError(err))
	if errors.Is(err, errUsage) || strings.HasPrefix(err.Error(), "unknown command") {
		if c.HasSubCommands() {
			fmt.Fprint(errOut, c.UsageString())
		} else {
			fmt.Fprintf(errOut, "usage: %s\n", c.UseLine())
		}
		return exitUsage
	}
	return exitCode(err)
}

// helpRemote is the part of the help about the commands of this file's kind.
func helpRemote(w io.Writer) {
	fmt.Fprint(w, "\nmore commands (see ringoctl help COMMAND):\n")
	for _, c := range remoteCommands().Commands() {
		if c.Name() != "bundle" && c.Name() != "version" && c.Name() != "help" {
			fmt.Fprintf(w, "  %-10s %s\n", c.Name(), c.Short)
		}
	}
}

// exitCode tells scripts what kind of failure it was.
func exitCode(err error) int {
	var refused *v1.Error
	var broken *url.Error
	switch {
	case errors.As(err, &refused):
		switch refused.Status {
		case http.StatusUnauthorized, http.StatusForbidden:
			return exitForbidden
		case http.StatusNotFound:
			return exitAbsent
		case http.StatusConflict, http.StatusPreconditionFailed:
			return exitConflict
		}
	case errors.As(err, &broken):
		return exitUnreachable
	}
	return exitFailed
}

// exactly requires a fixed number of arguments.
func exactly(n int) cobra.PositionalArgs { return atMost(n, n) }

// atMost is for a command that takes from least to most arguments.
func atMost(least, most int) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			want := strconv.Itoa(least)
			switch {
			case most == least:
			case len(args) < least:
				want = "at least " + want
			default:
				want = "at most " + strconv.Itoa(most)
			}
			return fmt.Errorf("%w: found %d arguments %q, expected %s", errUsage, len(args), args, want)
		}
		return nil
	}
}

// configFolder is where the keys are.
func configFolder(given string) (string, error) {
	if given == "" {
		given = os.Getenv("RINGO_CONFIG")
	}
	if given != "" {
		return given, nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("where the keys are is not known, name their folder by --config: %w", err)
	}
	return dir + string(os.PathSeparator) + "ringo", nil
}

// connect makes a client for the node that was chosen.
func (r *remote) connect() (*client.Client, error) {
	c, err := r.clientConfig()
	if err != nil {
		return nil, err
	}
	return client.New(c), nil
}

func (r *remote) clientConfig() (none client.Config, err error) {
	dir, err := configFolder(r.folder)
	if err != nil {
		return none, err
	}
	name, address, err := r.choose(dir)
	if err != nil {
		return none, err
	}
	c, err := client.Keys(dir)
	if errors.Is(err, fs.ErrNotExist) { // the user has no certificate, and logs in
		if c.Rotated, err = keys.ReadTrust(dir); err == nil {
			c.Authority = c.Rotated.Authorities[0]
		}
	}
	if errors.Is(err, keys.ErrNone) {
		return none, fmt.Errorf("%w; then make the node's bundle anew, so that it has its own", err)
	}
	if err != nil {
		return none, err
	}
	c.Address, c.Node, c.Token, c.Via = address, name, os.Getenv("RINGO_TOKEN"), r.via
	if c.Token == "" {
		c.Token, err = workstation.Session(dir, name)
	}
	return c, err
}

// on makes the function of a command that talks to a node.
func (r *remote) on(f func(*cobra.Command, *client.Client, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if !slices.Contains([]string{"table", "json", "yaml"}, r.output) {
			return fmt.Errorf("%w: found the output %q, expected table, json or yaml", errUsage, r.output)
		}
		c, err := r.connect()
		if err != nil {
			return err
		}
		defer c.Close()
		return r.suggestOtherNodes(f(cmd, c, args))
	}
}
