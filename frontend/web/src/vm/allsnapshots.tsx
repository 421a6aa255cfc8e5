// The snapshots of all VMs of the cluster, the oldest first.
import {useState} from "preact/hooks"
import {api} from "../api"
import {moment, size, span} from "../format"
import {state} from "../state"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Head, LongTable, Search, Wrong} from "../ui/parts"
import {byName, VMLink} from "./inventory"
import {removeSnapshot} from "./snapshots"

// everywhere asks each member directly, so that it knows which members did not
// answer.
async function everywhere() {
	const others = state.cluster?.members.filter(m => !m.witness && m.name !== state.node?.name) ?? []
	const missing = others.filter(m => m.problem).map(m => m.name)
	const lists = await Promise.all([
		api("GET /v1/snapshots"),
		...others
			.filter(m => !m.problem)
			.map(m => api("GET /v1/snapshots", {node: m.name}).catch(() => void missing.push(m.name))),
	])
	// Remove duplicates: every member lists the snapshots of an HA VM that is
	// off.
	const unique = new Map(lists.flatMap(list => list ?? []).map(s => [`${s.vm}@${s.name} ${s.made}`, s]))
	return {snapshots: [...unique.values()].sort((a, b) => Date.parse(a.made) - Date.parse(b.made)), missing}
}

export function AllSnapshots() {
	const [wanted, setWanted] = useState("")
	const all = useLoad(everywhere, [useEvents("task", "changed"), state.cluster?.members.length], 30_000)
	return (
		<>
			<Head title="Snapshots">
				<Search label="VM, snapshot or node" value={wanted} set={setWanted} />
			</Head>
			<Await from={all}>
				{({snapshots, missing}) => (
					<>
						<Wrong>
							{missing.length > 0 && `The snapshots on ${missing.sort(byName).join(", ")} are missing: no answer.`}
						</Wrong>
						<LongTable
							head={["VM", "Name", "Description", "Age", "Used", "Disk data", "Expires", "Node", ""]}
							none={snapshots.length ? "No snapshot matches." : "No snapshots"}
							all={snapshots.filter(s =>
								`${s.vm} ${s.name} ${s.node}`.toLowerCase().includes(wanted.trim().toLowerCase()),
							)}
							row={s => [
								<VMLink vm={{name: s.vm!, node: s.node, state: ""}} tab="snapshots" />,
								s.name,
								<span class="long">
									{s.backup && !s.checkpoint ? "The base of the next incremental backup or sync." : s.notes}
								</span>,
								<time title={moment(s.made)}>{span(Math.max(1, (Date.now() - Date.parse(s.made)) / 1000))}</time>,
								size(s.takes),
								<span title="Shared with the VM until that changes it.">{size(s["disk-data"] ?? 0)}</span>,
								s.expires && <time>{moment(s.expires)}</time>,
								s.node,
								<Admin
									label={`Delete ${s.name} of ${s.vm}`}
									run={() => removeSnapshot({name: s.vm!, node: s.node}, s.name).then(all.reload)}
								>
									Delete
								</Admin>,
							]}
						/>
					</>
				)}
			</Await>
		</>
	)
}
