import {reportChange} from "../access/change"
import {api, type Schema} from "../api"
import {browseFiles, ofVM} from "../backup/files"
import {moment, size} from "../format"
import {isOn, latest, may} from "../state"
import {ask, dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {useEvents, useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Await, Button, Buttons, Entitled, Hint, Section, Table} from "../ui/parts"
import {clone} from "./actions"
import {exportOVA} from "./export"
import {editSchedule} from "./settings"
import {asTree} from "./snapshottree"

type VM = Schema["VM"]

const excludes = (vm: VM): boolean => !!vm.definition.disks?.some(d => d.snapshot === false && !d["read-only"])
const mayHaveMemory = (vm: VM): boolean => !vm.definition.pci && !vm.definition.usb && !excludes(vm)

const take = (vm: VM, maxLength: number) =>
	dialog({
		title: `Take a snapshot of ${vm.name}`,
		yes: "Take",
		values: {
			name: moment(Date.now()).replaceAll(":", "").replace(" ", "-").slice(0, maxLength),
			notes: "",
			keep: "",
			memory: mayHaveMemory(vm),
		},
		body: f => (
			<>
				{f.text("name", "Name", {...asName, maxLength, help: `${asName.title}.`})}
				{f.text("notes", "Description", {maxLength: 1024})}
				{isOn(vm) && mayHaveMemory(vm) && f.check("memory", "Include the memory")}
				{f.select("keep", "Delete it after", [
					["", "Never"],
					["1", "1 day"],
					["3", "3 days"],
					["7", "7 days"],
					["30", "30 days"],
				])}
				<Hint>
					It has the definition and the disks
					{excludes(vm) && ", except those that are excluded from snapshots, and therefore no memory"}. A running VM
					runs on meanwhile.
				</Hint>
			</>
		),
		async submit({name, notes, memory, keep}) {
			await api("POST /v1/vms/{name}/snapshots", {
				name: vm.name,
				body: {name, notes: notes || undefined, keep: +keep * 86400 || undefined, "disks-only": !memory || undefined},
			})
			say(`The snapshot of ${vm.name} is being made.`)
		},
	})

const unknownSupport = ({name}: VM): Schema["SnapshotSupport"] => ({possible: true, "max-name": 57 - name.length})

export async function takeSnapshot(vm: VM): Promise<void> {
	const support = await api("GET /v1/vms/{name}/snapshot-support", {name: vm.name}).catch(() => unknownSupport(vm))
	if (!support.possible) throw new Error(`${vm.name} cannot have snapshots: ${support.why}`)
	await take(vm, support["max-name"])
}

const edit = (vm: VM, s: Schema["Snapshot"], maxLength: number) =>
	dialog({
		title: `Snapshot ${s.name} of ${vm.name}`,
		yes: "Save",
		values: {name: s.name, notes: s.notes ?? ""},
		body: f => (
			<>
				{s.name.includes("+") ? (
					<Hint>The node finds this snapshot by its name, which therefore stays.</Hint>
				) : (
					f.text("name", "Name", {...asName, maxLength, help: `${asName.title}.`})
				)}
				{f.text("notes", "Description", {maxLength: 1024})}
			</>
		),
		async submit({name, notes}) {
			// The list has the notes as they can be printed, which need not be as they were written.
			const body = {name, notes: notes === (s.notes ?? "") ? undefined : notes}
			reportChange(await api("PATCH /v1/vms/{name}/snapshots/{snapshot}", {name: vm.name, snapshot: s.name, body}))
		},
	})

const revert = ({name}: VM, s: Schema["Snapshot"]) =>
	warn(
		`Revert ${name} to ${s.name}?`,
		"All that was changed since then is lost: definition, disks and memory." +
			(s["left-out"] ? ` Not reverted: ${s["left-out"]}.` : "") +
			(s.memory ? " Without a guest agent, the guest's clock will be behind by the age of the snapshot." : ""),
		"Revert",
		() =>
			api("POST /v1/vms/{name}/snapshots/{snapshot}/revert", {name, snapshot: s.name}).then(() =>
				say(`${name} goes back to ${s.name}.`),
			),
	)

export const removeSnapshot = ({name, node}: {name: string; node?: string}, snapshot: string) =>
	warn(`Delete the snapshot ${snapshot}?`, `${name} stays as it is.`, "Delete", () =>
		api("DELETE /v1/vms/{name}/snapshots/{snapshot}", {name, node, snapshot}),
	)

const adopt = ({name}: VM) =>
	ask("Adopt snapshots?", `${name} gets the snapshots that earlier VMs of this name have left.`, "Adopt", () =>
		api("POST /v1/vms/{name}/snapshots/adopt", {name}),
	)

export function Snapshots({vm}: {vm: VM}) {
	const {name} = vm,
		d = latest(vm)
	const all = useLoad(() => api("GET /v1/vms/{name}/snapshots", {name}), [useEvents("task", "changed")], 10_000)
	// An older node of the cluster does not tell.
	const limits = useLoad(() => api("GET /v1/vms/{name}/snapshot-support", {name}), [vm.version])
	const support = limits.data ?? unknownSupport(vm)
	return (
		<Section
			title="Snapshots"
			actions={
				<Buttons>
					{may("snapshot") && (
						<Button disabled={!support.possible} run={() => take(vm, support["max-name"])}>
							Take a snapshot
						</Button>
					)}
					<Admin run={() => editSchedule(vm)}>Schedule</Admin>
					{!!support.orphans && (
						<Admin
							title="Take over the snapshots that earlier VMs of this name have left"
							run={async () => {
								await adopt(vm)
								all.reload()
								limits.reload()
							}}
						>
							Adopt
						</Admin>
					)}
				</Buttons>
			}
		>
			{!support.possible && <Hint>It cannot have snapshots: {support.why}</Hint>}
			{d["snapshot-every"] && (
				<Hint>
					One is taken every {d["snapshot-every"].replace(/(?<=[hm])(0m)?0s$/, "")}, and the last {d["snapshot-keep"]}{" "}
					are kept.
				</Hint>
			)}
			<Await from={all}>
				{list => (
					<Table
						head={["Name", "Description", "Taken", "Memory", "Used", ""]}
						none="No snapshots"
						rows={asTree(list).map(({snapshot: s, lines}) => [
							<>
								<span class="stem" aria-hidden="true">
									{lines}
								</span>
								<span title={s["stems-from"] && `It stems from ${s["stems-from"]}.`}>{s.name}</span>
								{s.parent && (
									<span class="tag ha" title="The VM's present state stems from this snapshot.">
										current
									</span>
								)}
								{s.problem && <Hint>It cannot be used: {s.problem}</Hint>}
							</>,
							s.checkpoint ? (
								<>
									<span class="long">{s.notes}</span>
									<Hint>The base of another program's next incremental backup.</Hint>
								</>
							) : s.backup ? (
								<span class="hint">
									The base of the next incremental backup or sync. Without it, that one reads the whole disks.
								</span>
							) : (
								<span class="long">{s.notes}</span>
							),
							<>
								<time>{moment(s.made)}</time>
								{s.expires && <Hint>expires {moment(s.expires)}</Hint>}
							</>,
							s.memory ? "included" : "no",
							size(s.takes),
							<Buttons>
								{!s.backup && (
									<>
										<Entitled to="revert" disabled={!!s.problem} run={() => revert(vm, s)}>
											Revert
										</Entitled>
										<Entitled
											to="restore"
											disabled={!!s.problem}
											label={`Browse the files of ${s.name}`}
											run={() => browseFiles(`${name}@${s.name}`, ofVM(name, {snapshot: s.name}))}
										>
											Browse files
										</Entitled>
										<Admin disabled={!!s.problem} label={`Clone ${s.name}`} run={() => clone(vm, s.name)}>
											Clone
										</Admin>
										<Admin disabled={!!s.problem} label={`Export ${s.name}`} run={() => exportOVA(vm, s.name)}>
											Export
										</Admin>
										<Entitled
											to="revert"
											label={`Edit ${s.name}`}
											run={() => edit(vm, s, support["max-name"]).then(all.reload)}
										>
											Edit
										</Entitled>
									</>
								)}
								<Entitled
									to="revert"
									label={`Delete ${s.name}`}
									run={() => removeSnapshot(vm, s.name).then(all.reload)}
								>
									Delete
								</Entitled>
							</Buttons>,
						])}
					/>
				)}
			</Await>
		</Section>
	)
}
