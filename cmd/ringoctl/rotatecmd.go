package main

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
	"ringo/ctl/rotation"
	"ringo/ctl/workstation"
)

// endedByRotation says what the last step of a CA rotation ends.
const endedByRotation = "All tokens and exported user folders from before the new CA end; passwords and browser sessions stay.\n" +
	"Browsers that have imported " + keys.AuthorityFile + " need the new one.\n"

func (r *remote) keyCommands() *cobra.Command {
	var o rotation.Rotator // the flags
	var all bool
	// with makes the function of a command. Its question is asked before anything changes.
	with := func(question string, f func(context.Context, *rotation.Rotator, []string) error) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, args []string) error { return r.rotate(cmd, o, question, args, f) }
	}
	nodes := &cobra.Command{Use: "rotate NODE...|--all", Short: "give nodes new keys and certificates while their VMs run, and revoke the old ones"}
	nodes.Flags().BoolVar(&all, "all", false, "all nodes and witnesses")
	nodes.Args = func(_ *cobra.Command, args []string) error {
		if all == (len(args) > 0) {
			return fmt.Errorf("%w: name some nodes, or give --all", errUsage)
		}
		return nil
	}
	nodes.RunE = with("", func(ctx context.Context, x *rotation.Rotator, names []string) error { return x.RotateNodes(ctx, names) })
	authority := addYesFlag(&cobra.Command{
		Use: "rotate-ca", Short: "replace the CA, the secret of the tokens and all certificates while VMs run", Args: exactly(0),
		RunE: with(endedByRotation, func(ctx context.Context, x *rotation.Rotator, _ []string) error { return x.RotateAuthority(ctx) }),
	})
	resume := &cobra.Command{
		Use: "resume", Short: "finish a rotation, or update the nodes that have missed a revocation", Args: exactly(0),
		RunE: with("", func(ctx context.Context, x *rotation.Rotator, _ []string) error { return x.Resume(ctx) }),
	}
	revoke := &cobra.Command{
		Use: "revoke NODE", Short: "revoke the certificate of a node that is gone", Args: exactly(1),
		RunE: with("", func(ctx context.Context, x *rotation.Rotator, args []string) error { return x.Revoke(ctx, args[0]) }),
	}
	revoke.Flags().BoolVar(&o.Force, "force", false, "even if it answers")
	readmit := addYesFlag(&cobra.Command{
		Use: "readmit NODE", Short: "send the current keys to a node that has missed a rotation", Args: exactly(1),
		RunE: with("Whoever answers at its address with its old certificate gets the new keys, also a thief of that certificate.\n",
			func(ctx context.Context, x *rotation.Rotator, args []string) error { return x.Readmit(ctx, args[0]) }),
	})
	for _, c := range []*cobra.Command{nodes, authority, resume} {
		c.Flags().BoolVar(&o.Force, "force", false, "leave behind the nodes that do not answer or cannot rotate keys")
	}
	for _, c := range []*cobra.Command{nodes, authority} {
		c.Flags().BoolVar(&o.AllowStateless, "allow-stateless", false, "go on although nodes without node.state will need new bundles")
	}
	for _, c := range []*cobra.Command{authority, resume} {
		c.Flags().BoolVar(&o.KeepOld, "keep-old", false, "stop before the old CA is dropped, to replace tokens and user folders first")
	}
	for _, c := range []*cobra.Command{nodes, revoke, readmit} {
		c.ValidArgsFunction = r.complete(r.contextNames)
	}
	status := &cobra.Command{Use: "status", Short: "show each node's phase of a rotation, and when its certificate and CA expire", Args: exactly(0), RunE: r.keyStatus}
	return group("key", "rotate the keys of nodes and the CA", status, nodes, authority, resume, revoke, readmit)
}

// openRotator completes a rotator with the key folder, its contexts, and the node of --node NAME=ADDRESS.
func (r *remote) openRotator(x *rotation.Rotator) error {
	dir, err := configFolder(r.folder)
	if err != nil {
		return err
	}
	if x.Folder, err = keys.Open(dir); err != nil {
		if _, exported := keys.ReadCredentials(dir); errors.Is(err, keys.ErrNone) && exported == nil {
			return fmt.Errorf("%w of the CA in %s, only those of a user; this needs the key folder", keys.ErrNone, dir)
		}
		return err
	}
	contexts, err := workstation.ReadContexts(dir)
	if err != nil {
		return err
	}
	if x.Addresses = contexts.Nodes; x.Addresses == nil {
		x.Addresses = map[string]string{}
	}
	if name, address, ok := strings.Cut(r.node, "="); ok {
		x.Addresses[name] = address
	}
	return nil
}

// rotate runs a command that changes keys, and says where that has left the installation.
func (r *remote) rotate(cmd *cobra.Command, x rotation.Rotator, question string, args []string, f func(context.Context, *rotation.Rotator, []string) error) error {
	if err := r.openRotator(&x); err != nil {
		return err
	}
	x.Report = func(line string) { fmt.Fprintln(cmd.OutOrStdout(), oneLine(line)) }
	x.Warn = func(line string) { warn(cmd, []string{line}) }
	if question != "" && asks(cmd) {
		x.Confirm = func() error {
			fmt.Fprint(cmd.ErrOrStderr(), question)
			return confirm(cmd)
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
func (r *remote) keyStatus(cmd *cobra.Command, args []string) error {
	var x rotation.Rotator
	s := keyState{Nodes: []v1.NodeKeys{}}
	err := r.openRotator(&x)
	if errors.Is(err, keys.ErrNone) {
		return r.on(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
			if s.Nodes, err = c.Access().Keys(cmd.Context()); err != nil {
				return err
			}
			return r.showKeys(cmd, s)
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
		defer warn(cmd, []string{fmt.Sprintf("a rotation is in the step %q; ringoctl key resume finishes it", s.Folder.Step)})
	}
	return r.showKeys(cmd, s)
}

func (r *remote) showKeys(cmd *cobra.Command, s keyState) error {
	phases := map[string]string{"": "one CA", v1.PhaseTrust: "trusts new CA", v1.PhaseSwitch: "uses new CA"}
	return r.show(cmd, s, func(row func(...any)) {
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
			if f := s.Folder; f != nil && n.Generation != f.Generation {
				remarks = append(remarks, fmt.Sprintf("the key folder has generation %d", f.Generation))
			}
			row(n.Node, phases[n.Phase], n.Generation, n.Expires.Local().Format(time.DateOnly),
				strings.TrimPrefix(n.Authority, "Ringo installation "), n.AuthorityExpires.Local().Format(time.DateOnly), strings.Join(remarks, ", "))
		}
	})
}
