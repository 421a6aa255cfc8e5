package core

import "strings"

// NoticeKind is the type of a Notice.
type NoticeKind string

// Kinds of notices.
const (
	Suspect       NoticeKind = "suspect"   // a node is silent
	Recovered     NoticeKind = "back"      // it is heard again
	Lost          NoticeKind = "lost"      // a node's lease has expired: its VMs may fail over
	Rejoining     NoticeKind = "resigned"  // this node joins again as a new voter
	Refused       NoticeKind = "refused"   // the cluster does not admit this node
	Halted        NoticeKind = "halted"    // this node has stopped taking part
	WonTieBreak   NoticeKind = "alone"     // this node has won the tie-break
	Unschedulable NoticeKind = "no room"   // no node can run the VM
	Restarted     NoticeKind = "restarted" // this node ends the shutdown of the cluster
)

// Notice is an event for the operator's log.
type Notice struct {
	Kind NoticeKind
	Node string
	VM   string
	Text string
}

func (c *Core) notice(n Notice) {
	if n.Node == "" && n.VM == "" {
		n.Node = c.o.Name
	}
	c.out.Notices = append(c.out.Notices, n)
}

func (n Notice) String() string {
	if n.VM != "" {
		return "VM " + n.VM + " " + n.Text
	}
	return strings.TrimSpace("node " + n.Node + " " + n.Text)
}
