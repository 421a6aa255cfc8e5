package keycmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/rotation"
	"ringo/ctl/workstation"
)

// endedByRotation says what the last step of a CA rotation ends.
const endedByRotation = "All tokens and exported user folders from before the new CA end; passwords and browser sessions stay.\n" +
	"Browsers that have imported " + keys.AuthorityFile + " need the new one.\n"

func New() *cobra.Command {
	var o rotation.Rotator // the flags
	var all bool
	// with makes the function of a command. Its question is asked before anything changes.
	with := func(question string, f func(context.Context, *rotation.Rotator, []string) error) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, args []string) error { return runRotation(cmd, o, question, args, f) }
	}
	nodes := &cobra.Command{Use: "rotate NODE...|--all", Short: "give nodes new keys and certificates while their VMs run, and revoke the old ones"}
	nodes.Flags().BoolVar(&all, "all", false, "all nodes and witnesses")
	nodes.Args = func(_ *cobra.Command, args []string) error {
		if all == (len(args) > 0) {
			return fmt.Errorf("%w: name some nodes, or give --all", cli.ErrUsage)
		}
		return nil
	}
	nodes.RunE = with("", func(ctx context.Context, x *rotation.Rotator, names []string) error { return x.RotateNodes(ctx, names) })
	authority := cli.AddYesFlag(&cobra.Command{
		Use: "rotate-ca", Short: "replace the CA, the secret of the tokens and all certificates while VMs run", Args: cli.Exactly(0),
		RunE: with(endedByRotation, func(ctx context.Context, x *rotation.Rotator, _ []string) error { return x.RotateAuthority(ctx) }),
	})
	resume := &cobra.Command{
		Use: "resume", Short: "finish a rotation, or update the nodes that have missed a revocation", Args: cli.Exactly(0),
		RunE: with("", func(ctx context.Context, x *rotation.Rotator, _ []string) error { return x.Resume(ctx) }),
	}
	revoke := cli.Irreversible("The certificate of $1 is revoked for good.", &cobra.Command{
		Use: "revoke NODE", Short: "revoke the certificate of a node that is gone", Args: cli.Exactly(1),
		RunE: with("", func(ctx context.Context, x *rotation.Rotator, args []string) error { return x.Revoke(ctx, args[0]) }),
	})
	revoke.Flags().BoolVar(&o.Force, "force", false, "even if it answers")
	readmit := cli.AddYesFlag(&cobra.Command{
		Use: "readmit NODE", Short: "send the current keys to a node that has missed a rotation", Args: cli.Exactly(1),
		RunE: with("Whoever answers at its address with its old certificate gets the new keys, also a thief of that certificate.\n",
			func(ctx context.Context, x *rotation.Rotator, args []string) error { return x.Readmit(ctx, args[0]) }),
	})
	signatures := &cobra.Command{
		Use: "require-signatures on|off", Short: "make all nodes refuse images of Ringo that this installation has not signed", Args: cli.Exactly(1),
		Long: "Makes all nodes refuse images of Ringo that this installation has not signed. Only the key folder can\n" +
			"change that. With it, ringoctl signs each image that it sends; for other PCs and the page, see ringoctl sign.",
		ValidArgs: []string{"on", "off"},
		RunE: with("", func(ctx context.Context, x *rotation.Rotator, args []string) error {
			if args[0] != "on" && args[0] != "off" {
				return fmt.Errorf("%w: found %q, expected on or off", cli.ErrUsage, args[0])
			}
			if err := x.DemandSignedImages(ctx, args[0] == "on"); err != nil {
				return err
			}
			x.Report("signatures are " + map[string]string{"on": "required", "off": "optional"}[args[0]] + ", also on nodes that get their keys from now on")
			return nil
		}),
	}
	signatures.Flags().BoolVar(&o.Force, "force", false, "change the nodes that answer, although others do not")
	for _, c := range []*cobra.Command{nodes, authority, resume} {
		c.Flags().BoolVar(&o.Force, "force", false, "leave behind the nodes that do not answer or cannot rotate keys")
	}
	for _, c := range []*cobra.Command{nodes, authority} {
		c.Flags().BoolVar(&o.AllowStateless, "allow-stateless", false, "go on although nodes without node.state will need new bundles")
	}
	for _, c := range []*cobra.Command{authority, resume} {
		c.Flags().BoolVar(&o.KeepOld, "keep-old", false, "stop before the old CA is dropped, to replace tokens and user folders first")
	}
	status := &cobra.Command{Use: "status", Short: "show each node's phase of a rotation, and when its certificate and CA expire", Args: cli.Exactly(0), RunE: keyStatus}
	return cli.Group("key", "rotate the keys of nodes and the CA, and demand signed images", status, nodes, authority, resume, revoke, readmit, signatures)
}

// openRotator completes a rotator with the key folder, its contexts, and the node of --node NAME=ADDRESS.
func openRotator(cmd *cobra.Command, x *rotation.Rotator) (err error) {
	if x.Folder, err = cli.OpenKeys(cmd); err != nil {
		return err
	}
	x.Addresses, err = cli.Addresses(cmd)
	return err
}

// runRotation runs a command that changes keys, and then reports the state of
// the installation's keys.
func runRotation(cmd *cobra.Command, x rotation.Rotator, question string, args []string, f func(context.Context, *rotation.Rotator, []string) error) error {
	if err := openRotator(cmd, &x); err != nil {
		return err
	}
	x.Report = func(line string) { fmt.Fprintln(cmd.OutOrStdout(), cli.OneLine(line)) }
	x.Warn = func(line string) { cli.Warn(cmd, []string{line}) }
	if question != "" && cli.Asks(cmd) {
		x.Confirm = func() error {
			fmt.Fprint(cmd.ErrOrStderr(), question)
			return cli.Confirm(cmd)
		}
	}
	before, authority := x.Folder.Progress(), x.Folder.Authority()
	err := f(cmd.Context(), &x, args)
	switch now, out := x.Folder.Progress(), cmd.ErrOrStderr(); {
	case errors.Is(err, context.Canceled) && now.Step != "":
		return errors.New("interrupted; all nodes keep working, and ringoctl key resume finishes the rotation")
	case err != nil:
		return err
	case now.Step == keys.StepSwitch:
		fmt.Fprintln(out, "The old CA is still trusted. Make tokens and export users again, then drop it with: ringoctl key resume")
	case now.Step == "" && (before.Step.OfAuthority() || !authority.Equal(x.Folder.Authority())):
		fmt.Fprint(out, "The old CA is dropped. "+endedByRotation+"Back up the key folder: older copies no longer reach the nodes.\n")
	}
	return nil
}

// keyState is the output of key status.
type keyState struct {
	Folder *keys.Progress `json:"folder,omitempty"` // nil with the folder of a user
	Nodes  []v1.NodeKeys  `json:"nodes"`
}

// keyStatus shows all nodes with the key folder, and else the cluster of one.
func keyStatus(cmd *cobra.Command, args []string) error {
	var x rotation.Rotator
	s := keyState{Nodes: []v1.NodeKeys{}}
	err := openRotator(cmd, &x)
	if errors.Is(err, keys.ErrNone) {
		return cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
			if s.Nodes, err = c.Access().Keys(cmd.Context()); err != nil {
				return err
			}
			return showKeys(cmd, s)
		})(cmd, args)
	}
	if err != nil {
		return err
	}
	all, err := x.Nodes(cmd.Context())
	if err != nil {
		return err
	}
	for _, n := range all {
		s.Nodes = append(s.Nodes, n.NodeKeys)
	}
	if s.Folder = new(x.Folder.Progress()); s.Folder.Step != "" {
		defer cli.Warn(cmd, []string{fmt.Sprintf("a rotation is in the step %q; ringoctl key resume finishes it", s.Folder.Step)})
	}
	return showKeys(cmd, s)
}

func showKeys(cmd *cobra.Command, s keyState) error {
	phases := map[string]string{"": "one CA", v1.PhaseTrust: "trusts new CA", v1.PhaseSwitch: "uses new CA"}
	return cli.Show(cmd, s, func(row func(...any)) {
		row("NODE", "PHASE", "GENERATION", "EXPIRES", "CA", "CA EXPIRES", "REMARK")
		for _, n := range s.Nodes {
			if n.Problem != "" {
				row(n.Node, "", "", "", "", "", n.Problem)
				continue
			}
			var remarks []string
			if n.Witness {
				remarks = append(remarks, "witness")
			}
			if n.Stateless {
				remarks = append(remarks, "no node.state")
			}
			if n.Signatures == v1.SignaturesRequired && !n.Witness {
				remarks = append(remarks, "takes only signed images")
			}
			if f := s.Folder; f != nil && n.Generation != f.Generation {
				remarks = append(remarks, fmt.Sprintf("the key folder has generation %d", f.Generation))
			}
			row(n.Node, phases[n.Phase], n.Generation, n.Expires.Local().Format(time.DateOnly),
				strings.TrimPrefix(n.Authority, "Ringo installation "), n.AuthorityExpires.Local().Format(time.DateOnly), strings.Join(remarks, ", "))
		}
	})
}

// NewInit returns ringoctl init, which creates the keys of an installation.
func NewInit() *cobra.Command {
	user := "admin"
	c := &cobra.Command{
		Use: "init [NODE ADDRESS]", Short: "make the keys of an installation: for its nodes, for this PC, and for a first user",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 0 && len(args) != 2 {
				return fmt.Errorf("%w: found %d arguments %q, expected none, or a node with its address", cli.ErrUsage, len(args), args)
			}
			return nil
		},
	}
	c.Flags().StringVar(&user, "user", user, "name of the first user")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		dir, err := cli.KeyFolder(cmd)
		if err != nil {
			return err
		}
		if err := errors.Join(keys.CheckUserName(user), checkNode(args)); err != nil {
			return err
		}
		login, err := workstation.CreateKeys(dir, user)
		if err != nil {
			return err
		}
		if len(args) == 2 {
			if err := (&workstation.Contexts{Current: args[0], Nodes: map[string]string{args[0]: args[1]}}).Save(dir); err != nil {
				return err
			}
		}
		words := strings.Fields(login)
		if err := cli.ShowPassword(cmd, user, words[len(words)-1]); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "The keys are in %s; back that folder up.\n"+
			"A node gets its keys from ringoctl node adopt, or in a bundle that is made from now on.\n", dir)
		return nil
	}
	return cli.Complete(c, cli.Names{"NODE": cli.Fixed()})
}

// checkNode validates the node's name, if one is given.
func checkNode(args []string) error {
	if len(args) == 0 {
		return nil
	}
	return keys.CheckName(args[0])
}
