package configuration

import (
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node"
	"ringo/node/errdefs"
)

// checkUplinks refuses a user's ringo.yaml that adds an uplink which the node cannot use. It ignores other
// problems, which the editor reports.
func checkUplinks(n *node.Node, text []byte) error {
	next, err := n.Config.Parse(text)
	if err != nil || n.Networks.Check(next.Networks) != nil {
		return nil
	}
	// The NICs of driver VMs and virtual functions may appear only after a restart.
	mayAppear := slices.ContainsFunc(next.Node.PCI, func(d bundle.PCIDevice) bool { return d.Use == bundle.UseDriverVM || d.VFs > 0 })
	var wrong bundle.Problems
	for _, u := range n.Networks.NewUnusable(next.Networks) {
		if mayAppear && errors.Is(u.Err, errdefs.ErrNoDevice) {
			continue
		}
		key := fmt.Sprintf("networks[%d].uplinks", u.Network)
		wrong = append(wrong, &bundle.Problem{Key: key, Line: settings.LineOf(next.Config(), key), Err: bundle.ErrValue, Msg: fmt.Sprintf("%s: %v", u.Name, u.Err)})
	}
	if wrong == nil {
		return nil
	}
	return wrong
}

// interruptions warns of the links that a ringo.yaml would take down.
func interruptions(n *node.Node, text []byte) []string {
	if !n.Networks.HasAdjustableCards() { // saves parsing all VMs
		return nil
	}
	next, err := n.Config.Parse(text)
	if err != nil {
		return nil
	}
	return n.Networks.Interruptions(next.Networks)
}
