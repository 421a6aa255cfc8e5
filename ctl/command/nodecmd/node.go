package nodecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/clustercmd"
	"ringo/ctl/command/historycmd"
	"ringo/ctl/command/imagecmd"
	"ringo/ctl/command/settingscmd"
)

func New() *cobra.Command {
	all := &cobra.Command{Use: "node", Short: "adopt, install, show, drain, update, restart or power off a node"}
	all.AddCommand(logCommand(), powerOnCommand(), reportCommand(), &cobra.Command{Use: "show", Short: "show the node, its machine and its health", Args: noNodeName, RunE: cli.OnNode(showNode)})
	all.AddCommand(clustercmd.Nodes.List("list", "list the nodes of the cluster"), adoptCommand(), installCommand(), mirrorBootDiskCommand(), replaceBootDiskCommand(), settingscmd.NewNodeSet())
	all.AddCommand(memberCommands()...)
	all.AddCommand(historycmd.OfNode())
	all.AddCommand(updateCommand(), restartCommand())
	all.AddCommand(shutdownCommand("poweroff", "turn the machine off, after its guests have shut down", client.Node.PowerOff, client.Node.ForcePowerOff))
	return cli.Complete(all, cli.Names{"MEMBER": cli.Nodes, "--range": cli.Fixed(historycmd.Ranges...)})
}

func updateCommand() *cobra.Command {
	live := false
	var shutDown []string
	c := &cobra.Command{
		Use: "update FILE", Short: "install an image of Ringo on the node's boot disk", Args: cli.Exactly(1),
		Long: "Install an image of Ringo in the boot disk's other slot.\n" +
			"The next boot tries it. If it is healthy for a minute it is kept; otherwise the boot\n" +
			"after that uses the old image again.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(shutDown) > 0 && !live {
				return errShutDownNeedsLive
			}
			image, signature, err := imagecmd.Read(cmd, args[0])
			if err != nil {
				return err
			}
			if err := c.WithSignature(signature).Node().Update(cmd.Context(), bytes.NewReader(image), int64(len(image))); err != nil {
				return imagecmd.Advise(err)
			}
			if !live {
				return cli.Say(cmd, "the new image is started by: ringoctl node restart")
			}
			return restartLive(cmd, c, shutDown)
		}),
	}
	c.Flags().BoolVar(&live, "live", false, "start it at once, under the running VMs; if the node cannot, the image waits for its next restart")
	c.Flags().StringSliceVar(&shutDown, "shut-down", nil, shutDownHelp)
	return imagecmd.AddFlags(c)
}

func restartCommand() *cobra.Command {
	c := shutdownCommand("restart", "restart the machine, after its guests have shut down", client.Node.Restart, client.Node.ForceRestart)
	live := c.Flags().Bool("live", false, "restart Ringo under the running VMs, which only pause")
	check := c.Flags().Bool("check", false, "with --live: only list what stands in the way")
	shutDown := c.Flags().StringSlice("shut-down", nil, shutDownHelp)
	cold := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case *check && !*live:
			return fmt.Errorf("%w: --check needs --live", cli.ErrUsage)
		case len(*shutDown) > 0 && !*live:
			return errShutDownNeedsLive
		case *live && cmd.Flags().Changed("force"):
			return fmt.Errorf("%w: --force has no meaning with --live", cli.ErrUsage)
		case !*live:
			return cold(cmd, args)
		}
		return cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if *check {
				return checkLive(cmd, c, *shutDown)
			}
			return restartLive(cmd, c, *shutDown)
		})(cmd, args)
	}
	return c
}

// shutdownCommand returns a command that starts a task of the node. With --force it starts forced instead of plain.
func shutdownCommand(word, about string, plain, forced func(client.Node, context.Context, string) (v1.Task, error)) *cobra.Command {
	force := false
	c := &cobra.Command{Use: word, Short: about, Args: noNodeName, RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		n, err := c.Node().Get(cmd.Context())
		if err != nil {
			return err
		}
		start := plain
		if force {
			start = forced
		}
		t, err := start(c.Node(), cmd.Context(), n.Version)
		if err != nil {
			return err
		}
		if cli.Structured(cmd) {
			return cli.Show(cmd, t, nil)
		}
		return cli.Say(cmd, "%s: the guests are asked to shut down; ringoctl task cancel %s keeps the node on", n.Name, t.ID)
	})}
	c.Flags().BoolVar(&force, "force", false, "go on although a disk of the node has the only current copy of a volume")
	return c
}

func showNode(cmd *cobra.Command, c *client.Client, _ []string) error {
	n, err := c.Node().Get(cmd.Context())
	if err != nil {
		return err
	}
	return cli.Show(cmd, n, func(row func(...any)) {
		row("name", n.Name)
		row("software", "Ringo "+n.Software)
		if n.CanGoBack {
			row("upgrade", "not final: it can go back to release "+n.Level+" until ringoctl cluster finalize")
		}
		if n.Slot != "" {
			row("started from", "image "+n.Slot+" of the disk")
		}
		if n.LiveStart != nil {
			row("live restart", describeLiveStart(n.LiveStart))
		}
		showBoot(n, row)
		if n.Machine.Model+n.Machine.Serial != "" {
			row("server", n.Machine.Model)
			row("serial number", n.Machine.Serial)
		}
		row("processor", fmt.Sprintf("%s, %d CPUs at %d MHz, %d for VMs", n.Machine.Processor, n.Machine.CPUs, n.Machine.MHz, n.Machine.GuestCPUs))
		if m := n.Machine.Microcode; m != nil {
			row("microcode", strings.TrimSuffix(m.Revision+", "+m.Note, ", "))
		}
		row("backend", n.Machine.Backend)
		if len(n.Machine.Nested) > 0 {
			row("nested", cli.Commas(n.Machine.Nested))
		}
		if len(n.WWPNs) > 0 {
			row("WWPNs", cli.Commas(n.WWPNs))
		}
		if n.Machine.IOMMU != "" {
			row("IOMMU", n.Machine.IOMMU)
		}
		for _, m := range n.Machine.Mitigations {
			row("mitigation", m)
		}
		row("memory", cli.Size(n.Machine.Memory))
		for i, p := range n.Machine.NUMA {
			row(fmt.Sprintf("NUMA node %d", i), fmt.Sprintf("%s, CPUs %s, distances %s", cli.Size(p.Memory), numbers(p.CPUs), numbers(p.Distance)))
		}
		row("for VMs", fmt.Sprintf("%s, %s free", cli.Size(n.Memory.Total), cli.Size(n.Memory.Free)))
		if h := n.HostMemory; h.Limit > 0 {
			row("for Ringo", fmt.Sprintf("%s of %s at most: VMs %s, pools %s, network %s, API %s, other %s",
				cli.Size(h.Used), cli.Size(h.Limit), cli.Size(h.VMs), cli.Size(h.Pools), cli.Size(h.Network), cli.Size(h.API), cli.Size(h.Other)))
		}
		cli.FactRows(row).Overcommit(n.Memory, n.Load.Dynamic)
		if n.UPS != "" {
			row("UPS", n.UPS)
		}
		row("uptime", cli.Span(n.Uptime))
		row("clock", n.Time.Local().Format(time.DateTime))
		row("load", fmt.Sprintf("%.0f%% of one CPU", n.Load.CPU))
		showOwnLoad(n, row)
		if n.Health.OK {
			row("health", "good")
		}
		for _, p := range n.Health.Problems {
			row("problem", p)
		}
	})
}

// showBoot shows the node's images, and how it protects them and its secrets.
func showBoot(n v1.Node, row func(...any)) {
	if i := n.Image; i != nil {
		digest := cmp.Or(i.Digest, "unknown")
		if i.OnTrial {
			digest += ", on trial"
		}
		row("image", digest)
		row("boot options", cmp.Or(i.Options, "none"))
	}
	if i := n.NextImage; i != nil {
		row("next image", i.Digest)
		row("next boot options", cmp.Or(i.Options, "none"))
	}
	if s := n.Security; s != nil {
		row("signatures", s.Signatures)
		row("secrets", map[string]string{
			v1.SecretsPlain: "not sealed", v1.SecretsSealed: "sealed to the TPM", v1.SecretsOpen: "encrypted, but the key is in plaintext",
		}[s.Secrets])
	}
}

// numbers joins numbers by blanks.
func numbers(all []int) string { return strings.Trim(fmt.Sprint(all), "[]") }

// reportCommand returns ringoctl node report. Its -o takes a file name.
func reportCommand() *cobra.Command {
	file, log := "", false
	c := &cobra.Command{
		Use: "report", Short: "describe the machine, for a bug report", Args: noNodeName,
		Long: "Describe the machine, for a bug report. Names of VMs, serial numbers\n" +
			"and addresses are left out; with --log they are there, since the log has them.",
	}
	cli.OutputFileFlag(c, &file, "file to write; must not exist")
	c.Flags().BoolVar(&log, "log", false, "also the first and the newest lines of the log, with all names in them")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, n *client.Client, _ []string) error {
		var text strings.Builder
		if err := n.Report(cmd.Context(), log, &text); err != nil {
			return err
		}
		if file == "" {
			_, err := io.WriteString(cmd.OutOrStdout(), text.String())
			return err
		}
		f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		_, err = io.WriteString(cli.TextOnly(f), text.String())
		return errors.Join(err, f.Close())
	})
	return c
}

// noNodeName refuses all arguments. For a single argument, which is probably a
// node's name, it suggests --on.
func noNodeName(cmd *cobra.Command, args []string) error {
	if len(args) == 1 {
		return fmt.Errorf("%w: for another node of the cluster, write %s --on %s", cli.ErrUsage, cmd.CommandPath(), args[0])
	}
	return cli.Exactly(0)(cmd, args)
}
