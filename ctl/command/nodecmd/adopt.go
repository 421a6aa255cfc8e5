package nodecmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/ctl/cli"
	"ringo/ctl/command/usercmd"
	"ringo/ctl/rotation"
	"ringo/ctl/workstation"
	"ringo/frontend/adopt"
	"ringo/internal/shell"
)

func adoptCommand() *cobra.Command {
	var name, code string
	var in installation
	var withoutTPM bool
	c := &cobra.Command{
		Use: "adopt ADDRESS", Short: "take over a machine that has booted the stock image, by the code on its console", Args: cli.Exactly(1),
		Long: "Gives the machine its name and the keys of this installation, and adds it to the contexts.\n" +
			"That lasts until its next boot, unless --install or ringoctl node install puts Ringo on a disk.\n\n" +
			"An installed node shows a code too if its TPM cannot unseal its boot disk, as after a change of the board.\n" +
			"This command then gives it the disk's key, and the node restarts with all its settings.",
	}
	c.Flags().StringVar(&name, "name", "", "name of the node (default: node1, node2 and so on)")
	c.Flags().StringVar(&code, "code", "", "the adoption code on the machine's console (default: prompt on a terminal)")
	c.Flags().StringVar(&in.Disk, "install", "", "also run ringoctl node install on this disk")
	c.Flags().BoolVar(&withoutTPM, "without-tpm", false, "for a locked node: if it has no working TPM, store its key in plaintext")
	in.flags(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := in.prepare(cmd); err != nil {
			return err
		}
		parsed, err := askCode(cmd, code)
		if err != nil {
			return err
		}
		locked, err := greetMachine(cmd, args[0], parsed)
		switch {
		case err != nil:
			return err
		case locked != nil && (in.Disk != "" || name != "" && name != locked.Node):
			return fmt.Errorf("this is the installed node %s, which is locked; leave out --install and --name to unlock it, or boot the stock image to install it anew", cli.OneLine(locked.Node))
		case locked != nil:
			return unlockNode(cmd, args[0], parsed, locked, withoutTPM)
		case withoutTPM:
			return fmt.Errorf("%w: --without-tpm is for a locked node, and this machine has no bundle", cli.ErrUsage)
		}
		if cli.From(cmd).Node, err = adoptMachine(cmd, args[0], name, parsed); err != nil {
			return err
		}
		return cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if err := awaitNode(cmd.Context(), c, "", answerTime); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: adopted\n", cli.From(cmd).Node)
			next := fmt.Sprintf("The adoption lasts until the next boot. Choose a disk with ringoctl --node %s disk list, and run: %s", cli.From(cmd).Node, installAgain(cmd))
			if in.Disk == "" {
				fmt.Fprintln(cmd.ErrOrStderr(), next)
				return nil
			}
			n, err := in.write(cmd, c)
			if err != nil { // the code is used up, so this command cannot be repeated
				return fmt.Errorf("%w\n%s", err, next)
			}
			return bootInstalled(cmd, c, n, &in)
		})(cmd, nil)
	}
	return c
}

// askCode reads the code from the terminal, unless it was given.
func askCode(cmd *cobra.Command, given string) (adopt.Code, error) {
	if given == "" && cli.IsTerminal(cmd.InOrStdin()) {
		fmt.Fprint(cmd.ErrOrStderr(), "Code on the machine's console: ")
		given, _ = bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // no answer is no code
	}
	code, err := adopt.ParseCode(given)
	if err != nil {
		return "", fmt.Errorf("%w: --code: %w", cli.ErrUsage, err)
	}
	return code, nil
}

// greetMachine checks the code, and describes the machine if it is a locked node. That comes before the folder has keys
// for a new name, since a rotation waits for each such node.
func greetMachine(cmd *cobra.Command, address string, code adopt.Code) (*adopt.Locked, error) {
	if _, err := cli.OpenKeys(cmd); err != nil {
		return nil, err
	}
	locked, err := adopt.Check(cmd.Context(), address, code)
	if errors.Is(err, adopt.ErrAdopted) {
		err = fmt.Errorf("%w; if it is one of this installation, name it with: ringoctl context set NAME %s", err, shell.Quote(address))
	}
	return locked, err
}

// unlockNode gives a locked node the key of its boot disk.
func unlockNode(cmd *cobra.Command, address string, code adopt.Code, locked *adopt.Locked, withoutTPM bool) error {
	f, err := cli.OpenKeys(cmd)
	if err != nil {
		return err
	}
	name := cli.OneLine(locked.Node)
	fmt.Fprintf(cmd.ErrOrStderr(), "This is the installed node %s. It is locked, since %s.\nIt gets the key to all that is on its boot disk.\n", name, cli.OneLine(locked.Why))
	if cli.Asks(cmd) {
		if err := cli.Confirm(cmd); err != nil {
			return err
		}
	}
	if err := adopt.SendKey(cmd.Context(), address, code, withoutTPM, f.Decrypt); err != nil {
		return err
	}
	return cli.Say(cmd, "%s: unlocked; it restarts with its own settings and addresses", name)
}

// adoptMachine gives a machine its keys, and adds its context. It returns the node's name.
func adoptMachine(cmd *cobra.Command, address, name string, code adopt.Code) (string, error) {
	f, err := cli.OpenKeys(cmd)
	if err != nil {
		return "", err
	}
	contexts, dir, err := cli.Contexts(cmd)
	if err != nil {
		return "", err
	}
	known, err := knownNodes(cmd.Context(), f, contexts)
	if err != nil {
		return "", err
	}
	if name, err = nameFor(contexts, known, address, name); err != nil {
		return "", err
	}
	if len(contexts.Nodes) > 0 { // the node shall not get users who were removed on the page
		s, err := usercmd.NewUserSync(cmd, f)
		if err != nil {
			return "", err
		}
		defer s.Close()
		if err := s.Pull(cmd.Context()); err != nil {
			return "", err
		}
	}
	k, err := f.Node(name)
	if err != nil {
		return "", fmt.Errorf("--name: %w", err)
	}
	if err := adopt.Adopt(cmd.Context(), address, code, k); err != nil {
		return "", err
	}
	contexts.Nodes[name], contexts.Current = address, cmp.Or(contexts.Current, name)
	return name, contexts.Save(dir)
}

// knownNodes returns all nodes of the installation. That includes nodes without
// a context, such as members that were added on the page.
func knownNodes(ctx context.Context, f *keys.Folder, c *workstation.Contexts) ([]rotation.Node, error) {
	short, cancel := context.WithTimeout(ctx, 2*usercmd.ReachTime) // a node waits so long for a member that is down
	defer cancel()
	all, err := (&rotation.Rotator{Folder: f, Addresses: c.Nodes}).Nodes(short)
	if short.Err() != nil {
		err = ctx.Err()
	}
	return all, err
}

// nameFor chooses the name of a new node. It prefers the name that the user
// asked for, then the name of the address's context, and then the first free
// name. The name must be unique: a machine that joins under a member's name
// takes that member's place.
func nameFor(c *workstation.Contexts, known []rotation.Node, address, asked string) (string, error) {
	if at := c.Nodes[asked]; at != "" && at != address {
		return "", fmt.Errorf("--name: the node %s is at %s; choose another name, or forget that one with ringoctl context delete %[1]s", asked, at)
	}
	for name, at := range c.Nodes {
		if at == address {
			asked = cmp.Or(asked, name)
		}
	}
	for _, n := range known {
		if strings.EqualFold(n.Node, asked) && (n.Problem == "" || n.Outdated) {
			return "", fmt.Errorf("--name: the node %s is running; choose another name", n.Node)
		}
	}
	for i := 1; asked == ""; i++ {
		name := "node" + strconv.Itoa(i)
		if !slices.ContainsFunc(known, func(n rotation.Node) bool { return strings.EqualFold(n.Node, name) }) {
			asked = name
		}
	}
	return asked, nil
}
