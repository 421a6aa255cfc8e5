package rotation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/internal/wait"
)

// reconnectPause lets the members of a cluster open their connections again, before the next one closes
// some.
const reconnectPause = time.Second

// Rotator carries out rotations.
type Rotator struct {
	Folder    *keys.Folder
	Addresses map[string]string // of nodes, by name
	Dial      client.Dialer     // nil: this PC's network

	// Force leaves the nodes behind that cannot take a step.
	Force bool
	// AllowStateless admits nodes without node.state.
	AllowStateless bool
	// KeepOld stops a CA rotation before keys.StepDrop.
	KeepOld bool

	// Confirm is asked before a rotation begins; its error ends the command. It may be nil.
	Confirm func() error
	// Report is told of each step that a node has taken, and Warn of what is left to do.
	Report, Warn func(line string)
}

// RotateAuthority replaces the CA, the secret and all node certificates, or goes on with that.
func (r *Rotator) RotateAuthority(ctx context.Context) error {
	if !r.Folder.Progress().Step.OfAuthority() {
		if _, err := r.prepare(ctx, nil); err != nil {
			return err
		}
		if err := r.Folder.BeginAuthority(); err != nil {
			return err
		}
	}
	return r.Resume(ctx)
}

// RotateNodes gives some nodes new keys, or all without names, and revokes their old certificates; or goes
// on with that.
func (r *Rotator) RotateNodes(ctx context.Context, names []string) error {
	p := r.Folder.Progress()
	if len(p.Renewing) > 0 && !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(p.Renewing, name) }) {
		if len(names) > 0 {
			return r.Resume(ctx)
		}
		all, err := r.Nodes(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(all, func(n Node) bool { return !slices.Contains(p.Renewing, n.Node) }) {
			return r.Resume(ctx)
		}
	}
	known, err := r.prepare(ctx, names)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		names = known
	}
	if err := r.Folder.BeginNodes(slices.Compact(slices.Sorted(slices.Values(names)))); err != nil {
		return err
	}
	return r.Resume(ctx)
}

// DemandSignedImages sets whether all nodes refuse images that the CA has not signed.
func (r *Rotator) DemandSignedImages(ctx context.Context, demand bool) error {
	if r.Folder.Progress().Step != "" {
		return keys.ErrUnfinished
	}
	all, err := r.survey(ctx)
	if err != nil {
		return err
	}
	for i := range all {
		if n := &all[i]; demand && n.Problem == "" && !n.Witness && n.Signatures == "" {
			n.Problem = "its version cannot check the signatures of images"
		}
	}
	if err := r.check(all, "nothing was changed"); err != nil {
		return err
	}
	if err := r.Folder.DemandSignedImages(demand); err != nil {
		return err
	}
	all, err = r.spread(ctx, func(string) string {
		if demand {
			return "takes only signed images"
		}
		return "takes unsigned images too"
	})
	if err != nil {
		return err
	}
	var lacking []string
	for _, n := range all {
		switch {
		case n.Problem != "":
			lacking = append(lacking, fmt.Sprintf("%s (%s)", n.Node, oneLine(n.Problem)))
		case demand && !n.Witness && n.Signatures != v1.SignaturesRequired:
			lacking = append(lacking, n.Node+" (its version cannot check the signatures of images)")
		case n.Stateless:
			r.Warn(n.Node + " has no node.state: make its bundle anew before it restarts")
		}
	}
	if len(lacking) > 0 {
		return fmt.Errorf("these nodes lack the change; repeat the command when they answer with this version: %s", strings.Join(lacking, ", "))
	}
	return nil
}

// hasStep reports whether a node has the folder's last step. A node that took it with release 0.4 has dropped the demand
// for signed images, and needs the step again after its update.
func (r *Rotator) hasStep(n *Node) bool {
	if n.Generation != r.Folder.Progress().Generation {
		return false
	}
	return n.Signatures != v1.SignaturesOptional || !r.Folder.DemandsSignedImages()
}

// prepare checks that a rotation can be finished, before anything changes. It gives the names of all nodes,
// among which the named ones must be.
func (r *Rotator) prepare(ctx context.Context, named []string) (names []string, err error) {
	if r.Folder.Progress().Step != "" {
		return nil, keys.ErrUnfinished
	}
	all, err := r.survey(ctx)
	if err != nil {
		return nil, err
	}
	var stateless []string
	for _, n := range all {
		names = append(names, n.Node)
		if n.Stateless {
			stateless = append(stateless, n.Node)
		}
	}
	for _, name := range named {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("found the node %q, there are %q", name, names)
		}
	}
	if err := r.check(all, "nothing was changed"); err != nil {
		return nil, err
	}
	if len(stateless) > 0 && !r.AllowStateless {
		return nil, fmt.Errorf("nothing was changed, since these nodes have no node.state, and would restart with the old keys of their bundles: %s\n"+
			"Give them a node.state. Or add --allow-stateless, and make their bundles anew afterwards", strings.Join(stateless, ", "))
	}
	if r.Confirm != nil {
		err = r.Confirm()
	}
	return names, err
}

// survey returns the nodes before a change of their keys. It fails if a node
// has newer keys than the folder.
func (r *Rotator) survey(ctx context.Context) ([]Node, error) {
	if err := r.Folder.Publish(); err != nil {
		return nil, err
	}
	all, err := r.Nodes(ctx)
	own := r.Folder.Progress().Generation
	if i := slices.IndexFunc(all, func(n Node) bool { return n.Generation > own }); i >= 0 {
		return nil, fmt.Errorf("node %s has keys of generation %d, and %s has %d; use the copy of the key folder that has rotated them",
			all[i].Node, all[i].Generation, r.Folder.Path, own)
	}
	return all, err
}

// check fails if a node has a problem, unless it may be left behind.
func (r *Rotator) check(all []Node, outcome string) error {
	var lines strings.Builder
	failed := 0
	for _, n := range all {
		if n.Problem != "" {
			failed++
			fmt.Fprintf(&lines, "\n  %s: %s", n.Node, oneLine(n.Problem))
		}
	}
	switch {
	case failed == 0 || r.Force && failed < len(all):
		return nil
	case failed == len(all):
		return fmt.Errorf("%s, since no node takes part:%s", outcome, &lines)
	}
	return fmt.Errorf("%s, since these nodes do not take part:%s\n"+
		"Start or update each one, or give its address with ringoctl context set. For one that is gone: ringoctl key revoke NODE,\n"+
		"and remove it from its cluster and the contexts. --force leaves them behind: a node whose certificate or CA is replaced\n"+
		"is then cut off from its cluster, and its HA VMs fail over", outcome, &lines)
}

// oneLine keeps what a node has said from controlling the terminal.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || 0x7f <= r && r < 0xa0 {
			return ' '
		}
		return r
	}, text)
}

// Resume finishes a rotation. Without one it updates the nodes that have missed a step and are still
// trusted.
func (r *Rotator) Resume(ctx context.Context) error {
	for {
		p := r.Folder.Progress()
		all, err := r.spread(ctx, func(node string) string { return outcomeOf(p, node) })
		if err == nil && p.Step != "" {
			err = r.check(all, fmt.Sprintf("the rotation waits in the step %q for ringoctl key resume", p.Step))
		}
		if err != nil {
			return err
		}
		if p.Step == keys.StepSwitch && r.KeepOld {
			r.advise(all, p)
			return nil
		}
		if err := r.Folder.Advance(); err != nil {
			return err
		}
		if r.Folder.Progress().Step == "" {
			r.advise(all, p)
			return nil
		}
	}
}

// spread sends the folder's last step to each node that lacks it. Afterwards each has it, or a Problem.
// outcome says what the step means for a node.
func (r *Rotator) spread(ctx context.Context, outcome func(node string) string) ([]Node, error) {
	all, err := r.survey(ctx)
	if err != nil {
		return nil, err
	}
	credentials, err := keys.ReadCredentials(r.Folder.Path)
	if err != nil {
		return nil, err
	}
	p, pause := r.Folder.Progress(), time.Duration(0)
	current := func(name string) bool {
		return slices.ContainsFunc(all, func(n Node) bool { return n.Node == name && n.Problem == "" && r.hasStep(&n) })
	}
	for _, direct := range []bool{true, false} {
		for i := range all {
			n := &all[i]
			if n.direct() != direct || n.Problem != "" || current(n.Node) {
				continue
			}
			if slices.Contains(credentials.Revoked, n.Certificate) { // another node has answered for it
				n.Problem = keys.ErrCertificateRevoked.Error()
				continue
			}
			if !direct && !current(n.entry) { // it might pass the keys to a certificate that this step refuses
				n.Problem = "it is reached through " + n.entry
				continue
			}
			wait.Sleep(ctx, pause)
			if err := r.update(ctx, credentials, n); err != nil {
				n.Problem = err.Error()
				continue
			}
			r.Report(n.Node + ": " + outcome(n.Node))
			if n.Withdrawn != "" {
				r.Warn(fmt.Sprintf("%s no longer tries the image %s, which waited for its restart; repeat that update if it was yours", n.Node, oneLine(n.Withdrawn)))
			}
			pause = 0
			if n.clustered && (p.Step == "" || p.Step == keys.StepRevoke || p.Step == keys.StepDrop) {
				pause = reconnectPause
			}
		}
	}
	return all, ctx.Err() // or Force would take an interrupt for a failure of the nodes
}

func outcomeOf(p keys.Progress, node string) string {
	switch p.Step {
	case keys.StepRenew:
		if slices.Contains(p.Renewing, node) {
			return "uses its new certificate"
		}
	case keys.StepRevoke:
		return "refuses the old certificate of " + strings.Join(p.Renewing, ", ")
	case keys.StepTrust:
		return "trusts the new CA"
	case keys.StepSwitch:
		return "uses the new CA"
	case keys.StepDrop:
		return "refuses the old CA"
	}
	return fmt.Sprintf("has the keys of generation %d", p.Generation)
}

// advise says what is left to do for each node.
func (r *Rotator) advise(all []Node, p keys.Progress) {
	for _, n := range all {
		cutOff := p.Step.OfAuthority() || slices.Contains(p.Renewing, n.Node)
		var do string
		switch {
		case n.Problem == "":
			if n.Stateless && p.Generation > 0 {
				r.Warn(n.Node + " has no node.state: make its bundle anew before it restarts")
			}
			continue
		case !cutOff || p.Step == keys.StepSwitch && !n.Outdated && !n.Witness:
			do = "when it answers with this version, run ringoctl key resume"
		case n.Witness:
			do = "delete its folder, and run ringoctl witness --address again"
		case n.Outdated:
			do = "make its bundle anew, and boot it with that"
		default:
			do = "when it answers, run ringoctl key readmit " + n.Node + "; or boot it with a new bundle"
		}
		r.Warn(fmt.Sprintf("%s may still accept the old keys: %s (%s)", n.Node, do, oneLine(n.Problem)))
	}
}

// Revoke has all nodes that answer refuse the certificate of one that is gone.
func (r *Rotator) Revoke(ctx context.Context, name string) error {
	all, err := r.survey(ctx)
	if err != nil {
		return err
	}
	if !r.Force && slices.ContainsFunc(all, func(n Node) bool { return n.Node == name && (n.Problem == "" || n.Outdated) }) {
		return fmt.Errorf("node %s answers; ringoctl key rotate %[1]s gives it new keys, and --force cuts it off", name)
	}
	if err := r.Folder.Revoke(name); errors.Is(err, keys.ErrRevokedBefore) { // some nodes may not know yet
		r.Warn(fmt.Sprintf("node %s: %v; that of a node which was adopted on the page under this name since ends with ringoctl key rotate-ca", name, err))
	} else if err != nil {
		return err
	}
	if all, err = r.spread(ctx, func(string) string { return "refuses the certificate of " + name }); err != nil {
		return err
	}
	r.advise(slices.DeleteFunc(all, func(n Node) bool { return n.Node == name }), keys.Progress{Generation: r.Folder.Progress().Generation})
	return nil
}

// Readmit gives the present keys to a node that was left behind. It trusts the certificate that this
// node still has, although that was revoked or its CA dropped.
func (r *Rotator) Readmit(ctx context.Context, name string) error {
	if r.Addresses[name] == "" {
		return fmt.Errorf("node %s has no address; name it with: ringoctl context set %[1]s ADDRESS", name)
	}
	if err := r.Folder.Publish(); err != nil {
		return err
	}
	credentials, err := r.Folder.RetiredCredentials()
	if err != nil {
		return err
	}
	n := r.ask(ctx, credentials, name)[0]
	if n.Problem != "" {
		return errors.New("node " + name + ": " + oneLine(n.Problem))
	}
	if r.Confirm != nil {
		if err := r.Confirm(); err != nil {
			return err
		}
	}
	if err := r.update(ctx, credentials, &n); err != nil {
		return err
	}
	p := keys.Progress{Generation: n.Generation}
	r.Report(name + ": " + outcomeOf(p, name))
	r.advise([]Node{n}, p)
	return nil
}
