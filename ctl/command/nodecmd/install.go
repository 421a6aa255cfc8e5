package nodecmd

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/imagecmd"
	"ringo/ctl/try"
	"ringo/internal/limits"
	"ringo/internal/shell"
	"ringo/internal/wait"
)

const (
	StockImage = "ringo-stock.iso"
	// answerTime is how long an adopted node may take to answer, and bootTime a server to boot.
	answerTime = time.Minute
	bootTime   = 15 * time.Minute
)

// installation is what the flags of an installation say.
type installation struct {
	v1.Install
	image     string
	noRestart bool
}

func (in *installation) flags(c *cobra.Command) {
	f := cli.AddYesFlag(c).Flags()
	f.StringVar(&in.image, "image", "", "the stock image (default: "+StockImage+" of the package)")
	f.StringVar(&in.Mirror, "mirror", "", "a second disk, which gets a copy of everything")
	f.BoolVar(&in.Erase, "erase", false, "allow a disk that holds data, which is destroyed (default: ask on a terminal)")
	f.BoolVar(&in.TPM, "tpm", false, "encrypt all on the disk, with a key that is sealed to the server's TPM")
	imagecmd.AddSignatureFlag(c)
	f.StringVar(&in.Pool, "pool", "", "name of the pool on the disk (default main)")
	f.StringVar(&in.Network, "network", "", "name of the network on the NIC by which the node is reached (default lan)")
	f.StringVar(&in.Address, "address", "", "the node's address there, such as 192.168.1.11/24 (default: DHCP)")
	f.StringVar(&in.Gateway, "gateway", "", "its gateway")
	f.StringVar(&in.DNS, "dns", "", "its name server")
	f.BoolVar(&in.noRestart, "no-restart", false, "do not restart the node from the disk")
}

// installFlags names the flags that flags adds, except --yes.
var installFlags = []string{"image", "mirror", "erase", "tpm", "signature", "pool", "network", "address", "gateway", "dns", "no-restart"}

// installAgain returns the command that repeats an installation on another disk. It has all that the user has asked for,
// except the permission to erase, which was meant for the first disk.
func installAgain(cmd *cobra.Command) string {
	words := []string{"ringoctl", "--node", cli.From(cmd).Node, "node", "install", "DISK"}
	for _, name := range installFlags {
		if f := cmd.Flags().Lookup(name); f.Changed && name != "erase" {
			words = append(words, "--"+name+"="+f.Value.String())
		}
	}
	return shell.Join(words...)
}

// prepare checks what it can without the node.
func (in *installation) prepare(cmd *cobra.Command) (err error) {
	if in.Disk == "" {
		for _, name := range installFlags {
			if cmd.Flags().Changed(name) {
				return fmt.Errorf("%w: --%s needs a disk to install on", cli.ErrUsage, name)
			}
		}
		return nil
	}
	if _, err := netip.ParsePrefix(in.Address); err != nil && in.Address != "" {
		return fmt.Errorf("%w: --address: found %q, expected an address with the length of its network, such as 192.168.1.11/24", cli.ErrUsage, in.Address)
	}
	if in.image == "" {
		if in.image, err = try.Find(StockImage); err != nil {
			return fmt.Errorf("%w; make it with make stock, or name it by --image", err)
		}
	}
	if _, err := os.Stat(in.image); err != nil {
		return fmt.Errorf("--image: %w", err)
	}
	return nil
}

func installCommand() *cobra.Command {
	var in installation
	c := &cobra.Command{
		Use: "install DISK", Short: "erase a disk, put Ringo with the node's settings and a pool on it, and restart from it", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			in.Disk = args[0]
			if err := in.prepare(cmd); err != nil {
				return err
			}
			n, err := in.write(cmd, c)
			if err != nil {
				return err
			}
			return bootInstalled(cmd, c, n, &in)
		}),
	}
	in.flags(c)
	return c
}

func mirrorBootDiskCommand() *cobra.Command {
	return bootDiskCommand("mirror-boot-disk DISK", "give a second disk the boot medium, settings and pool of a node that is installed on one")
}

func replaceBootDiskCommand() *cobra.Command {
	return bootDiskCommand("replace-boot-disk DISK", "give a disk the boot medium, settings and pool of a lost one of two boot disks")
}

// bootDiskCommand gives a node a second boot disk. The node knows whether that takes the place of a lost one.
func bootDiskCommand(use, short string) *cobra.Command {
	var d v1.NewBootDisk
	c := &cobra.Command{
		Use: use, Short: short, Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			d.Disk = args[0]
			return cli.FollowStarted(cmd, c)(c.Node().ReplaceBootDisk(cmd.Context(), d))
		}),
	}
	c.Flags().BoolVar(&d.Erase, "erase", false, "allow a disk that holds data, which is destroyed")
	return cli.Irreversible("All data on $1 is destroyed.", c, "erase")
}

// write installs on the disk, and returns the node as it was before.
func (in *installation) write(cmd *cobra.Command, c *client.Client) (v1.Node, error) {
	ctx := cmd.Context()
	n, err := c.Node().Get(ctx)
	if err != nil {
		return n, err
	}
	if in.TPM && n.Security == nil {
		return n, fmt.Errorf("--tpm: the version of Ringo on %s cannot seal a disk", n.Name)
	}
	plan, err := c.Node().PlanInstall(ctx, in.Install)
	if err != nil {
		return n, err
	}
	if err := in.confirm(cmd, n.Name, plan); err != nil {
		return n, err
	}
	image, err := cli.ReadFile(ctx, in.image, limits.StockImageBytes)
	if err != nil {
		return n, err
	}
	signature, err := imagecmd.Signature(cmd, in.image, image)
	if err != nil {
		return n, err
	}
	if err := c.WithSignature(signature).Node().Install(ctx, in.Install, bytes.NewReader(image), int64(len(image))); err != nil {
		return n, err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s: installed on %s\n", n.Name, strings.TrimSuffix(plan.Disk+" and "+plan.Mirror, " and "))
	return n, nil
}

// confirm shows what is erased. Data is erased only by --erase, or by a person's yes.
func (in *installation) confirm(cmd *cobra.Command, node string, plan v1.InstallPlan) error {
	out := cmd.ErrOrStderr()
	if in.Mirror != "" && plan.Mirror == "" {
		return fmt.Errorf("--mirror: the version of Ringo on %s installs on one disk only", node)
	}
	show := func(disk string, erases []string) {
		if len(erases) == 0 {
			fmt.Fprintf(out, "The disk %s of %s is empty.\n", disk, node)
		} else {
			fmt.Fprintf(out, "This erases the disk %s of %s, with:\n", disk, node)
		}
		for _, line := range erases {
			fmt.Fprintln(out, "  "+cli.OneLine(line))
		}
	}
	show(plan.Disk, plan.Erases)
	if plan.Mirror != "" {
		show(plan.Mirror, plan.MirrorErases)
	}
	hasData := len(plan.Erases)+len(plan.MirrorErases) > 0
	if cli.Asks(cmd) {
		in.Erase = in.Erase || hasData
		return cli.Confirm(cmd)
	}
	if hasData && !in.Erase {
		return fmt.Errorf("%w: the disk holds data; add --erase", cli.ErrDeclined)
	}
	return nil
}

// bootInstalled restarts a node, and waits until it is back, at a new address if it has got one.
func bootInstalled(cmd *cobra.Command, c *client.Client, n v1.Node, in *installation) error {
	if in.noRestart {
		fmt.Fprintln(cmd.ErrOrStderr(), "What is changed from now until the node boots from that disk is lost.")
		return nil
	}
	if _, err := c.Node().Restart(cmd.Context(), n.Version); err != nil {
		return err
	}
	fmt.Fprintln(cmd.ErrOrStderr(), "The node restarts. Take the stick out, or have its firmware boot from that disk.")
	if in.Address != "" {
		if err := moveContext(cmd, n.Name, netip.MustParsePrefix(in.Address).Addr().String()); err != nil {
			return err
		}
		var err error
		if c, err = cli.Connect(cmd); err != nil {
			return err
		}
		defer c.Close()
	}
	if err := awaitNode(cmd.Context(), c, n.Version, bootTime); err != nil {
		return fmt.Errorf("%w\nif its console shows a code again, it has not booted from the disk", err)
	}
	return cli.Say(cmd, "%s: is up", n.Name)
}

// moveContext gives a node another address, and chooses it.
func moveContext(cmd *cobra.Command, name, address string) error {
	contexts, dir, err := cli.Contexts(cmd)
	if err != nil {
		return err
	}
	contexts.Nodes[name], cli.From(cmd).Node = address, name
	return contexts.Save(dir)
}

// awaitNode waits until a node answers with another version than one.
func awaitNode(ctx context.Context, c *client.Client, before string, limit time.Duration) error {
	for end := time.Now().Add(limit); ; {
		attempt, cancel := context.WithTimeout(ctx, 15*time.Second)
		n, err := c.Node().Get(attempt)
		cancel()
		switch {
		case err == nil && n.Version != before:
			return nil
		case time.Now().Before(end) && wait.Sleep(ctx, time.Second):
		case err == nil:
			return fmt.Errorf("node %s has not restarted", n.Name)
		default:
			return err
		}
	}
}
