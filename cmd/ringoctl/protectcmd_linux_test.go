package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

// TestProtectChangesGivenFlags: on an HA VM the command keeps the rules that it does not name.
func TestProtectChangesGivenFlags(t *testing.T) {
	at(t, servertest.Install(t).AddMember(servertest.Name), "ann")
	ok(t, "cluster", "create", "office")
	ok(t, "vm", "protect", "other", "--priority", "3", "--nodes", servertest.Name, "--strict")
	require.Contains(t, ok(t, "vm", "protect", "other", "--together", "shop"), "--priority 3 --together shop --nodes web --strict;")
	ok(t, "vm", "protect", "other", "--nodes", "")
	ok(t, "cluster", "set", "--balance", "auto")
	require.Contains(t, ok(t, "cluster", "show"), "\nother: --priority 3 --together shop\nthe cluster balances its HA VMs automatically\n")
}
