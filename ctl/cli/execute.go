package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/advice"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
)

// Exit codes.
const (
	ExitOK = iota
	ExitFailed
	ExitUsage
	ExitUnreachable // the node is unreachable, or is another node
	ExitForbidden   // not logged in, or the role is too small
	ExitAbsent      // not found
	ExitConflict    // wrong state, or a concurrent change
)

// ErrUsage marks an invalid command line: the usage is shown after the message.
var ErrUsage = errors.New("invalid arguments")

// InitRoot sets up the root command's streams, its Context and the global
// flags.
func InitRoot(ctx context.Context, root *cobra.Command, out, errOut io.Writer) {
	x := &Context{}
	stdout, stderr := textWriter{raw: Unfiltered(out)}, textWriter{raw: Unfiltered(errOut)}
	if IsTerminal(stderr) {
		stderr.waiting = &waitingLine{terminal: stderr.raw}
	}
	if IsTerminal(stdout) {
		stdout.waiting = stderr.waiting
	}
	x.waiting = stderr.waiting
	root.SetContext(context.WithValue(ctx, contextKey{}, x))
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SilenceErrors, root.SilenceUsage = true, true
	f := root.PersistentFlags()
	f.StringVar(&x.Folder, "config", "", "folder of the keys (default: RINGO_CONFIG, or ringo in the user's configuration folder)")
	f.StringVar(&x.Node, "node", os.Getenv("RINGO_NODE"), "node to talk to, as ringoctl context list names it, or NAME=ADDRESS")
	f.StringVar(&x.Via, "on", "", "forward the request to this node of the cluster")
	f.StringVarP(&x.Output, "output", "o", "table", "table, json or yaml")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return cmp.Or(unknownCommand(cmd, cmd.Flags().Args()), fmt.Errorf("%w: %w", ErrUsage, suggestFlag(cmd, err)))
	})
}

// suggestFlag adds similar flag names to the error for an unknown flag.
func suggestFlag(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok || len(unknown.GetSpecifiedName()) < 2 {
		return err
	}
	names := &cobra.Command{SuggestionsMinimumDistance: 2} // cobra compares only the names of commands
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		names.AddCommand(&cobra.Command{Use: f.Name, Hidden: f.Hidden, Run: func(*cobra.Command, []string) {}})
	})
	if meant := names.SuggestionsFor(unknown.GetSpecifiedName()); len(meant) > 0 {
		return fmt.Errorf("%w; did you mean --%s?", err, strings.Join(meant, " or --"))
	}
	return err
}

// Execute runs a command line, and returns the exit code.
func Execute(root *cobra.Command, args []string) int {
	for _, c := range AllCommands(root) {
		if c.HasSubCommands() {
			c.Args, c.SuggestionsMinimumDistance = unknownCommand, 2
		}
		if c.RunE == nil {
			c.RunE = func(*cobra.Command, []string) error { return errNoCommand }
		}
		c.RunE = formatted(c.RunE)
	}
	var mistyped error
	help := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if c == root {
			mistyped = unknownCommand(c, c.Flags().Args())
		}
		if mistyped == nil {
			help(c, args)
		}
	})
	root.SetArgs(append([]string{}, args...)) // for nil, cobra takes os.Args
	c, err := root.ExecuteC()
	if err = cmp.Or(err, mistyped); err == nil {
		return ExitOK
	}
	err = ExplainVersion(err)
	errOut := root.ErrOrStderr()
	fmt.Fprintf(errOut, "%s: %v\n", c.CommandPath(), ShortError(err))
	if attached, ok := errcode.AttachedRemedy(err); ok {
		fmt.Fprintln(errOut, advice.For(attached))
	} else if own := errcode.Find(err); own != nil && own.Remedy.Name != "" { // a node's error already includes its advice
		fmt.Fprintln(errOut, advice.For(own.Remedy))
	}
	switch {
	case !errors.Is(err, ErrUsage):
		return ExitCode(err)
	case errors.Is(err, errNoCommand):
		fmt.Fprint(errOut, c.UsageString())
	case c.HasSubCommands():
		fmt.Fprintf(errOut, "usage: %[1]s COMMAND; %[1]s --help lists them\n", c.CommandPath())
	default:
		fmt.Fprintf(errOut, "usage: %s\n", c.UseLine())
	}
	return ExitUsage
}

var errNoCommand = fmt.Errorf("%w: name a command", ErrUsage)

// unknownCommand returns an error for an unknown subcommand of a group, and
// suggests similar commands.
func unknownCommand(group *cobra.Command, args []string) error {
	if len(args) == 0 || !group.HasSubCommands() {
		return nil
	}
	var meant []string
	for _, name := range group.SuggestionsFor(args[0]) {
		meant = append(meant, group.CommandPath()+" "+name)
	}
	if len(meant) == 0 { // the user may have left out the command's group
		for _, c := range AllCommands(group)[1:] {
			if c.Name() == args[0] && !c.Hidden {
				meant = append(meant, c.CommandPath())
			}
		}
	}
	err := fmt.Errorf("%w: there is no command %q", ErrUsage, args[0])
	if len(meant) > 0 {
		err = fmt.Errorf("%w; did you mean this?\n  %s", err, strings.Join(meant, "\n  "))
	}
	return err
}

// ExitCode returns the exit code for an error, by which scripts tell kinds of
// failure apart.
func ExitCode(err error) int {
	var refused *v1.Error
	var broken *url.Error
	var program ProgramError
	switch {
	case errors.As(err, &program):
		if program.Code < 1 || program.Code > 255 {
			return 255
		}
		return int(program.Code)
	case errors.As(err, &refused):
		switch refused.Status {
		case http.StatusUnauthorized, http.StatusForbidden:
			return ExitForbidden
		case http.StatusNotFound:
			return ExitAbsent
		case http.StatusConflict, http.StatusPreconditionFailed:
			return ExitConflict
		}
	case errors.As(err, &broken):
		return ExitUnreachable
	}
	return ExitFailed
}

// ProgramError reports that a program in a guest has failed. ringoctl exits
// with the program's exit code.
type ProgramError struct {
	Code int64
	Text string
}

func (e ProgramError) Error() string { return e.Text }
