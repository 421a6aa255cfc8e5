package main

import (
	"context"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/adopt"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/install"
)

// loadPlaceholder has a machine without a bundle ask for an address on each NIC. It reports whether the
// machine can be adopted.
func loadPlaceholder(n *node.Node) bool {
	n.StartDriverVMs(nil)
	if len(n.Networks.NICs()) == 0 {
		return false
	}
	b, err := install.Placeholder(n.Networks.NICs())
	if err == nil {
		err = n.Load(b)
	}
	if err != nil {
		n.Log.Errorf("%v", err)
	}
	return b != nil
}

// awaitAdoption returns the keys that an administrator gives such a machine.
func awaitAdoption(n *node.Node) (*keys.Node, error) {
	s, err := adopt.NewServer(func(k *keys.Node, from string) error {
		if err := install.Rename(n, k.Name); err != nil {
			return err
		}
		n.Audit.Record(v1.AuditEntry{By: "key-folder", From: from, Action: "adopt-node", Object: k.Name, Result: v1.AuditDone})
		n.Log.Warnf("adopted from %s as %s. That lasts until the next boot, unless Ringo is put on a disk: ringoctl node install DISK", from, k.Name)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return serveCode(n, s, "adopt")
}

// awaitUnlock waits until an administrator has given a locked node the key of its boot disk, and restarts the machine.
func awaitUnlock(n *node.Node) (*keys.Node, error) {
	boot := openedBoot()
	locked := adopt.Locked{Node: boot.Sealed.Node, Why: boot.Locked.Error(), Recovery: boot.Sealed.Recovery}
	s, err := adopt.NewLockedServer(locked, func(u adopt.Unlock, from string) error {
		if err := n.Reseal(u.Key, u.WithoutTPM); err != nil {
			return err
		}
		n.Log.Warnf("unlocked from %s; the node restarts", from)
		return nil
	})
	if err == nil {
		_, err = serveCode(n, s, "unlock")
	}
	if err != nil {
		return nil, err
	}
	return nil, n.Restart(context.Background())
}

// serveCode shows a server's code, and serves until that has been used. verb says what the code is for.
func serveCode(n *node.Node, s *adopt.Server, verb string) (*keys.Node, error) {
	l, err := n.Networks.Listen(bundle.RoleManagement, managementPort)
	if err != nil {
		return nil, err
	}
	ctx, used := context.WithCancel(context.Background())
	defer used()
	go showCode(ctx, n, s.Code, verb)
	return s.Serve(l)
}

// showCode logs the command that uses a code, whenever the node has got another address.
func showCode(ctx context.Context, n *node.Node, code adopt.Code, verb string) {
	var shown []string
	for wait.Sleep(ctx, 200*time.Millisecond) {
		for _, a := range n.Networks.Addresses(bundle.RoleManagement) {
			if !a.IsLinkLocalUnicast() && !slices.Contains(shown, a.String()) {
				shown = append(shown, a.String())
				n.Log.Warnf("to %s this node, run on your PC: ringoctl node adopt %s --code %s", verb, a, code)
			}
		}
	}
}
