// The volumes of a pool, by kind and by VM. The parts of a VM's snapshots are shown with its disks.
import {useState} from "preact/hooks"
import {inPool, type Schema} from "../api"
import {count, join, size} from "../format"
import {Button, Table} from "../ui/parts"
import {allVMs, byName, type Listed, VMLink} from "../vm/inventory"
import {Actions, Copies} from "./volumes"

type Volume = Schema["Volume"]

const kinds = ["Disks of VMs", "ISOs", "Templates", "Unused volumes", "Snapshots without a VM", "Of the node"] as const
const page = 25 // rows of a kind, until the user asks for more

interface Row {
	volume: Volume
	kind: (typeof kinds)[number]
	vms: string[]
	snapshots: number
}

// rowsOf builds the rows of a pool's volumes. It leaves out the snapshots that
// a VM's view manages: the snapshots of its disks, and its checkpoints,
// VM@SNAPSHOT+vm.
function rowsOf(volumes: Volume[], isos: Set<string>, vms: Map<string, Listed>): Row[] {
	const rows = new Map<string, Row>()
	for (const volume of volumes.filter(v => !v.snapshot)) {
		const own = volume.swap || inPool(volume.name).volume === "cluster-log",
			users = volume["used-by"] ?? []
		const kind = own
			? "Of the node"
			: isos.has(volume.name)
				? "ISOs"
				: volume.template
					? "Templates"
					: users.length
						? "Disks of VMs"
						: "Unused volumes"
		rows.set(volume.name, {volume, kind, vms: users, snapshots: 0})
	}
	for (const volume of volumes.filter(v => v.snapshot)) {
		const [of = "", snapshot = ""] = volume.name.split("@"),
			origin = rows.get(of),
			isCheckpoint = /\+v\w$/.test(snapshot)
		if (!isCheckpoint && origin?.vms.length) origin.snapshots++
		// An older node of the cluster does not say whose a checkpoint is.
		else if (!isCheckpoint || !(volume["snapshot-of"] || vms.has(inPool(of).volume)))
			rows.set(volume.name, {volume, kind: "Snapshots without a VM", vms: [], snapshots: 0})
	}
	return [...rows.values()].sort((a, b) => byName(a.vms.join(), b.vms.join()) || byName(a.volume.name, b.volume.name))
}

interface Props {
	pool: Schema["Pool"]
	pools: string[] // that can take a clone
}

function Kind({title, rows, pool, pools, vms}: Props & {title: string; rows: Row[]; vms: Map<string, Listed>}) {
	const [most, setMost] = useState(page)
	const when = <T,>(shown: unknown, cell: T): T[] => (shown ? [cell] : []),
		used = rows.some(r => r.vms.length)
	const link = (name: string, tab?: string, label?: string) =>
		vms.has(name) ? <VMLink vm={vms.get(name)!} tab={tab} label={label} /> : (label ?? name)
	return (
		<details class="kind" open>
			<summary>
				<h3>{title}</h3>{" "}
				<span class="sum">
					{count(rows.length)} {rows.length === 1 ? "volume" : "volumes"},{" "}
					{size(rows.reduce((sum, r) => sum + r.volume.used, 0))} used
				</span>
			</summary>
			<Table
				head={["Volume", ...when(used, "VM"), "Size", "Used", ...when(!!pool.copies, "Copies"), "State", ""]}
				rows={rows.slice(0, most).map(({volume: v, vms, snapshots}) => [
					inPool(v.name).volume,
					...when(
						used,
						<span class="names">
							{vms.slice(0, 3).map(name => link(name, "hardware"))}
							{vms.length > 3 && <span>and {vms.length - 3} more</span>}
						</span>,
					),
					size(v.size),
					size(v.used),
					...when(!!pool.copies, <Copies v={v} />),
					<span class="names">
						<span>
							{join(
								v.template && "template",
								v.swap && "swap",
								v.base && `linked clone of ${inPool(v.base).volume}`,
								v["in-use"] && (v.owner ? `in use on ${v.owner}` : "in use"),
							)}
						</span>
						{snapshots > 0 && link(vms[0]!, "snapshots", snapshots === 1 ? "1 snapshot" : `${snapshots} snapshots`)}
					</span>,
					<Actions v={v} pools={pools} />,
				])}
			/>
			{rows.length > most && (
				<Button look="quiet" run={() => setMost(4 * most)}>
					Show more of the {count(rows.length)}
				</Button>
			)}
		</details>
	)
}

// Volumes lists a pool's volumes that match a search. Each word must appear in
// the volume's name, its kind, or the name of one of its VMs.
export function Volumes({volumes, isos, wanted, ...p}: Props & {volumes: Volume[]; isos: Set<string>; wanted: string}) {
	const vms = new Map(allVMs().map(vm => [vm.name, vm])),
		words = wanted.toLowerCase().split(/\s+/)
	const rows = rowsOf(volumes, isos, vms).filter(r =>
		words.every(w => [r.volume.name, r.kind, ...r.vms].join(" ").toLowerCase().includes(w)),
	)
	if (!rows.length)
		return <p class="none">{volumes.length && wanted ? "No volume matches." : "It has no volumes yet."}</p>
	return (
		<>
			{kinds
				.map(kind => [kind, rows.filter(r => r.kind === kind)] as const)
				.map(([kind, some]) => some.length > 0 && <Kind key={kind} title={kind} rows={some} vms={vms} {...p} />)}
		</>
	)
}
