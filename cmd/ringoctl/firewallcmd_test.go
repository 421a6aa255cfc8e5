package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestFirewallCommands(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "firewall", "create", "web")
	refusedWith(t, exitConflict, "already", "firewall", "create", "web")
	refusedWith(t, exitAbsent, `no firewall group "www"`, "firewall", "allow", "www", "--in", "ping")
	refused(t, `--in: bad value: found "tpc/22"`, "firewall", "allow", "web", "--in", "tpc/22")
	refused(t, "--to: ", "firewall", "allow", "web", "--out", "ping", "--to", "10.0.0.300")
	refused(t, "names admins, which address-sets does not define", "firewall", "allow", "web", "--in", "ping", "--from", "admins")
	refusedWith(t, exitUsage, "--from is empty", "firewall", "allow", "web", "--in", "ping", "--from", "")
	refusedWith(t, exitUsage, "the other end is --from", "firewall", "allow", "web", "--in", "ping", "--to", "10.0.0.1")
	refusedWith(t, exitUsage, "expected 1 to 1", "firewall", "allow", "web", "--in", "ping", "--position", "2")

	ok(t, "firewall", "address-set", "create", "admins", "10.0.0.0/28,2001:db8::/64")
	require.Contains(t, ok(t, "firewall", "allow", "web", "--in", "tcp/22,ping", "--from", "admins", "--comment", "ssh: {yes}"), "dropped from now on")
	ok(t, "firewall", "deny", "web", "--in", "any", "--from", "10.0.0.9", "--position", "1")
	require.Contains(t, succeeds(t, "firewall", "allow", "web", "--out", "tcp/5432", "--to", "tag:db"), "tag:db matches nothing")
	ok(t, "volume", "create", "main/data", "1M")
	ok(t, "vm", "start", "demo")
	ok(t, "vm", "set", "demo", "nics[0].firewall=web")
	require.Regexp(t, `firewall +web; 0 of 16384 connections`, ok(t, "vm", "show", "demo"))
	require.Regexp(t, `(?s)vms +demo\n.*in +1 +deny +any +10.0.0.9 +0.*in +2 +allow +tcp/22,ping +admins +0 +ssh: \{yes\}\n`, ok(t, "firewall", "show", "web"))
	for probe, want := range map[string]string{
		"--in tcp/22 --from 10.0.0.1":  "allowed: it meets inbound rule 2 of the group web",
		"--in ping --from 2001:db8::1": "allowed: it meets inbound rule 2",
		"--in tcp/22 --from 10.0.0.9":  "dropped: it meets inbound rule 1",
		"--in udp/22 --from 10.0.0.1":  "dropped: no inbound rule of web matches",
		"--out tcp/22 --to 10.0.0.1":   "dropped: no outbound rule of web matches",
	} {
		require.Contains(t, ok(t, strings.Fields("firewall test demo "+probe)...), want, probe)
	}
	refused(t, "--in: found tcp, expected that of one packet", "firewall", "test", "demo", "--in", "tcp", "--from", "10.0.0.1")
	refused(t, "--from: ", "firewall", "test", "demo", "--in", "ping", "--from", "admins")
	ok(t, "firewall", "address-set", "set", "admins", "10.0.1.1")
	require.Contains(t, ok(t, "firewall", "test", "demo", "--in", "ping", "--from", "10.0.1.1"), "allowed")

	ok(t, "firewall", "set", "web", "--tag", "web", "--log")
	require.Contains(t, succeeds(t, "firewall", "remove-rule", "web", "--out", "1"), "drops nothing in that direction")
	refusedWith(t, exitAbsent, "no rule 3", "firewall", "remove-rule", "web", "--in", "3")
	require.Regexp(t, `web +web +2 rules +no rules +yes +1`, ok(t, "firewall", "list"))
	refusedWith(t, exitConflict, "named by a rule of web", "firewall", "address-set", "delete", "admins")
	refusedWith(t, exitConflict, "named by a NIC of demo", "firewall", "delete", "web")
	ok(t, "vm", "set", "demo", "nics[0].firewall=[]")
	ok(t, "firewall", "delete", "web")
	ok(t, "firewall", "address-set", "delete", "admins")
}

func TestFirewallWithAThousandRules(t *testing.T) {
	at(t, servertest.New(t), "ann")
	text := ok(t, "export") + "firewall-groups:\n- name: large\n  in:\n"
	for i := range 1000 {
		text += fmt.Sprintf("  - {allow: tcp/%d, from: [10.0.0.1, 10.0.0.2], comment: ticket %[1]d}\n", i+1)
	}
	ok(t, "apply", "-f", write(t, text))
	ok(t, "firewall", "deny", "large", "--in", "tcp/900", "--position", "500")
	ok(t, "vm", "set", "demo", "nics[0].firewall=large")
	require.Contains(t, ok(t, "firewall", "test", "demo", "--in", "tcp/900", "--from", "10.0.0.1"), "dropped: it meets inbound rule 500")
	require.Regexp(t, `in +1001 +allow +tcp/1000 `, ok(t, "firewall", "show", "large"))
}
