// The dialogs that save a VM as a file on this PC: a backup, or an OVA appliance.
import {api, finished, Refused, type Schema, suggests, target, url} from "../api"
import {lines} from "../format"
import {download} from "../ui/commands"
import {dialog, inform} from "../ui/dialog"
import type {Form} from "../ui/form"
import {Hint, Points} from "../ui/parts"

type VM = Schema["VM"]

// Chosen says which disks an export has, by their sources.
type Chosen = Record<string, boolean>

const disksOf = ({definition}: VM) =>
	(definition.disks ?? []).flatMap((d, number) => {
		const source = d.volume ?? d.san ?? d.device
		return source ? [{number, source}] : []
	})

const allDisks = (vm: VM): Chosen => Object.fromEntries(disksOf(vm).map(d => [d.source, true]))

const diskFields = (vm: VM, f: Form<Chosen>) => disksOf(vm).map(d => f.check(d.source, `Disk ${d.number}, ${d.source}`))

function openExport(vm: VM, chosen: Chosen, snapshot?: string): Promise<Schema["Export"]> {
	const skip = disksOf(vm).flatMap(d => (chosen[d.source] ? [] : [d.number]))
	return api("POST /v1/vms/{name}/exports", {name: vm.name, body: {skip, snapshot}}).catch(e =>
		Promise.reject(
			suggests(e, "skip-disk") && !snapshot ? new Refused(e.status, {found: e.found, do: "clear its box above"}) : e,
		),
	)
}

export async function downloadBackup(vm: VM): Promise<void> {
	const {name} = vm
	let lacks: string[] = []
	await dialog({
		title: `Download a backup of ${name}`,
		yes: "Download",
		values: allDisks(vm),
		body: f => (
			<>
				<p>
					The browser downloads one file with the definition, the UEFI variables and these disks, as they are at this
					instant. The VM runs on.
				</p>
				{diskFields(vm, f)}
				<Hint>The file is not encrypted. The view Backups has encrypted, incremental backups on a schedule.</Hint>
			</>
		),
		async submit(chosen) {
			const {id, omitted} = await openExport(vm, chosen)
			lacks = omitted ?? []
			download(url("GET /v1/vms/{name}/exports/{id}/backup", {name, id}), "")
		},
	})
	if (lacks.length) await inform(`The backup of ${name} does not have`, <Points all={lacks} />)
}

// exportOVA exports the VM as it is, or one of its snapshots. The user may look at another node until the download begins.
export async function exportOVA(vm: VM, snapshot?: string): Promise<void> {
	const {name} = vm
	const title = snapshot ? `${name}@${snapshot}` : name
	const node = target.node
	let notes: string[] = []
	await dialog({
		title: `Export ${title} as an OVA`,
		yes: "Export",
		values: allDisks(vm),
		body: f => (
			<>
				<p>
					Other hypervisors can import the file. It has the disks as they{" "}
					{snapshot ? "were in the snapshot" : "are at this instant, and the VM runs on"}.
				</p>
				{!snapshot && diskFields(vm, f)}
				<Hint>
					The node reads the disks once before the download begins; keep this page open until then. The file is as large
					as their data, and is not encrypted.
				</Hint>
			</>
		),
		async submit(chosen) {
			const {id} = await openExport(vm, chosen, snapshot)
			const task = await api("POST /v1/vms/{name}/exports/{id}/ova", {name, id, node})
			notes = lines((await finished(task.id, node)).result ?? "")
			download(url("GET /v1/vms/{name}/exports/{id}/ova", {name, id, node}), "")
		},
	})
	if (notes.length) await inform(`The OVA of ${title} is being downloaded`, <Points all={notes} />)
}
