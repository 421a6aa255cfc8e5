package pools

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/advice"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/control/volume"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
)

const (
	// spreadTimeout is how long Unlock waits for the other nodes to get the key. spreadPoll is how often it asks
	// them.
	spreadTimeout = 8 * time.Second
	spreadPoll    = 250 * time.Millisecond
)

// NewRecoveryKey returns a random recovery key for a pool.
func (p *Manager) NewRecoveryKey() v1.PoolRecoveryKey {
	return v1.PoolRecoveryKey{RecoveryKey: poolkey.NewRecoveryKey()}
}

func methodOf(m v1.UnlockMethod) unlock.Method {
	return unlock.Method{Kind: catalog.UnlockKind(m.Kind), URL: m.URL, Thumbprint: strings.TrimSpace(m.Thumbprint), Passphrase: m.Passphrase}
}

// createPool adds a pool without LUNs to the catalog. The pool is encrypted unless e is nil.
func createPool(ctx context.Context, m *clusterpool.Manager, name string, copies int, e *v1.NewEncryption) error {
	if e == nil {
		return m.CreatePool(ctx, name, copies)
	}
	options := clusterpool.Encryption{RecoveryKey: e.RecoveryKey}
	for _, method := range e.Unlock {
		options.Methods = append(options.Methods, methodOf(method))
	}
	return m.CreateEncryptedPool(ctx, name, copies, options)
}

// Unlock unlocks a pool on this node. For a cluster pool, it then waits for the other nodes to get the key, and
// warns about the ones that do not.
func (p *Manager) Unlock(ctx context.Context, u users.User, name, secret string) (done v1.Applied, err error) {
	m, err := p.existing(name)
	if err == nil {
		err = p.Volumes.Unlock(name, secret)
	}
	if err != nil || m != p.Node.Pools.Cluster() {
		return done, err
	}
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	nodes := p.nodes()
	warnings := make([]string, len(nodes))
	var all panics.Group
	for i, n := range nodes {
		all.Go(func() {
			if !n.Self && (n.Silent || !p.awaitUnlocked(ctx, u, n.Name, name)) {
				warnings[i] = fmt.Sprintf("node %s does not have the key yet; it gets it from any node that has", n.Name)
			}
		})
	}
	all.Wait()
	return v1.Applied{Warnings: slices.DeleteFunc(warnings, func(text string) bool { return text == "" })}, nil
}

func (p *Manager) awaitUnlocked(ctx context.Context, u users.User, node, pool string) bool {
	for {
		pools, _ := p.Cluster.Peers.API(u, node).Volumes().Pools(ctx) // on an error, ask again
		if slices.ContainsFunc(pools, func(x v1.Pool) bool { return x.Name == pool && !x.Locked }) {
			return true
		}
		if !wait.Sleep(ctx, spreadPoll) {
			return false
		}
	}
}

// AddUnlock gives a pool an unlock method.
func (p *Manager) AddUnlock(ctx context.Context, name string, method v1.UnlockMethod) (done v1.Applied, err error) {
	m, err := p.existing(name)
	if err == nil {
		err = m.AddUnlockMethod(ctx, name, methodOf(method))
	}
	for _, x := range p.Volumes.UnlockMethods(name) {
		if err == nil && x.Kind == method.Kind && x.Warning != "" {
			done.Warnings = append(done.Warnings, x.Name()+": "+x.Warning)
		}
	}
	return done, err
}

// RemoveUnlock removes an unlock method by its name.
func (p *Manager) RemoveUnlock(ctx context.Context, name, method string) (done v1.Applied, err error) {
	m, err := p.existing(name)
	if err == nil {
		err = m.RemoveUnlockMethod(ctx, name, method)
	}
	if err != nil {
		return done, err
	}
	if len(p.Volumes.UnlockMethods(name)) == 0 {
		done.Warn(onlyRecoveryKey(name))
	}
	if m == p.Node.Pools.Cluster() && (method == v1.UnlockBootDisk || method == v1.UnlockPeers) {
		for _, n := range p.nodes() {
			if n.Silent {
				done.Warnings = append(done.Warnings, fmt.Sprintf("node %s does not answer, and keeps what it has stored until it is back", n.Name))
			}
		}
	}
	return done, nil
}

func onlyRecoveryKey(pool string) v1.AdvisedText {
	return advice.Compose("only its recovery key unlocks pool "+pool+" after a power failure", remedy.AddUnlockMethod)
}

// unlockAdopted unlocks a pool during or after its adoption. It does nothing without a recovery key.
func unlockAdopted(m *clusterpool.Manager, name, recoveryKey string) error {
	if recoveryKey == "" {
		return nil
	}
	return m.Unlock(name, recoveryKey)
}

// adoptionWarnings says what the user must do before an adopted pool's VMs can start unattended.
func (p *Manager) adoptionWarnings(name string) []string {
	switch {
	case p.Node.Pools.CheckUnlocked(name) != nil:
		return []string{"it is encrypted and locked; unlock it with ringoctl pool unlock " + name}
	case p.Node.Pools.Encrypted(name) && len(p.Volumes.UnlockMethods(name)) == 0:
		return []string{onlyRecoveryKey(name).Text}
	}
	return nil
}

// checkKeyUnused refuses to delete an empty pool whose key still encrypts a VM's UEFI variables and TPM.
func (p *Manager) checkKeyUnused(ctx context.Context, u users.User, m *clusterpool.Manager, name string) error {
	id := m.State().Pools[name].KeyID()
	if id == "" || len(m.Pool(name).Volumes()) > 0 {
		return nil
	}
	vms := p.Node.VMs.SealedWith(id)
	if member, err := p.Cluster.Membership(); err == nil && m == p.Node.Pools.Cluster() {
		others, err := p.sealedOnPeers(ctx, u, name)
		if err != nil {
			return err
		}
		vms = slices.Concat(vms, member.SealedWith(id), others)
	}
	if len(vms) == 0 {
		return nil
	}
	return errcode.Conflict.New(fmt.Sprintf("the UEFI variables and TPM of VM %s are still encrypted with the key of pool %s", vms[0], name),
		"start that VM once while the pool is unlocked, or delete the VM")
}

// sealedOnPeers names the other nodes' local VMs whose NVRAM is encrypted with the key of an empty cluster pool.
func (p *Manager) sealedOnPeers(ctx context.Context, u users.User, pool string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	nodes := slices.DeleteFunc(p.nodes(), func(n volume.Node) bool { return n.Self })
	vms, errs := make([][]string, len(nodes)), make([]error, len(nodes))
	var all panics.Group
	for i, n := range nodes {
		all.Go(func() { vms[i], errs[i] = p.sealedOn(ctx, u, n.Name, pool) })
	}
	all.Wait()
	return slices.Concat(vms...), cmp.Or(errs...)
}

// sealedOn asks one node for such VMs. It repeats the question until that node also sees the pool as empty.
func (p *Manager) sealedOn(ctx context.Context, u users.User, node, pool string) (vms []string, err error) {
	for {
		pools, err := p.Cluster.Peers.API(u, node).Volumes().Pools(ctx)
		if i := slices.IndexFunc(pools, func(x v1.Pool) bool { return x.Name == pool && x.Volumes == 0 }); i >= 0 {
			for _, vm := range pools[i].SealedVMs.List() {
				vms = append(vms, vm+" on node "+node)
			}
			return vms, nil
		}
		if err != nil || !wait.Sleep(ctx, spreadPoll) {
			return nil, errcode.Conflict.New(fmt.Sprintf("node %s does not tell whether the TPM of one of its VMs needs the key of pool %s", node, pool),
				"repeat this when the node is back, or remove it from the cluster")
		}
	}
}
