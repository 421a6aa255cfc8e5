package clustercmd

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/cluster/agent/link"
	"ringo/cluster/witness"
	"ringo/ctl/cli"
	"ringo/ctl/workstation"
)

// memberPort is where members of a cluster talk to each other.
const memberPort = 7443

// NewWitness returns ringoctl witness, which runs a cluster member that only
// votes.
func NewWitness() *cobra.Command {
	var name, address, folder, site string
	c := &cobra.Command{
		Use: "witness [--address ADDRESS]", Args: cli.Exactly(0), Short: "vote in the cluster of a node, so that either of two nodes can be lost; until Ctrl-C",
		Long: "Vote in the cluster of a node, without running VMs: with it either of two nodes can be lost.\n" +
			"Run it on a PC or NAS that is not one of the nodes and that both reach, and keep it running.\n" +
			"The first time it needs --address and the keys of an administrator. Afterwards its folder is\n" +
			"enough, also on another PC with the same address.",
	}
	f := c.Flags()
	f.StringVar(&address, "address", "", "address of this PC, at which the nodes reach it: HOST, which is its port "+strconv.Itoa(memberPort)+", or HOST:PORT")
	f.StringVar(&name, "name", "witness", "its name in the cluster")
	f.StringVar(&site, "site", "", "this PC's site, kept for later runs (default: a site of its own)")
	f.StringVar(&folder, "data", "", "folder for its state (default: one in the user's data folder)")
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		if site != "" && !bundle.IsSite(site) {
			return fmt.Errorf("%w: --site %q: want a name as in node.site", cli.ErrUsage, site)
		}
		if folder == "" {
			dir, err := workstation.DataFolder("witness")
			if err != nil {
				return err
			}
			folder = dir
		}
		k, err := witness.Read(folder)
		if err == nil && k == nil {
			k, err = enrollWitness(cmd, name, address, folder)
		}
		if err == nil && f.Changed("site") {
			k.Site = site
			err = k.Save(folder)
		}
		if err != nil {
			return err
		}
		own, err := witness.ReadKeys(folder)
		if err != nil {
			return err
		}
		l, err := listenAs(k.Members[own.Name])
		if err != nil {
			return err
		}
		out := cmd.OutOrStdout()
		c := witness.Config{
			Keys: own, Folder: folder, Port: memberPort, Listen: l,
			Log: func(format string, args ...any) {
				fmt.Fprintf(out, "%s %s\n", time.Now().Format(time.DateTime), cli.OneLine(fmt.Sprintf(format, args...)))
			},
		}
		if p, err := net.ListenPacket("udp", l.Addr().String()); err == nil {
			c.Packets = p
		} else {
			c.Log("the links to it are not measured: %v", err)
		}
		return witness.Run(cmd.Context(), c, k)
	}
	return cli.TextOutput(c)
}

// listenAs listens at the address by which the members know this PC or, behind NAT, at that port on
// all addresses.
func listenAs(addresses []string) (net.Listener, error) {
	at := net.JoinHostPort("", strconv.Itoa(memberPort))
	if len(addresses) > 0 {
		at = link.NewAddressBook(strconv.Itoa(memberPort), nil).Dialable(addresses[0])
	}
	l, err := net.Listen("tcp", at)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		_, port, _ := net.SplitHostPort(at)
		return net.Listen("tcp", net.JoinHostPort("", port))
	}
	return l, err
}

// enrollWitness creates keys for a witness, and adds it to the cluster.
func enrollWitness(cmd *cobra.Command, name, address, folder string) (*witness.Bootstrap, error) {
	if address == "" {
		return nil, fmt.Errorf("%w: --address is missing, at which the nodes reach this PC", cli.ErrUsage)
	}
	k, err := cli.OpenKeys(cmd)
	if err != nil {
		return nil, err
	}
	own, err := k.Node(name)
	if err != nil {
		return nil, err
	}
	if err := witness.SaveKeys(folder, own); err != nil {
		return nil, err
	}
	c, err := cli.Connect(cmd)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	i, err := c.Cluster().Invite(cmd.Context(), v1.NewMember{Name: name, Addresses: []string{address}, API: []string{}, Witness: true})
	if err != nil {
		return nil, err
	}
	id, err := strconv.ParseUint(i.Cluster, 16, 64)
	if err != nil {
		return nil, err
	}
	known := &witness.Bootstrap{Cluster: id, Name: i.Name, Members: i.Members}
	return known, known.Save(folder)
}
