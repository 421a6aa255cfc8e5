package command

import (
	"context"
	_ "embed"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/ctl/cli"
	"ringo/ctl/command/alertcmd"
	"ringo/ctl/command/backupcmd"
	"ringo/ctl/command/bundlecmd"
	"ringo/ctl/command/clustercmd"
	"ringo/ctl/command/contextcmd"
	"ringo/ctl/command/firewallcmd"
	"ringo/ctl/command/imagecmd"
	"ringo/ctl/command/importcmd"
	"ringo/ctl/command/keycmd"
	"ringo/ctl/command/netcmd"
	"ringo/ctl/command/nodecmd"
	"ringo/ctl/command/poolcmd"
	"ringo/ctl/command/replicacmd"
	"ringo/ctl/command/settingscmd"
	"ringo/ctl/command/sharecmd"
	"ringo/ctl/command/snapshotcmd"
	"ringo/ctl/command/trycmd"
	"ringo/ctl/command/usercmd"
	"ringo/ctl/command/vmcmd"
	"ringo/ctl/command/volumecmd"
)

// docFolder is where the Debian package puts the manual.
const docFolder = "/usr/share/doc/ringo"

const firstDay = `  ringoctl try                                       # try Ringo in QEMU on this PC
  ringoctl init                                      # create the keys and the first user
  ringoctl node adopt 192.168.1.11 --install sda     # install Ringo on a server
  ringoctl vm create web --image web.qcow2 --start   # create a VM from a cloud image
  ringoctl vm import web.ova                         # or import one
  ringoctl vm list                                   # list the VMs
  ringoctl vm console web                            # use a VM's console
  ringoctl cluster create                            # create a cluster
  ringoctl node join node1 --node node2              # add a node to it
  ringoctl backup create /mnt/backup                 # back up all VMs and settings`

// Run executes one command line, and returns the exit code.
func Run(ctx context.Context, version string, args []string, out, errOut io.Writer) int {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	return cli.Execute(New(ctx, version, out, errOut), respell(args))
}

// New returns the tree of all commands.
func New(ctx context.Context, version string, out, errOut io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use: "ringoctl", Short: "install and manage Ringo nodes, clusters and their VMs", Example: firstDay,
		Long: "Install and manage Ringo nodes, clusters and their VMs.\nTo begin, read docs/operate/first-cluster.md; the Debian package has it in " + docFolder + ".",
	}
	cli.InitRoot(ctx, root, out, errOut)
	section := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = title
			root.AddCommand(c)
		}
	}
	section("Setup", trycmd.New(), keycmd.NewInit(), contextcmd.New(), usercmd.NewLogin(), usercmd.NewLogout())
	section("VMs", vmcmd.New(importcmd.New()), snapshotcmd.New(), backupcmd.New(), replicacmd.New())
	section("Nodes and clusters", nodecmd.New(), clustercmd.New(), clustercmd.NewWitness(), nodecmd.NewPCI(), nodecmd.NewUSB(), nodecmd.NewDriver())
	section("Storage and networks", volumecmd.New(), poolcmd.New(), poolcmd.NewDisk(), poolcmd.NewSAN(), sharecmd.New(), netcmd.New(), netcmd.NewNIC(), firewallcmd.New())
	section("Monitoring", alertcmd.New(), nodecmd.NewTop(), nodecmd.NewEvents(), nodecmd.NewTask(), usercmd.NewAudit())
	section("Access", usercmd.New(), usercmd.NewGroup(), usercmd.NewRole(), usercmd.NewSession(), usercmd.NewToken(), usercmd.NewDirectory(), keycmd.NewCertificate(), keycmd.NewACME(), keycmd.NewSecret(), keycmd.New(), imagecmd.NewSign())
	section("Automation", settingscmd.NewApply(), settingscmd.NewExport(), vmcmd.NewInventory(), bundlecmd.New(), bundlecmd.NewFile())
	root.AddCommand(manualCommand(version), versionCommand(version))
	cli.Complete(root, cli.CommonNames)
	root.InitDefaultCompletionCmd()
	completion, _, _ := root.Find([]string{"completion"})
	for _, c := range completion.Commands() {
		cli.TextOutput(c).Args = cli.Exactly(0)
	}
	addExamples(root)
	return root
}

//go:embed examples.txt
var examples string

// addExamples adds each line of examples.txt to the help of its command. A
// command's first examples also appear in the groups above it.
func addExamples(root *cobra.Command) {
	for _, line := range strings.Split(strings.TrimSpace(examples), "\n")[1:] {
		c := root
		for word := range strings.FieldsSeq(line) { // cobra's Find would double ringoctl's start-up time
			if i := slices.IndexFunc(c.Commands(), func(c *cobra.Command) bool { return c.Name() == word }); i >= 0 {
				c = c.Commands()[i]
			}
		}
		first := c.Example == ""
		for to := c; to != root; to = to.Parent() {
			if to == c || first && strings.Count(to.Example, "\n") < 2 {
				to.Example = strings.TrimPrefix(to.Example+"\n  ringoctl "+strings.TrimSpace(line), "\n")
			}
		}
	}
}

func versionCommand(version string) *cobra.Command {
	return &cobra.Command{Use: "version", Short: "print the version", Args: cli.Exactly(0), RunE: func(cmd *cobra.Command, _ []string) error {
		if cli.Structured(cmd) {
			return cli.Show(cmd, map[string]any{"version": version, "machines": bundle.Machines()}, nil)
		}
		return cli.Say(cmd, "ringoctl %s, machine versions: %s", version, strings.Join(bundle.Machines(), " "))
	}}
}

// respell rewrites arguments that earlier releases accepted, and cobra does
// not, to their current spelling.
func respell(args []string) []string {
	isHelp := func(arg string) bool { return slices.Contains([]string{"help", "-h", "-help", "--help"}, arg) }
	if args = slices.Clone(args); len(args) == 0 {
		return args
	}
	if strings.TrimLeft(args[0], "-") == "version" || args[0] == "-v" || args[0] == "-V" {
		args[0] = "version"
	}
	old := args[0] == "bundle" || args[0] == "version" // these commands were parsed by Go's package flag
	if i := slices.IndexFunc(args, isHelp); i == 0 || old && i > 0 && i <= 2 {
		return append(slices.DeleteFunc(args, isHelp), "--help")
	}
	for i := 1; old && i < len(args) && args[i] != "--"; i++ {
		switch name, _, _ := strings.Cut(args[i], "="); name {
		case "-files", "-keys", "-help":
			args[i] = "-" + args[i]
		case "--o", "--h":
			args[i] = args[i][1:]
		}
	}
	return args
}
