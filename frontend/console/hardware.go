package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"ringo/control/networks"
	"ringo/control/node/host"
	"ringo/frontend/facts"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
)

// hardwareCommands are the commands about disks and networks.
var hardwareCommands = []command{
	{name: "disk list", help: "lists the machine's disks and their partitions", run: listDisks},
	{name: "nic list", help: "lists the machine's NICs", run: listNICs},
	{name: "nic neighbours", help: "lists the switches and ports that the cables lead to", run: listNeighbours},
	{name: "pci list", help: "lists the machine's PCI devices, and who has them", run: listPCI},
	{name: "net list", help: "lists the networks and who is plugged into them", run: listNetworks},
	{name: "net show", args: []arg{{"NAME", argNetwork}}, required: 1, help: "shows a network with its bond and the state of each uplink", run: showNetwork},
	{name: "pool list", help: "lists the storage pools", run: listPools},
	{name: "pool show", args: []arg{{"NAME", argPool}}, required: 1, help: "shows a pool with its LUNs, routes and degraded volumes", run: showPool},
	{name: "pool check", args: []arg{{"NAME", argPool}, {"data", argOther}}, required: 1,
		help: "checks a cluster pool; with data also compares the copies", note: "this may take a while\n", run: checkPool},
	unlockCommand,
	{name: "pool create", args: []arg{{"NAME", argPool}, {"erase", argOther}}, required: 1,
		help: "makes the pool on its device; erase allows a device that holds data, which is destroyed", run: createPool},
	{name: "volume list", help: "lists the volumes of all pools", run: listVolumes},
	{name: "volume show", args: []arg{{"POOL/NAME", argVolume}}, required: 1, help: "shows a volume with its copies, snapshots and linked clones", run: showVolume},
	{name: "volume create", args: []arg{{"POOL/NAME", argVolume}, {"SIZE", argOther}, {"N", argOther}}, required: 2,
		help: "makes an empty volume; it takes space as it is written; N copies in a cluster pool", run: createVolume},
	{name: "volume copies", args: []arg{{"POOL/NAME", argVolume}, {"N", argOther}}, required: 2,
		help: "sets how many copies a volume of a cluster pool has", run: setCopies},
	{name: "volume template", args: []arg{{"POOL/NAME", argVolume}}, required: 1,
		help: "makes a volume of a cluster pool a template, for good", run: makeTemplate},
	{name: "volume clone", args: []arg{{"FROM", argVolume}, {"TO", argVolume}, {"full", argOther}}, required: 2,
		help: "copies a volume; a template gets a linked clone, unless full follows", note: "this may take a while\n", run: cloneVolume},
	{name: "volume import", args: []arg{{"POOL/NAME", argVolume}, {"FILE", argFile}}, required: 2,
		help: "makes a volume of a disk image in the bundle", note: "this may take a while\n", run: importVolume},
	{name: "volume resize", args: []arg{{"POOL/NAME", argVolume}, {"SIZE", argOther}}, required: 2,
		help: "changes a volume's size; a shrink is final, except in a plain pool", run: resizeVolume},
	{name: "volume delete", args: []arg{{"POOL/NAME", argVolume}}, required: 1,
		help: "moves a volume to the trash, which keeps it for a day at most", run: deleteVolume},
	{name: "volume trash", help: "lists the deleted and shrunk volumes that can be restored", run: listTrash},
	{name: "volume restore", args: []arg{{"VOLUME", argTrashed}, {"NEW", argVolume}}, required: 1,
		help: "takes the newest POOL/NAME, or an ID, out of the trash; NEW is another POOL/NAME for it", run: restoreVolume},
}

func listDisks(_ context.Context, k *Console, _ []string) (result, error) {
	all := k.cfg.Node.Devices()
	if len(all) == 0 {
		return result{text: "no driver has found a disk in this machine\n"}, nil
	}
	// The last column is there only if it has content: a serial line is narrow.
	end := func(string) string { return "" }
	if slices.ContainsFunc(all, func(d hostdisk.Device) bool { return len(d.Stable) > 0 }) {
		end = func(cell string) string { return "\t" + orNone(cell) }
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tSIZE\tDRIVER\tUSED BY\tWHAT"+end("STABLE NAMES"))
		for _, d := range all {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s%s\n", d.Name, size(d.Info.Size), orNone(d.Driver), orNone(d.User),
				what(&d.Info, d.Label+" "+paths(d.Paths)), end(strings.Join(d.Stable, " ")))
		}
	})}, nil
}

// paths describes the multipath state of a LUN.
func paths(list []block.Path) string {
	words := make([]string, len(list))
	for i, p := range list {
		words[i] = p.Portal + " " + p.State
	}
	return strings.Join(words, ", ")
}

// what is the model and serial number of a disk, or the label of a partition. Both are untrusted.
func what(i *block.Info, label string) string {
	words := []string{i.Model, i.Serial, label}
	if i.ReadOnly {
		words = append(words, "(read-only)")
	}
	return orNone(strings.Join(strings.Fields(strings.Join(words, " ")), " "))
}

func listNICs(_ context.Context, k *Console, _ []string) (result, error) {
	all := k.cfg.Node.Networks.NICs()
	if len(all) == 0 {
		return result{text: "no driver has found a NIC in this machine\n"}, nil
	}
	users := map[string]string{}
	for _, n := range k.cfg.Node.Networks.List() {
		for _, u := range n.Uplinks {
			users[u] = "network " + n.Name
		}
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tADDRESS\tLINK\tDRIVER\tUSED BY")
		for _, c := range all {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", c.Name, c.MAC, upDown(c.Up()), c.Driver, orNone(users[c.Name]))
		}
	})}, nil
}

func listPCI(_ context.Context, k *Console, _ []string) (result, error) {
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, strings.Join(facts.PCIHead, "\t"))
		for _, d := range host.DescribePCI(k.cfg.Node) {
			cells := facts.PCIRow(&d)
			for i := range cells {
				cells[i] = orNone(cells[i])
			}
			fmt.Fprintln(w, strings.Join(cells, "\t"))
		}
	})}, nil
}

func listNeighbours(_ context.Context, k *Console, _ []string) (result, error) {
	found := false
	text := table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tNEIGHBOUR\tPORT\tVLAN\tWHAT")
		for _, c := range k.cfg.Node.Networks.NICs() {
			for _, o := range k.cfg.Node.Networks.Neighbours(c.Name) {
				found = true
				vlan := "-"
				if o.VLAN != 0 {
					vlan = fmt.Sprint(o.VLAN)
				}
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", c.Name, cmp.Or(o.Name, o.Chassis), o.Port, vlan, orNone(o.Description))
			}
		}
	})
	if !found {
		text = "no switch has said who it is; this takes up to 30 seconds after the start, and LLDP has to be on there\n"
	}
	return result{text: text}, nil
}

func upDown(up bool) string {
	if up {
		return "up"
	}
	return "down"
}

func listNetworks(_ context.Context, k *Console, _ []string) (result, error) {
	all := k.cfg.Node.Networks.List()
	if len(all) == 0 {
		return result{text: "ringo.yaml defines no networks\n"}, nil
	}
	return result{text: table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NETWORK\tPORT\tLINK\tSENT\tRECEIVED\tDROPPED")
		for _, n := range all {
			up, outside := n.UplinkStats(), "uplinks: "+orNone(strings.Join(n.Uplinks, ", "))
			if n.Carrier() != n {
				outside = fmt.Sprintf("on %s, VLAN %d", n.Carrier().Name, n.GuestVLAN())
			}
			fmt.Fprintf(w, "%s\t%s\t-\t%d\t%d\t%d\n", n.Name, outside,
				up.Sent.Frames, up.Received.Frames, up.Sent.Dropped()+up.Received.Dropped())
			for _, p := range n.Ports() {
				s := p.Stats()
				fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%d\n", n.Name, p.Name(), upDown(p.Up()),
					s.Sent.Frames, s.Received.Frames, s.Sent.Dropped()+s.Received.Dropped())
			}
		}
	})}, nil
}

func showNetwork(_ context.Context, k *Console, args []string) (result, error) {
	for _, n := range k.cfg.Node.Networks.List() {
		if n.Name == args[0] {
			x := networks.Describe(n)
			return factTable(func(w facts.Writer) { w.Network(&x) }), nil
		}
	}
	return result{}, fmt.Errorf("there is no network %q; net list shows them", args[0])
}
