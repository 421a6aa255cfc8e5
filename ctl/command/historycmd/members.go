package historycmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

// historyOfVM adds up what the members of a cluster have kept of a VM. The result has that VM alone, under its name.
func historyOfVM(cmd *cobra.Command, c *client.Client, vm, rangeName string) (h v1.History, name string, err error) {
	ctx := cmd.Context()
	v, err := c.VMs().Get(ctx, vm)
	if err != nil {
		return h, "", err
	}
	key := v.Name
	if v.ID != "" {
		key = "id:" + v.ID
	}
	nodes, err := nodesOf(cmd, c, &v)
	if err != nil {
		return h, "", err
	}
	var parts []v1.History
	for _, node := range nodes {
		part, err := node.Node().History(ctx, rangeName, key)
		if err != nil {
			return h, "", err
		}
		parts = append(parts, part)
	}
	h, sum := addUp(parts, key)
	h.VMs = map[string]v1.Series{v.Name: sum}
	return h, v.Name, nil
}

// nodesOf returns clients of the nodes on which a VM may have run.
func nodesOf(cmd *cobra.Command, c *client.Client, v *v1.VM) (nodes []*client.Client, err error) {
	if v.ID == "" { // a VM of its name on another node may be another VM
		if v.Node != "" {
			c = c.On(v.Node)
		}
		return []*client.Client{c}, nil
	}
	cluster, err := c.Cluster().Get(cmd.Context())
	if code := v1.CodeOf(err); code == errcode.NoCluster || code == errcode.NotImplemented {
		return []*client.Client{c}, nil
	}
	for _, m := range cluster.Members {
		switch {
		case m.Witness:
		case m.Problem != "":
			cli.Warn(cmd, []string{fmt.Sprintf("the time on %s is missing, since that node does not answer", m.Name)})
		default:
			nodes = append(nodes, c.On(m.Name))
		}
	}
	return nodes, err
}

// mostSamples bounds the sum if the clock of a node is wrong.
const mostSamples = 720

// addUp returns the step and the end of several histories, and the sum of their series of one key. Dynamic memory is
// left out.
func addUp(parts []v1.History, key string) (h v1.History, sum v1.Series) {
	for _, p := range parts {
		h.Step = p.Step
		if _, has := p.VMs[key]; has && p.Until.After(h.Until) {
			h.Until = p.Until
		}
	}
	step, length := stepOf(&h), 0
	lag := func(until time.Time) int { return int(h.Until.Truncate(step).Sub(until.Truncate(step)) / step) }
	for _, p := range parts {
		if s, has := p.VMs[key]; has {
			length = min(max(length, lag(p.Until)+len(s.CPU)), mostSamples)
		}
	}
	for _, list := range lists(&sum) {
		*list = make([]float32, length)
	}
	for _, p := range parts {
		s := p.VMs[key]
		for i := range length {
			from := i - length + lag(p.Until) + len(s.CPU)
			waited := sum.Latency[i]*sum.IOPS[i] + float32(at(s.Latency, from)*at(s.IOPS, from))
			for figure, list := range lists(&s) {
				(*lists(&sum)[figure])[i] += float32(at(*list, from))
			}
			if sum.IOPS[i] > 0 {
				sum.Latency[i] = waited / sum.IOPS[i]
			}
		}
	}
	return h, sum
}

func lists(s *v1.Series) [8]*[]float32 {
	return [...]*[]float32{&s.CPU, &s.Memory, &s.Read, &s.Written, &s.Received, &s.Sent, &s.IOPS, &s.Latency}
}
