package rolling

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/internal/wait"
)

const (
	// RestartTimeout is how long a node may take to answer again after its VMs have migrated or shut down.
	RestartTimeout = 20 * time.Minute
	// rejoinTimeout is how long the cluster may take to be healthy again after that, and how long a
	// resync may make no progress.
	rejoinTimeout = 2 * time.Minute
	// trialTime is a little longer than a node takes to keep a new image.
	trialTime = 70 * time.Second

	// CallTimeout limits an ordinary request, and InstallTimeout a request that
	// carries the image.
	CallTimeout    = time.Minute
	InstallTimeout = 15 * time.Minute
	pollTimeout    = 5 * time.Second
)

// Node is the API of a node that is updated.
type Node interface {
	Status(ctx context.Context) (v1.Node, error)
	Cluster(ctx context.Context) (v1.Cluster, error)
	Install(ctx context.Context, image []byte) error
	Restart(ctx context.Context, version string) error
}

// Plan is a rolling update of one cluster.
type Plan struct {
	// Others are updated first, in this order. The node that gave the overview is the last.
	Others []string
	// Live has each node restart under its VMs, and drains only one that cannot.
	Live bool

	voters int
	report func(step string)
}

// Busy refuses a rolling update because of another one.
func Busy(other *v1.RollingUpdate) *v1.Error {
	return &v1.Error{
		Status: http.StatusConflict, Code: errcode.Conflict, Asked: "rolling update", Found: "node " + other.Node + " runs a rolling update already",
		Do: "wait for its end, or cancel the task " + other.Task + " on that node",
	}
}

// NewPlan plans a rolling update. It fails unless the cluster can tolerate the
// restart of a node. report is called for each step.
func NewPlan(c *v1.Cluster, report func(step string)) (*Plan, error) {
	if c.Update != nil {
		return nil, Busy(c.Update)
	}
	p := &Plan{voters: voters(c), report: report}
	for _, m := range c.Members {
		switch {
		case m.Witness:
		case m.Problem != "":
			return nil, fmt.Errorf("node %s: %s; all nodes must be there, so that VMs can migrate", m.Name, m.Problem)
		case m.Name != c.Self:
			p.Others = append(p.Others, m.Name)
		}
	}
	if why := unhealthy(c, 0); why != "" {
		return nil, fmt.Errorf("%s; a restart could take the cluster's quorum or a volume's last copy", why)
	}
	return p, nil
}

// RestartStep returns the text of the step in which a node, having received the
// image, is drained and restarts.
func RestartStep(name string) string { return name + ": is drained and restarts" }

// Update installs the image on a node, restarts it, and calls Verify.
func (p *Plan) Update(ctx context.Context, name string, n Node, image []byte) error {
	before, err := Within(ctx, CallTimeout, n.Status)
	if err == nil {
		_, err = Within(ctx, InstallTimeout, func(ctx context.Context) (any, error) { return nil, n.Install(ctx, image) })
	}
	if err == nil {
		err = p.restart(ctx, name, n, before.Version)
	}
	if err != nil {
		return errcode.About("node "+name, err)
	}
	return p.Verify(ctx, name, n, &before)
}

// Verify waits until a restarted node has kept the new image, and has its lease and its vote back.
// before is its status with the old image.
func (p *Plan) Verify(ctx context.Context, name string, n Node, before *v1.Node) error {
	if err := p.awaitTrial(ctx, name, n, before); err != nil {
		return err
	}
	// The updated node is asked, since an older one drops fields of the others' health.
	if err := p.awaitRejoin(ctx, n); err != nil {
		return errcode.About("node "+name+" runs the new image, and the cluster is not whole again", err)
	}
	return nil
}

// awaitTrial waits until a restarted node has kept the new image. What its errors add to their cause is all in their
// subject, because a node that passes on another node's refusal keeps only the subject.
func (p *Plan) awaitTrial(ctx context.Context, name string, n Node, before *v1.Node) error {
	node := "node " + name
	now, err := awaitBoot(ctx, n, before.Version)
	if err != nil {
		return errcode.About(node, err)
	}
	if now.Slot == before.Slot {
		return errcode.About(node, errors.New("it has started its old image again; its log says more"))
	}
	step := name + ": runs the new image"
	if s := now.LiveStart; s != nil && s.Waiting == 0 {
		step += "; " + DescribeKept(s)
	}
	p.report(step)
	if !wait.Sleep(ctx, trialTime) {
		return errcode.About(node, ctx.Err())
	}
	switch still, err := awaitAnswer(ctx, n); {
	case err != nil:
		return errcode.About(node+": it has started the new image, and no longer answers", err)
	case still.Version != now.Version:
		return errcode.About(node, errors.New("the new image did not run well for a minute; the node goes back to its old one"))
	case CheckKept(still.LiveStart) != nil:
		return errcode.About(node+" runs the new image", CheckKept(still.LiveStart))
	}
	return nil
}

// awaitAnswer polls a node until it answers, for at most rejoinTimeout.
func awaitAnswer(ctx context.Context, n Node) (v1.Node, error) {
	for end := time.Now().Add(rejoinTimeout); ; {
		now, err := Poll(ctx, n)
		if err == nil || time.Now().After(end) || !wait.Sleep(ctx, PollInterval) {
			return now, err
		}
	}
}

// GoingDown is the entry in v1.Health.Cluster of a node that is about to
// restart or power off.
const GoingDown = "it is about to restart or power off"

// awaitBoot waits until a node answers with a Version other than last. The
// deadline moves on while the node reports GoingDown: the shutdown of its
// guests may take hours, and the node limits that time itself.
func awaitBoot(ctx context.Context, n Node, last string) (v1.Node, error) {
	for end := time.Now().Add(RestartTimeout); ; {
		now, err := Poll(ctx, n)
		switch {
		case err == nil && now.Version != last:
			return now, nil
		case err == nil && slices.Contains(now.Health.Cluster, GoingDown):
			end = time.Now().Add(RestartTimeout)
		case time.Now().After(end):
			return now, fmt.Errorf("it has not come back within %v", RestartTimeout)
		}
		if !wait.Sleep(ctx, PollInterval) {
			return now, fmt.Errorf("it has not come back: %w", ctx.Err())
		}
	}
}

// PollInterval is the pause between calls of Poll.
const PollInterval = 300 * time.Millisecond

// Poll asks a node that may be down for its status.
func Poll(ctx context.Context, n Node) (v1.Node, error) { return Within(ctx, pollTimeout, n.Status) }

// Within makes a call with a time limit, so that a node that hangs cannot hold an update for ever.
func Within[T any](ctx context.Context, limit time.Duration, call func(context.Context) (T, error)) (T, error) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	result, err := call(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("it has not answered within %v", limit)
	}
	return result, err
}

// awaitRejoin waits until the cluster can stand the restart of another node.
func (p *Plan) awaitRejoin(ctx context.Context, n Node) error {
	var last v1.Resync
	awaited := map[string]bool{}
	for end := time.Now().Add(rejoinTimeout); ; {
		c, err := Within(ctx, CallTimeout, n.Cluster)
		if err == nil {
			if now := resyncs(&c); now != last {
				if last.Copies == 0 {
					p.report("waits for the resync of the volumes")
				}
				last, end = now, time.Now().Add(rejoinTimeout)
			}
			why := unhealthy(&c, p.voters)
			if vm := syncingVM(&c); why == "" && vm != "" {
				if !awaited[vm] {
					p.report("waits for the secondary of " + vm)
					awaited[vm], end = true, time.Now().Add(RestartTimeout)
				}
				why = "the fault-tolerant VM " + vm + " is not protected again"
			}
			if why == "" {
				return nil
			}
			err = errors.New(why)
		}
		if time.Now().After(end) {
			return err
		}
		if !wait.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
	}
}

// unhealthy returns what is wrong with a cluster that should have so many voters; empty if nothing is.
func unhealthy(c *v1.Cluster, votes int) string {
	for _, m := range c.Members {
		if problems := slices.DeleteFunc(append([]string{m.Problem}, m.Health.Cluster...), func(p string) bool { return p == "" }); len(problems) > 0 {
			return "node " + m.Name + ": " + problems[0]
		}
		if r := m.Health.Resync; r != nil {
			return fmt.Sprintf("node %s: %d copies of volumes on its disks are not current", m.Name, r.Copies)
		}
	}
	if n := voters(c); n < votes || len(c.Members) == 0 {
		return fmt.Sprintf("%d nodes vote, and %d did before", n, votes)
	}
	return ""
}

// syncingVM returns the name of a fault-tolerant VM whose only secondary is still
// receiving its memory, or "".
func syncingVM(c *v1.Cluster) string {
	for _, v := range c.VMs {
		if f := v.FaultTolerance; f != nil && f.State == v1.FTSyncing {
			return v.Name
		}
	}
	return ""
}

// resyncs returns the sum of all members' pending resyncs.
func resyncs(c *v1.Cluster) (sum v1.Resync) {
	for _, m := range c.Members {
		if r := m.Health.Resync; r != nil {
			sum.Copies, sum.Left = sum.Copies+r.Copies, sum.Left+r.Left
		}
	}
	return sum
}

func voters(c *v1.Cluster) (n int) {
	for _, m := range c.Members {
		if m.Votes {
			n++
		}
	}
	return n
}
