// Actions on the VMs that are selected in the list.

import {any, api, finished} from "../api"
import {words} from "../format"
import * as offers from "../offers"
import {isOn, may, poll, state} from "../state"
import {ask, dialog} from "../ui/dialog"
import {say} from "../ui/notes"
import {Admin, Button, Hint} from "../ui/parts"
import {deleteVM} from "./actions"
import {set, unset} from "./edit"
import {asFolder} from "./folders"
import type {Listed} from "./inventory"
import {canMigrate} from "./migrate"
import {type Action, act, actions, nodeOf} from "./power"

const atOnce = 4
const named = 10

const counted = (vms: Listed[]): string => (vms.length === 1 ? "1 VM" : `${vms.length} VMs`)
const abridged = (all: string[]): string[] =>
	all.length > named ? [...all.slice(0, named), `and ${all.length - named} more`] : all
const names = (vms: Listed[]) => <p>{abridged(vms.map(vm => vm.name)).join(", ")}</p>

// forEach goes on after a failure, and names the VMs that have failed at the end.
async function forEach(
	vms: Listed[],
	what: string,
	f: (vm: Listed) => Promise<unknown>,
	parallel = atOnce,
): Promise<void> {
	const left = [...vms],
		failed: string[] = []
	await Promise.all(
		Array.from({length: parallel}, async () => {
			for (let vm = left.shift(); vm; vm = left.shift())
				await f(vm).catch((e: Error) => failed.push(`${vm.name}: ${e.message}`))
		}),
	)
	say(
		failed.length
			? new Error(`${what} has failed for ${failed.length} of ${counted(vms)}.\n${abridged(failed).join("\n")}`)
			: `${what}: done for ${counted(vms)}.`,
	)
	await poll().catch(() => {})
}

function power(vms: Listed[], action: Action) {
	const {label, risk} = actions[action]
	return ask(
		`${label} ${counted(vms)}?`,
		<>
			{names(vms)}
			<Hint>{risk}</Hint>
		</>,
		label,
		() => void forEach(vms, label, vm => act(vm, action)),
		!!risk,
	)
}

const migrate = (vms: Listed[], nodes: string[]) =>
	dialog({
		title: `Migrate ${counted(vms)}`,
		yes: "Migrate",
		values: {to: ""},
		body: f => (
			<>
				{names(vms)}
				{f.select("to", "Target node", nodes, {
					required: true,
					help: "They migrate one after the other, while this page stays open.",
				})}
			</>
		),
		submit: ({to}) =>
			void forEach(
				vms.filter(vm => vm.node !== to),
				"Migrate",
				async ({name, node}) =>
					finished((await api("POST /v1/vms/{name}/move", {name, node, body: {to}, version: any})).id, node),
				1,
			),
	})

const tag = (vms: Listed[]) =>
	dialog({
		title: `Add tags to ${counted(vms)}`,
		yes: "Add",
		values: {tags: ""},
		body: f => (
			<>
				{names(vms)}
				{f.text("tags", "Tags", {offer: offers.tags, required: true})}
			</>
		),
		submit: ({tags}) =>
			void forEach(vms, "Add tags", vm =>
				api("PATCH /v1/vms/{name}", {
					name: vm.name,
					node: nodeOf(vm),
					version: any,
					body: {edits: words(tags).map(value => ({op: "add" as const, key: "tags", value}))},
				}),
			),
	})

// file gives each VM the folder that folderOf names. An empty one takes it out of its folder.
export const file = (vms: Listed[], what: string, folderOf: (vm: Listed) => string) =>
	forEach(vms, what, vm =>
		api("PATCH /v1/vms/{name}", {
			name: vm.name,
			node: nodeOf(vm),
			version: any,
			body: {edits: folderOf(vm) ? [set("folder", folderOf(vm))] : unset("folder")},
		}),
	)

const moveToFolder = (vms: Listed[]) =>
	dialog({
		title: `Move ${counted(vms)} to a folder`,
		yes: "Move",
		values: {folder: ""},
		body: f => (
			<>
				{names(vms)}
				{f.text("folder", "Folder", asFolder())}
			</>
		),
		submit: ({folder}) => void file(vms, "Move to a folder", () => folder.trim()),
	})

const remove = (vms: Listed[]) =>
	dialog({
		title: `Delete ${counted(vms)}?`,
		yes: "Delete",
		danger: true,
		values: {disks: false},
		body: f => (
			<>
				{names(vms)}
				{f.check("disks", "Move the volumes that only they use to the trash")}
			</>
		),
		submit: ({disks}) => void forEach(vms, "Delete", vm => deleteVM(vm, disks, false)),
	})

// Bulk shows the buttons for the selected VMs. Each button acts only on the VMs
// whose state allows it.
export function Bulk({vms}: {vms: Listed[]}) {
	const nodes = state.cluster?.members.filter(m => !m.witness && !m.problem && !m.away).map(m => m.name) ?? []
	const movable = vms.filter(canMigrate),
		stopped = vms.filter(vm => !isOn(vm) && vm.state !== "unknown")
	return (
		<div class="buttons bulk" role="toolbar" aria-label="Bulk actions">
			<span class="sum">{vms.length} selected</span>
			{may("power") &&
				(["start", "shutdown", "reboot", "stop"] as const).map(a => {
					const able = vms.filter(actions[a].can)
					return (
						<Button label={`${actions[a].label} the selected VMs`} disabled={!able.length} run={() => power(able, a)}>
							{actions[a].label}
						</Button>
					)
				})}
			{nodes.length > 1 && (
				<Admin label="Migrate the selected VMs" disabled={!movable.length} run={() => migrate(movable, nodes)}>
					Migrate
				</Admin>
			)}
			<Admin run={() => tag(vms)}>Add tags</Admin>
			<Admin run={() => moveToFolder(vms)}>Move to a folder</Admin>
			<Admin label="Delete the selected VMs" disabled={!stopped.length} run={() => remove(stopped)}>
				Delete
			</Admin>
		</div>
	)
}
