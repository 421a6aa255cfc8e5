// The page's wording of the remedies that a node's errors name. The Go package
// remedy defines the names.
import type {components} from "./openapi"

type Answer = Partial<components["schemas"]["Error"]>

// {subject} and {item} stand for the remedy's fields. null means that only
// ringoctl can apply the remedy.
const words: Record<string, string | null> = {
	"add-lun": "choose Add a LUN to give it more",
	"allow-decryption": "choose an encrypted pool, or confirm that the data is decrypted",
	"apply-cluster-settings": "change it with Edit the shared settings, in the menu More under Cluster",
	"await-second-copy": "wait for the resync, add a copy in the column Copies under Storage, or force it",
	"change-allowed-nodes": "choose one of its nodes, or change them under High availability in the VM's tab Options",
	"check-cluster": "the check under Cluster tests such networks between nodes",
	"choose-earlier-point": "choose an earlier recovery point, such as {subject}",
	"clone-then-move": "clone it without a pool, and then choose Move storage",
	"convert-disk": "choose Move at that disk in the VM's tab Hardware, and give it a new volume",
	"convert-or-upload-raw": null,
	"copy-again-or-upload-raw": "download or copy the image again",
	"create-cluster-pool": "choose New cluster pool under Storage",
	"create-from-template": "clone it on this node, and then change its NICs",
	"create-local-pool": "choose New local pool under Storage, and then Move storage on each VM",
	"create-log-pool": "create a pool under Storage",
	"create-or-adopt-pool": "create it under Storage, or choose Adopt a pool there",
	"create-or-join-cluster": "create or join a cluster under Cluster",
	"create-token": "New token under Users makes one for a local user",
	"define-for-cluster": null,
	"delete-discarding-tpm": "back the VM up, or have its recovery keys; then confirm that its TPM is discarded",
	"delete-replica": "deleting the replica under Replicas deletes all of that",
	"delete-replica-snapshots": "delete the snapshots of replicas that are gone, in the VM's tab Snapshots",
	"delete-snapshots-first": "delete its snapshots first",
	"discard-saved-state": "choose Discard saved state, and boot it anew",
	"enable-agent": "turn Guest agent on in the VM's tab Options, and restart it",
	"end-delete-protection": "turn that off first, in the VM's tab Options",
	"end-failover-test": "end the test under Replicas",
	"end-fault-tolerance": "turn that off first, under Fault tolerance in the VM's tab Overview",
	finalize: 'once the new version has proven itself, choose Finalize under "The upgrade is not final"',
	"finalize-before-join": "remove that, or first finalize the cluster's upgrade",
	"fix-sectors-or-upload-raw": null,
	"force-promotion": "repeat it when that node is back; or declare the source lost here, and force the promotion",
	"force-reversal":
		"if it is the right VM, force the reversal: this one is deleted with its TPM, its volumes stay, and all is copied",
	"free-host-memory": "stop a VM or migrate one away, and look at the memory under Node",
	"give-discovery-chap": "enter Discovery user and Discovery secret, or allow that initiator on the array",
	"give-host-key": "compare it with ssh-keygen -l on the server, and enter it as Host key",
	"give-member-address":
		"give an address at which the joining node reaches a member; Create a cluster makes the first member",
	"give-recovery-key": "enter it as Recovery key",
	"give-root-certificate": "for a private CA, register the account with its root certificate",
	"give-thumbprint": "if tang-show-keys prints the same on that server, enter it as Thumbprint",
	"give-vlan": "enter it as VLAN, where 0 is none",
	"install-agent-or-keep-test-copy":
		"install qemu-guest-agent in the guest, or turn Guest agent off for the VM, and back it up again",
	"keep-fewer-points": "free space in the pool, or edit the replica {subject} to keep fewer recovery points",
	"keep-test-copy": null,
	"leave-cluster": "first choose Leave the cluster, in the menu More under Cluster",
	"list-address-sets": "see Address sets under Firewall",
	"list-alert-rules": "see Rules under Alerts",
	"list-backup-jobs": "see Jobs under Backups",
	"list-backup-targets": "see Targets under Backups",
	"list-backups-of-target": "see the backups of the target {subject} under Backups",
	"list-backups-of-vm": "see the tab Backups of {subject}",
	"list-boots": "choose another boot under Log",
	"list-certificates": "see TLS certificates under Node",
	"list-damaged-backups": "the VM's next backup stores the affected data again; Backups marks the damaged ones",
	"list-directories": "see Directories under Users",
	"list-firewall-groups": "see Groups under Firewall",
	"list-held-points": "the recovery points of {subject} under Replicas show which are",
	"list-nodes": "see Nodes under Cluster",
	"list-nodes-to-power-on": "see Nodes under Cluster; a witness cannot be powered on",
	"list-receivers": "see Receivers under Alerts",
	"list-recovery-points": "see the recovery points of {subject} under Replicas",
	"list-replicas": "see Replicas",
	"list-secrets": "see Secrets under Users",
	"list-shares": "see Shares under Storage",
	"list-silences": "see Silences under Alerts",
	"list-tokens": "see API tokens under Users or My account",
	"list-users": "see Users",
	"list-vms-of-job": "Last backups under Backups shows its VMs",
	"list-volumes": "see Storage",
	"log-in-by-directory": "programs need a local user",
	"make-backup-key": "enter the target's Recovery key under Backups; for a new target, choose Make a new key",
	"name-node": "open one of these nodes first, such as {subject}",
	"name-successor-or-remove-lun": "name the successor, or first remove {item} from the pool {subject}",
	"power-off-each-node": "open each node, and choose Power off under Node",
	"promote-or-delete-points": "repeat the promotion; or delete them with the replica {subject}",
	"promote-or-delete-replica":
		"repeat the promotion before you start it; or do without, and delete the replica {subject}",
	"promote-unplanned": "if the source is lost, say so in the dialog Promote",
	"reduce-failover-capacity": "make room, or turn Admission control off under Cluster",
	"register-acme": "register an account in the section ACME under Node",
	"remove-unknown-key":
		"the destination runs an earlier version, which lacks a key of the definition, such as tags or notes; update it, or remove the key in the VM's tab YAML",
	"rename-on-other-node": "open the node of that VM, and rename the volume there",
	"rename-or-reverse-replica": "give the replica another name; for the way back from a promotion, choose Reverse",
	"restore-discarding-tpm": "restore under another name, or back the VM up and then choose to discard its TPM",
	"restore-settings": null,
	"resync-or-promote":
		"if the source's disks are right, choose Resync; if they are lost, choose Promote and say so there",
	"reverse-or-delete-replica": "repeat it, or keep the VM by deleting the replica {subject}",
	"revert-or-discard-saved-state":
		"revert {subject} to its snapshot {item}; or choose Discard saved state, and boot it anew",
	"rotate-keys": null,
	"send-to-syslog": "a syslog server keeps it elsewhere; set one in Time, syslog and UPS under Node",
	"set-cluster-services": "change or remove that with Time, syslog and UPS, in the menu More under Cluster",
	"set-secret": "choose New secret under Users",
	"show-failed-backups": "they are repeated; see Last backups under Backups",
	"show-pool": "look at the pool under Storage, and at the cluster's quorum",
	"show-routes": "the pool {subject} under Storage shows its routes",
	"shut-down-to-rename": "shut it down first",
	"skip-disk": "a backup job leaves out what is listed under Excluded disks, here {subject}:{item}",
	"start-or-discard-saved-state": "start it first, or give up its memory with Discard saved state",
	"stop-source-or-force":
		"shut it down, and promote without declaring the source lost; or force the promotion, and have two of it",
	unlock: "the pool under Storage says why; choose Unlock there",
	unprotect: "stop it, and choose Unprotect (HA) in its menu More",
}

// adviceOf returns the advice for an error. If the page has no wording for the
// remedy, it returns the node's text, which is written for ringoctl.
export function adviceOf({remedy, do: forCommandLine}: Answer): string | undefined {
	const known = remedy && Object.hasOwn(words, remedy.name) && words[remedy.name]
	if (!known) return forCommandLine
	return known.replace(/\{(subject|item)\}/g, (_, field: "subject" | "item") => remedy[field] ?? "")
}
