// The dialogs for what is done to a VM as a whole.
import {any, api, finished, hasStatus, type Schema} from "../api"
import {to} from "../format"
import {changed, isOn, latest, may, poll} from "../state"
import {decrypting} from "../storage/encryption"
import {resources} from "../storage/resources"
import {ask, dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Hint, Table} from "../ui/parts"
import {otherNodes} from "./migrate"
import {nodeOf} from "./power"

type VM = Schema["VM"]

// ClonePool offers the pools of the clone's node.
function ClonePool({
	f,
	own,
}: {
	f: Form<{name: string; keepTPM: boolean; mode: string; pool: string; node: string}>
	own: string[]
}) {
	const {node} = f.values
	const others = useLoad(async () => (node ? api("GET /v1/pools", {node}) : []), [node]).data ?? []
	return f.select("pool", "Pool", [
		["", "Same as source"],
		...(node ? others.filter(p => !p.problem).map(p => p.name) : own),
	])
}

export async function clone(vm: VM, snapshot?: string) {
	const {pools} = await resources(),
		{template, tpm} = latest(vm),
		address = !template && latest(vm)["cloud-init"]?.address
	const others = otherNodes(nodeOf(vm) || undefined)
	return dialog({
		title: `Clone ${vm.name}${snapshot ? ` as of ${snapshot}` : ""}`,
		yes: "Clone",
		values: {name: `${vm.name}-2`, keepTPM: false, mode: "full", pool: "", node: ""},
		body: f => (
			<>
				{f.text("name", "Name", asName)}
				{template && f.select("mode", "Mode", cloneModes)}
				{others.length > 0 &&
					f.select("node", "Target node", [["", "Same as source"], ...others], {
						field: "to",
						onChange: () => f.set({pool: ""}),
					})}
				{f.values.mode === "full" && <ClonePool f={f} own={pools} />}
				<Hint>
					It is stopped at first.{!template && " It does not start with the node until you turn that on under Options."}
				</Hint>
				{!snapshot && isOn(vm) && (
					<Hint>
						{vm.name} is on. Unless a guest agent freezes its file systems, the clone is crash-consistent, as after a
						power cut.
					</Hint>
				)}
				{address && <Hint>It has the same address, {address.join(", ")}. Change that before it starts.</Hint>}
				{tpm && (
					<>
						{f.check("keepTPM", "Copy the TPM")}
						<Hint>Otherwise it gets a new one, and disks that are bound to the TPM need their recovery keys.</Hint>
					</>
				)}
			</>
		),
		async submit({name, keepTPM, mode, pool, node}) {
			const body = {
				name,
				snapshot,
				to: node || undefined,
				"keep-tpm": keepTPM || undefined,
				...(mode === "linked" ? {linked: true} : {pool: pool || undefined}),
			}
			await decrypting(decrypt =>
				api("POST /v1/vms/{name}/clone", {name: vm.name, body: {...body, decrypt}, version: any}),
			)
			say(`${name} is being made.`)
		},
	})
}

export const cloneModes = [
	["full", "Full clone"],
	["linked", "Linked clone"],
] as const

export function convert({name, definition}: VM) {
	const template = !definition.template
	return ask(
		`Convert ${name} to a ${template ? "template" : "VM"}?`,
		template
			? "A template does not start, and its disks do not change. New VMs are made from it as full or linked clones."
			: "It can be started and changed again. Its linked clones that are in the trash of a cluster pool are lost.",
		"Convert",
		async () => {
			await api("PUT /v1/vms/{name}/template", {name, body: {template}, version: any})
			changed("edited")
			await poll()
		},
	)
}

// Until the upgrade to 0.5 is final, a VM has no ID, and cannot be renamed while it runs.
const mustHibernate = (vm: VM) => isOn(vm) && !vm.id

export const rename = (vm: VM) =>
	dialog({
		title: `Rename ${vm.name}`,
		yes: mustHibernate(vm) ? "Hibernate and rename" : "Rename",
		values: {name: vm.name},
		body: f =>
			f.text("name", "Name", {
				...asName,
				help:
					"Its volumes, snapshots and backups, and all that the guest sees, stay as they are." +
					(mustHibernate(vm) ? " The guest stands still while its memory is saved and read again." : ""),
			}),
		async submit(body) {
			await finished(
				(
					await api("POST /v1/vms/{name}/rename", {
						name: vm.name,
						body: mustHibernate(vm) ? {...body, hibernate: true} : body,
						version: any,
					})
				).id,
			)
			location.hash = to("vms", body.name)
		},
	})

export const enrollCertificates = ({name}: VM) =>
	warn(
		`Enroll Microsoft's certificates of 2023 in ${name}?`,
		"This changes PCR 7: BitLocker, or LUKS that is bound to the TPM, asks for its recovery key at the next start. Have that key at hand, or suspend BitLocker in the guest first.",
		"Enroll",
		() => api("POST /v1/vms/{name}/enroll-certificates", {name, version: any, body: {}}).then(() => changed("edited")),
	)

export function deleteVM(
	vm: {name: string; node?: string},
	disks: boolean,
	snapshots: boolean,
	tpm = false,
): Promise<unknown> {
	const where = {name: vm.name, node: nodeOf(vm), version: any}
	const discard = {"discard-tpm": tpm || undefined}
	return disks
		? api("POST /v1/vms/{name}/delete-with-disks", {...where, body: {snapshots, ...discard}})
		: api("DELETE /v1/vms/{name}", {...where, query: discard})
}

export async function remove(vm: VM): Promise<void> {
	const {name} = vm
	const [volumes, snapshots] = await Promise.all([
		// An older node of the cluster deletes only the definition.
		api("POST /v1/vms/{name}/delete-with-disks", {name, body: {"dry-run": true, snapshots: true}, version: any}).catch(
			e => (hasStatus(e, 404) ? [] : Promise.reject(e)),
		),
		api("GET /v1/vms/{name}/snapshots", {name}).catch(() => []),
	])
	const done = await dialog({
		title: `Delete ${name}?`,
		yes: "Delete",
		danger: true,
		values: {disks: !may("administer"), tpm: false},
		body: f => (
			<>
				<p>Its definition and its RAM disks are lost.</p>
				{vm.definition.tpm && (
					<>
						{f.check("tpm", "Discard its TPM for good")}
						<Hint>Disks that are bound to it then need their recovery keys.</Hint>
					</>
				)}
				{volumes.length > 0 && (
					<>
						{may("administer") &&
							f.check(
								"disks",
								snapshots.length ? "Delete its disks too, and its snapshots for good" : "Delete its disks too",
							)}
						<Table
							head={["Volume", ""]}
							rows={volumes.map(v => [
								v.name,
								!f.values.disks
									? "stays"
									: v.kept
										? `stays: ${v.kept}`
										: v["for-good"]
											? "is deleted for good: its restore has not ended"
											: "goes to the trash",
							])}
						/>
					</>
				)}
			</>
		),
		submit: v => deleteVM(vm, v.disks, snapshots.length > 0, v.tpm),
	})
	if (!done) return
	location.hash = to("vms")
	await poll()
}
