// The page's wording of the remedies that a node names. The Go package remedy
// defines the names.
import type {components} from "./openapi"

type Answer = Partial<components["schemas"]["Error"]>
type Remedy = components["schemas"]["Remedy"]
type Advice = {fact?: string; remedy?: Remedy}

// A Wording is a text, which may come with the path of the view that it speaks of, and with one of that view's commands.
// In a path, {vm} is the VM that the page shows, and a node may follow after an @.
type Wording = string | [text: string, path: string, command?: string]

// {subject} and {item} stand for the remedy's fields. null means that only
// ringoctl can apply the remedy.
const words: Record<string, Wording | null> = {
	"activate-or-replace-disk": [
		"choose Replace or Activate at {item}, in the pool {subject} under Storage",
		"storage/pools/{subject}",
	],
	"add-boot-option": [
		"add {subject} with Boot options under Node, or in the boot loader if the node is not installed",
		"node",
	],
	"add-lun": "choose Add a LUN to give it more",
	"add-unlock-method": ["choose Add an unlock method in the menu More of the pool under Storage", "storage"],
	"adopt-older-disk": [
		"put them back; or, to give up what only they have, choose Adopt a pool under Storage, name {item}, and go on although a current copy is missing",
		"storage",
		"Adopt a pool",
	],
	"adopt-one-disk": [
		"to keep one of them, choose Adopt a pool under Storage, name only that disk, and go on although a current copy is missing",
		"storage",
		"Adopt a pool",
	],
	"adopt-pool": ["to keep its volumes, choose Adopt a pool under Storage", "storage", "Adopt a pool"],
	"adopt-pool-again": ["to find its volumes, choose Adopt a pool under Storage", "storage", "Adopt a pool"],
	"align-network": ["make them alike with Edit at the network {subject} under Network", "network/node"],
	"allow-decryption": "choose an encrypted pool, or confirm that the data is decrypted",
	"allow-unsigned-images": null,
	"apply-cluster-settings": [
		"change it with Edit the shared settings, in the menu More under Cluster",
		"cluster",
		"Edit the shared settings",
	],
	"await-lease": [
		"repair its heartbeat network, or wait if it has just started; its Health under Node has details",
		"node",
	],
	"await-second-copy": ["wait for the resync, add a copy in the column Copies under Storage, or force it", "storage"],
	"break-holds":
		"detach it from VMs, and wait for the tasks that read it; if the node will not return, delete it although it is held",
	"change-allowed-nodes": [
		"choose one of its nodes, or change them under High availability in the VM's tab Options",
		"vms/{vm}/options",
	],
	"change-volume-copies": ["change the copies of a single volume in the column Copies under Storage", "storage"],
	"check-cluster": ["the check under Cluster tests such networks between nodes", "cluster", "Check"],
	"check-or-replace-disk": [
		"check its load and its health, or choose Replace at {item}, in the pool {subject} under Storage",
		"storage/pools/{subject}",
	],
	"check-uplink-speeds": [
		"check the cable and the switch port of the slower one; NICs of the node under Network has the speeds",
		"network/node",
	],
	"check-witness": "check that the witness runs, and that firewalls pass TCP and UDP 7443 in both directions",
	"choose-earlier-point": "choose an earlier recovery point, such as {subject}",
	"clear-boot-options": ["remove them first with Boot options under Node", "node"],
	"clone-then-move": "clone it without a pool, and then choose Move storage",
	"close-files":
		"wait for the end of the downloads from the snapshot {item} of {subject}, or cancel them in the browser",
	"complete-update": ["complete the update with Update under Cluster", "cluster", "Update"],
	"convert-disk": ["choose Move at that disk in the VM's tab Hardware, and give it a new volume", "vms/{vm}/hardware"],
	"convert-or-upload-raw": null,
	"copy-again-or-upload-raw": "download or copy the image again",
	"correct-network": [
		"correct that with Edit under Network, and the node uses the cluster's definition again",
		"network/node",
	],
	"correct-node-setting": ["correct that setting; Health under Node lists the problem until then", "node"],
	"create-cluster-pool": [
		"choose New pool under Storage, and make it of LUNs, shares or disks of the cluster",
		"storage",
		"New pool",
	],
	"create-from-template": "clone it on this node, and then change its NICs",
	"create-local-pool": ["choose New pool under Storage, and then Move storage on each VM", "storage", "New pool"],
	"create-log-pool": ["choose New pool under Storage, and make it of disks of this node", "storage", "New pool"],
	"create-or-adopt-pool": ["create it under Storage, or choose Adopt a pool there", "storage"],
	"create-or-join-cluster": ["create or join a cluster under Cluster", "cluster"],
	"create-pool": ["create one under Storage", "storage", "New pool"],
	"create-token": ["New token under Users makes one for a local user", "users"],
	"define-for-cluster": null,
	"define-network-for-cluster": [
		"define it for all nodes with Edit the shared settings, in the menu More under Cluster",
		"cluster",
		"Edit the shared settings",
	],
	"delete-discarding-tpm": "back the VM up, or have its recovery keys; then confirm that its TPM is discarded",
	"delete-or-adopt-snapshot": [
		"in the tab Snapshots of {subject}, delete it, or choose Adopt to give this VM all such snapshots",
		"vms/{subject}/snapshots",
	],
	"delete-old-checkpoints": ["delete the abandoned ones in the tab Snapshots of {subject}", "vms/{subject}/snapshots"],
	"delete-partial-replica": ["delete it under Replicas", "replicas"],
	"delete-replica": ["deleting the replica under Replicas deletes all of that", "replicas"],
	"delete-replica-snapshots": [
		"delete the snapshots of replicas that are gone, in the VM's tab Snapshots",
		"vms/{vm}/snapshots",
	],
	"delete-snapshot": ["delete the snapshot {item} in the tab Snapshots of {subject}", "vms/{subject}/snapshots"],
	"delete-snapshots-first": "delete its snapshots first",
	"delete-source-snapshot": "delete it there, in the VM's tab Snapshots",
	"demand-console-login": ["turn on the console's login under Node, Security", "node"],
	"demand-signed-images": null,
	"discard-saved-state": "choose Discard saved state, and boot it anew",
	"download-smaller-folders": "download its folders one by one",
	"enable-agent": ["turn Guest agent on in the VM's tab Options, and restart it", "vms/{vm}/options"],
	"enable-host-tpm": "enable one in the firmware's setup, and restart the node",
	"enable-virtualization": ["turn AMD-V or VT-x on in its firmware; its Health under Node has the reason", "node"],
	"end-delete-protection": ["turn that off first, in the VM's tab Options", "vms/{vm}/options"],
	"end-failover-test": ["end the test under Replicas", "replicas"],
	"end-fault-tolerance": ["turn that off first, under Fault tolerance in the VM's tab Overview", "vms/{vm}"],
	"fail-and-replace-disk": [
		"choose Fail and then Replace at {item}, in the pool {subject} under Storage",
		"storage/pools/{subject}",
	],
	"fail-disk": ["choose Fail at {item}, in the pool {subject} under Storage", "storage/pools/{subject}"],
	finalize: ['once the new version has proven itself, choose Finalize under "The upgrade is not final"', "node"],
	"finalize-before-join": "remove that, or first finalize the cluster's upgrade",
	"fix-sectors-or-upload-raw": null,
	"force-promotion": "repeat it when that node is back; or declare the source lost here, and force the promotion",
	"force-removal": "bring that node back and evacuate its disks, or confirm the loss in the dialog",
	"force-reversal":
		"if it is the right VM, force the reversal: this one is deleted with its TPM, its volumes stay, and all is copied",
	"free-host-memory": ["stop a VM or migrate one away, and look at the memory under Node", "node"],
	"give-address": [
		"check DHCP; or open the node {item}, and give it an address with Edit at the network {subject} under Network",
		"network/node@{item}",
	],
	"give-backup-id": ["choose it among the backups of its target under Backups", "backups"],
	"give-discovery-chap": "enter Discovery user and Discovery secret, or allow that initiator on the array",
	"give-distinct-addresses": ["give each its own with Edit at the network {subject} under Network", "network/node"],
	"give-host-key": "compare it with ssh-keygen -l on the server, and enter it as Host key",
	"give-member-address":
		"give an address at which the joining node reaches a member; Create a cluster makes the first member",
	"give-property": "enter it under Properties if the guest needs it again",
	"give-recovery-key": "enter it as Recovery key",
	"give-root-certificate": "for a private CA, register the account with its root certificate",
	"give-source-vlans": "enter each network's VLAN",
	"give-thumbprint": "if tang-show-keys prints the same on that server, enter it as Thumbprint",
	"give-uplink": [
		"open the node {item}, and give it an uplink with Edit at the network {subject} under Network",
		"network/node@{item}",
	],
	"give-vlan": "enter it as VLAN, where 0 is none",
	"give-vmdk-with-extents": "choose the uncompressed descriptor together with its extents",
	"import-appliance": ["choose Import an OVA under VMs to make a VM of it", "vms", "Import an OVA"],
	"import-from-pc": null,
	"install-agent-or-keep-test-copy":
		"install qemu-guest-agent in the guest, or turn Guest agent off for the VM, and back it up again",
	"install-sealed": "boot the stock image, add the node again, and choose Seal to the TPM when you install it",
	"keep-fewer-points": "free space in the pool, or edit the replica {subject} to keep fewer recovery points",
	"keep-test-copy": null,
	"leave-after-removal": [
		"choose Leave the cluster, in the menu More under Cluster; then it can join again",
		"cluster",
		"Leave the cluster",
	],
	"leave-cluster": ["first choose Leave the cluster, in the menu More under Cluster", "cluster", "Leave the cluster"],
	"list-address-sets": ["see Address sets under Firewall", "firewall"],
	"list-alert-rules": ["see Rules under Alerts", "alerts"],
	"list-alerts": ["the column Object under Alerts has examples", "alerts"],
	"list-backup-jobs": ["see Jobs under Backups", "backups"],
	"list-backup-targets": ["see Targets under Backups", "backups"],
	"list-backups-at": ["see the backups of the target under Backups", "backups"],
	"list-backups-of-target": ["see the backups of the target {subject} under Backups", "backups/{subject}"],
	"list-backups-of-vm": ["see the tab Backups of {subject}", "vms/{subject}/backups"],
	"list-boots": ["choose another boot under Log", "log"],
	"list-certificates": ["see TLS certificates under Node", "node"],
	"list-damaged-backups": "the VM's next backup stores the affected data again; Backups marks the damaged ones",
	"list-directories": ["see Directories under Users", "users"],
	"list-disks": ["see Disks of the node under Storage", "storage/disks"],
	"list-firewall-groups": ["see Groups under Firewall", "firewall"],
	"list-groups": ["see Groups under Users", "users"],
	"list-held-points": ["the recovery points of {subject} under Replicas show which are", "replicas"],
	"list-media": ["Insert, in the VM's tab Hardware, offers them", "vms/{vm}/hardware"],
	"list-nodes": ["see Nodes under Cluster", "cluster"],
	"list-nodes-to-power-on": ["see Nodes under Cluster; a witness cannot be powered on", "cluster"],
	"list-receivers": ["see Receivers under Alerts", "alerts"],
	"list-recovery-points": ["see the recovery points of {subject} under Replicas", "replicas"],
	"list-replicas": ["see Replicas", "replicas"],
	"list-roles": ["see Roles under Users", "users"],
	"list-secrets": ["see Secrets under Users", "users"],
	"list-sessions": "see Sessions under My account",
	"list-shares": ["see Shares under Storage", "storage/shares"],
	"list-silences": ["see Silences under Alerts", "alerts"],
	"list-tokens": ["see API tokens under Users or My account", "users"],
	"list-users": ["see Users", "users"],
	"list-vms-of-job": ["Last backups under Backups shows its VMs", "backups"],
	"list-volumes": ["see Storage", "storage"],
	"log-in-by-directory": "programs need a local user",
	"make-backup-key": [
		"enter the target's Recovery key under Backups; for a new target, choose Make a new key",
		"backups",
	],
	"move-disk-to-cluster-pool": [
		"choose Move at disk {item} in the tab Hardware of {subject}, and give it a volume of a cluster pool",
		"vms/{subject}/hardware",
	],
	"move-disks-to-cluster-pool": [
		"choose Move storage in the menu More of {subject}, and pick a cluster pool",
		"vms/{subject}",
	],
	"name-node": "first open the node that you mean, such as {subject}",
	"name-successor-or-remove-lun": "name the successor, or first remove {item} from the pool {subject}",
	"otherwise-replace": [
		"otherwise choose Replace at {item}, in the pool {subject} under Storage",
		"storage/pools/{subject}",
	],
	"otherwise-replace-or-rebuild": [
		"otherwise choose Replace at {item}, or Rebuild now, in the pool {subject} under Storage",
		"storage/pools/{subject}",
	],
	"power-off-each-node": ["open each node, and choose Power off under Node", "node"],
	"promote-or-delete-points": "repeat the promotion; or delete them with the replica {subject}",
	"promote-or-delete-replica":
		"repeat the promotion before you start it; or do without, and delete the replica {subject}",
	"promote-or-resync": ["under Replicas, choose Promote, or choose Resync to confirm a full copy", "replicas"],
	"promote-unplanned": "if the source is lost, say so in the dialog Promote",
	"protect-fault-tolerant": "first choose Protect (HA) in the VM's menu More",
	"provide-driver-pack": [
		"update the node with the stock image under Node; the demonstration gets it by make run FILES=1",
		"node",
	],
	"readd-disk": [
		"to reuse it, remove it from the pool under Storage, choose Add a disk, and confirm that its data is lost",
		"storage",
	],
	"recover-before-removal":
		"first open each of these VMs and choose Start on another node, or confirm the loss in the dialog",
	"recover-unfenced": "make sure that its node is off, and then confirm that in the dialog",
	"recover-vm": "if that node stays away, open the VM and choose Start on another node",
	"reduce-failover-capacity": ["make room, or turn Admission control off under Cluster", "cluster"],
	"register-acme": ["register an account in the section ACME under Node", "node"],
	"release-backup": ["choose Release at that backup under Backups", "backups"],
	"release-foreign-lun": ["if that is gone, release {subject} in the tab SANs under Storage", "storage/sans"],
	"release-or-promote-point": [
		"under Replicas, choose Release at point {item} of {subject} if the VM is intact; if it is damaged, promote the replica to that point",
		"replicas",
	],
	"release-unproven-lun": [
		"if this lasts, make sure on the array that it runs no old command, and then release {subject} in the tab SANs under Storage",
		"storage/sans",
	],
	"release-unused-lun": [
		"if no VM uses the LUN any more, release {subject} in the tab SANs under Storage",
		"storage/sans",
	],
	"remove-disk": ["choose Remove at {item}, in the pool {subject} under Storage", "storage/pools/{subject}"],
	"remove-from-pool": ["first remove it from the pool {subject} under Storage", "storage/pools/{subject}"],
	"remove-unknown-key": [
		"the destination runs an earlier version, which lacks a key of the definition, such as tags or notes; update it, or remove the key in the VM's tab YAML",
		"vms/{vm}/yaml",
	],
	"rename-imported-vm": "enter another name, or rename the VM later",
	"rename-on-other-node": ["open the node {subject}, and rename the volume there", "storage@{subject}"],
	"rename-or-reverse-replica": "give the replica another name; for the way back from a promotion, choose Reverse",
	"rename-vm": "Rename, in the VM's menu More, gives it another name",
	"renew-certificate": ["renew it with Upload a certificate under Node", "node"],
	"replace-boot-disk": ["choose Replace a boot disk under Node", "node", "Replace a boot disk"],
	"replace-by-namesake": [
		"if the new disk of that name takes its place, choose Replace at {item}, in the pool {subject} under Storage",
		"storage/pools/{subject}",
	],
	"replace-disk": ["choose Replace at {item}, in the pool {subject} under Storage", "storage/pools/{subject}"],
	"replace-or-rebuild": [
		"choose Replace at {item}, or Rebuild now, in the pool {subject} under Storage",
		"storage/pools/{subject}",
	],
	"request-certificate": ["choose Request a certificate under Node", "node"],
	"require-one-time-codes": ["require one-time codes for {subject} under Users", "users"],
	"restart-node": ["it starts again after Restart under Node", "node", "Restart"],
	"restore-discarding-tpm": "restore under another name, or back the VM up and then choose to discard its TPM",
	"restore-or-salvage": [
		"restore it, or stop its VM and copy what is left with Salvage at the volume under Storage",
		"storage",
	],
	"restore-settings": null,
	"resume-ha": ["Resume HA under Cluster ends that", "cluster"],
	"resync-or-promote":
		"if the source's disks are right, choose Resync; if they are lost, choose Promote and say so there",
	"reverse-or-delete-replica": "repeat it, or keep the VM by deleting the replica {subject}",
	"revert-or-discard-saved-state":
		"revert {subject} to its snapshot {item}; or choose Discard saved state, and boot it anew",
	"rewrite-boot-disk": ["Replace a boot disk under Node overwrites the second", "node"],
	"rotate-keys": null,
	"send-log-to-syslog": ["name a server under Node, Time, syslog and UPS", "node"],
	"send-to-syslog": ["a syslog server keeps it elsewhere; set one in Time, syslog and UPS under Node", "node"],
	"set-cluster-services": [
		"change or remove that with Time, syslog and UPS, in the menu More under Cluster",
		"cluster",
		"Time, syslog and UPS",
	],
	"set-secret": ["choose New secret under Users", "users"],
	"set-time-servers": [
		"give all nodes the same time servers with Time, syslog and UPS, in the menu More under Cluster",
		"cluster",
		"Time, syslog and UPS",
	],
	"share-firewall-group": [
		"to give it to the cluster, open the node {subject}, and edit and save the group {item} under Firewall",
		"firewall/{item}@{subject}",
	],
	"show-failed-backups": ["they are repeated; see Last backups under Backups", "backups"],
	"show-network": ["see the network {subject} under Network", "network/node"],
	"show-or-unlock-pool": ["the pool {subject} under Storage says why; choose Unlock there", "storage/pools/{subject}"],
	"show-pool": ["look at the pool under Storage, and at the cluster's quorum", "storage"],
	"show-routes": ["the pool {subject} under Storage shows its routes", "storage/pools/{subject}"],
	"shut-down-or-copy-warm": 'shut its guest down, or choose "Copy it while it runs, and wait until I shut it down"',
	"shut-down-source": 'shut its guest down, or choose a method under "The VM is running"',
	"shut-down-to-rename": "shut it down first",
	"sign-image": "on a PC with the key folder, ringoctl sign FILE writes FILE.sig; choose that as the signature",
	"skip-disk": "a backup job leaves out what is listed under Excluded disks, here {subject}:{item}",
	"skip-source-disk": 'turn "Copy {subject}" off to leave it out',
	"start-or-discard-saved-state": "start it first, or give up its memory with Discard saved state",
	"stop-source-or-force":
		"shut it down, and promote without declaring the source lost; or force the promotion, and have two of it",
	unlock: ["the pool under Storage says why; choose Unlock there", "storage"],
	unprotect: "stop it, and choose Unprotect (HA) in its menu More",
	"unlock-node": null,
	"unlock-without-tpm": null,
	"update-microcode": "update the server's firmware, or put newer microcode into the node's bundle",
	"update-node": ["update it with Update under Cluster", "cluster", "Update"],
	"upload-disk-image": ["for a disk image, choose Upload an image under Storage", "storage"],
	"upload-volume": ["choose Upload an image under Storage, and name the volume {subject}", "storage"],
	"wipe-disk": [
		"choose another device, or, if its data may be lost, choose Wipe at {subject} in Disks of the node under Storage",
		"storage/disks",
	],
	"wipe-other-state": [
		"write the stable name of the right device in node.state, or choose Wipe at the other one in Disks of the node under Storage",
		"storage/disks",
	],
}

function wordingOf(remedy?: Remedy): (string | undefined)[] {
	const known = remedy && Object.hasOwn(words, remedy.name) && words[remedy.name]
	return known ? [known].flat() : []
}

const fillIn = (text: string, fields: Record<string, string | undefined>): string =>
	text.replace(/\{(subject|item|vm)\}/g, (_, field: string) => fields[field] ?? "")

// wordsFor returns the page's wording of a remedy, if it has one.
export function wordsFor(remedy?: Remedy): string | undefined {
	const [text] = wordingOf(remedy)
	return text && fillIn(text, {...remedy})
}

// Place is where the page applies a remedy.
export type Place = {path: string[]; node?: string; command?: string}

// placeOf returns nothing if the remedy has no place, or lacks a part of its path. vm is the one that the page shows.
export function placeOf(remedy?: Remedy, vm?: string): Place | undefined {
	const [, template, command] = wordingOf(remedy)
	if (!template) return undefined
	const fill = (text: string) => fillIn(text, {...remedy, vm})
	const [view = "", node] = template.split("@")
	const path = view.split("/").map(fill)
	return path.every(Boolean) ? {path, node: node && fill(node), command} : undefined
}

// adviceOf returns the advice for an error. If the page has no wording for the
// remedy, it returns the node's text, which is written for ringoctl.
export const adviceOf = (answer: Answer): string | undefined => wordsFor(answer.remedy) ?? answer.do

// reword returns a node's text with its advice in the page's wording. The text
// stays as it is if the node has named no remedy, or one that the page lacks.
export function reword(text: string, {fact, remedy}: Advice = {}): string {
	const advice = wordsFor(remedy)
	return fact && advice ? `${fact}; ${advice}` : text
}

// rewordAll rewords a list of texts. advised has the entries that end with advice.
export const rewordAll = (texts: string[] = [], advised: (Advice & {text: string})[] = []): string[] =>
	texts.map(text =>
		reword(
			text,
			advised.find(a => a.text === text),
		),
	)

export const warningsOf = (answer: components["schemas"]["Applied"]): string[] =>
	rewordAll(answer.warnings, answer.advised)

export const problemsOf = (health: components["schemas"]["Health"]): string[] =>
	rewordAll(health.problems, health.details)
