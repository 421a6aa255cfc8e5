package console

import (
	"fmt"
	"text/tabwriter"

	"ringo/node/vm"
	"ringo/storage/block"
)

// traffic holds the I/O counters of a VM's disks or NICs since its last start.
type traffic struct {
	name                    string
	disk, nic               bool // the row's label; the other columns stay empty
	reads, writes           block.Count
	sent, received, dropped uint64 // frames
}

// add adds another device's counters.
func (t *traffic) add(o *traffic) {
	t.disk, t.nic = t.disk || o.disk, t.nic || o.nic
	t.reads = block.Count{Requests: t.reads.Requests + o.reads.Requests, Bytes: t.reads.Bytes + o.reads.Bytes}
	t.writes = block.Count{Requests: t.writes.Requests + o.writes.Requests, Bytes: t.writes.Bytes + o.writes.Bytes}
	t.sent, t.received, t.dropped = t.sent+o.sent, t.received+o.received, t.dropped+o.dropped
}

// trafficOf returns an entry for each disk and NIC of a VM. The NICs of a stopped VM have none.
func trafficOf(v *vm.VM) (all []traffic) {
	reads, writes := v.Backends().DiskCounts(block.Read), v.Backends().DiskCounts(block.Write)
	for i := range min(len(reads), len(writes)) {
		all = append(all, traffic{name: fmt.Sprintf("disk %d", i), disk: true, reads: reads[i], writes: writes[i]})
	}
	for i := range v.Definition().NICs {
		if _, s, ok := v.Backends().NICStats(i); ok {
			all = append(all, traffic{name: fmt.Sprintf("nic %d", i), nic: true,
				sent: s.Sent.Frames, received: s.Received.Frames, dropped: s.Sent.Dropped() + s.Received.Dropped()})
		}
	}
	return all
}

// nodeIO has a line for each VM whose disks or NICs were in use.
func nodeIO(vms []*vm.VM) string {
	var all []traffic
	for _, v := range vms {
		sum := traffic{name: v.Name()}
		for _, t := range trafficOf(v) {
			sum.add(&t)
		}
		if sum.disk || sum.nic {
			all = append(all, sum)
		}
	}
	return ioTable("NAME", all)
}

// ioTable is empty if there is nothing to show.
func ioTable(what string, all []traffic) string {
	if len(all) == 0 {
		return ""
	}
	return table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, what+"\tREADS\tREAD\tWRITES\tWRITTEN\tSENT\tRECEIVED\tDROPPED")
		for _, t := range all {
			disk, nic := "-\t-\t-\t-", "-\t-\t-"
			if t.disk {
				disk = fmt.Sprintf("%d\t%s\t%d\t%s", t.reads.Requests, amount(t.reads.Bytes), t.writes.Requests, amount(t.writes.Bytes))
			}
			if t.nic {
				nic = fmt.Sprintf("%d\t%d\t%d", t.sent, t.received, t.dropped)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\n", t.name, disk, nic)
		}
	}) + "READ and WRITTEN are bytes; SENT, RECEIVED and DROPPED are frames.\n"
}

// amount is a number of bytes with four digits at most, rounded down.
func amount(n uint64) string {
	unit := ""
	for _, u := range []string{"K", "M", "G", "T", "P", "E"} {
		if n < 10_000 {
			break
		}
		n, unit = n/1024, u
	}
	return fmt.Sprintf("%d%s", n, unit)
}
