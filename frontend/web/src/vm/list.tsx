// All VMs at a glance. Only the rows that are in sight exist as elements.
import {useState} from "preact/hooks"
import {serving, url} from "../api"
import {addressesOf, percent, rate, size, span, stateOf} from "../format"
import {type Measure, pollInterval} from "../overview"
import {isOn, may, state} from "../state"
import {type Command, Commands, download, offered} from "../ui/commands"
import {useEvents, useLoads, useMeasures, useOwnLoads, useWindow} from "../ui/hooks"
import {type Content, Head, Search, Status, Tags} from "../ui/parts"
import {restore} from "./backup"
import {Bulk} from "./bulk"
import {vmMenu} from "./commands"
import {createVM} from "./create"
import {importOVA} from "./import"
import {allVMs, byName, type Listed, matches, show, VMLink} from "./inventory"
import {importVMs} from "./movein"
import {createOwn} from "./owner"
import {Power} from "./power"

const rowHeight = 42

interface Column {
	name: string
	order(vm: Listed): string | number // numbers sort with the largest first
	cell(vm: Listed): Content
	measures?: Measure[] // its order needs them of all VMs
}

const whileOn = (name: string, value: (vm: Listed) => number, write: (n: number) => string): Column => ({
	name,
	order: vm => (isOn(vm) ? value(vm) : -1),
	cell: vm => isOn(vm) && write(value(vm)),
})

function sumOf(name: string, measures: Measure[], write: (n: number) => string): Column {
	const value = (vm: Listed) => measures.reduce((sum, measure) => sum + vm.load[measure], 0)
	return {...whileOn(name, value, write), measures}
}

function memory(vm: Listed, withDemand: boolean): string {
	if (!vm.memory) return ""
	const {memory, dynamic} = vm.load
	return isOn(vm)
		? `${size(memory)} of ${size(dynamic?.size ?? vm.memory)}${dynamic && withDemand ? `, needs ${size(dynamic.demand)}` : ""}`
		: size(vm.memory)
}

const columns: Column[] = [
	{
		name: "Name",
		order: vm => vm.name,
		cell: vm => (
			<>
				<VMLink vm={vm} />
				{vm.protected && <span class="tag ha">{vm["fault-tolerance"] ? "FT" : "HA"}</span>}
				{!!vm.pending && (
					<span class="tag waits" title="Some changes are not in effect yet.">
						pending
					</span>
				)}
				{vm.restore && (
					<span class="tag waits" title={`It still needs the backup ${vm.restore.backup} on ${vm.restore.target}.`}>
						{vm.restore.percent} % restored
					</span>
				)}
				<Tags tags={vm.tags} />
			</>
		),
	},
	{name: "State", order: stateOf, cell: vm => <Status vm={vm} />},
	{name: "Node", order: vm => vm.node, cell: vm => vm.node},
	{
		name: "IP address",
		order: vm => addressesOf(vm)[0] ?? "",
		cell: vm => <span title={addressesOf(vm).join("\n")}>{addressesOf(vm)[0]}</span>,
	},
	sumOf("CPU", ["cpu"], percent),
	{name: "Memory", order: vm => vm.memory, cell: vm => <span title={memory(vm, true)}>{memory(vm, false)}</span>},
	{name: "Disks", order: vm => vm.storage ?? -1, cell: vm => !!vm.storage && size(vm.storage)},
	sumOf("Disk I/O", ["read", "written"], rate),
	sumOf("Traffic", ["received", "sent"], rate),
	whileOn("Uptime", vm => vm.uptime, span),
]

// An HA VM stays selected when it goes to another node.
const choice = (vm: Listed): string => (vm.protected ? vm.name : vm.id)

export const newVM = () => (may("administer") ? createVM() : createOwn())

export const listCommands = (): Command[] =>
	offered<Command>([
		{label: "Restore a backup", run: restore},
		{label: "Import VMs", run: importVMs},
		{label: "Import an OVA", run: importOVA},
		{label: "Export as CSV", role: "view", run: () => download(url("GET /v1/inventory", {node: serving}), "vms.csv")},
	])

export const VMList = () => <SomeVMs title="VMs" commands={listCommands()} />

// SomeVMs lists the VMs that belong to a part of the cluster, or all.
export function SomeVMs(p: {title: string; commands: Command[]; belongs?(vm: Listed): boolean}) {
	useEvents("vm", "gone", "load", "polled", "connection")
	const [wanted, setWanted] = useState("")
	const [{column, sign}, setOrder] = useState({column: columns[0]!, sign: 1})
	const [chosen, setChosen] = useState(new Set<string>())
	const all = allVMs().filter(p.belongs ?? (() => true))
	const found = all.filter(matches(wanted)).sort((a, b) => {
		const [x, y] = [column.order(a), column.order(b)]
		return sign * (typeof x === "string" ? byName(x, String(y)) : +y - x)
	})
	const selected = found.filter(vm => chosen.has(choice(vm)))
	const {rows, padding, onScroll} = useWindow(found, rowHeight)
	useMeasures(column.measures ?? [])
	useLoads(rows.filter(vm => isOn(vm) && vm.node !== state.node?.name).map(vm => vm.id))
	useOwnLoads(
		rows.filter(vm => isOn(vm) && vm.node === state.node?.name).map(vm => vm.name),
		pollInterval,
	) // as the other rows
	const shown = columns.filter(c => c.name !== "Node" || state.cluster)
	const toggle = (vm: Listed) => setChosen(new Set(chosen.delete(choice(vm)) ? chosen : chosen.add(choice(vm))))
	return (
		<>
			<Head title={p.title}>
				{all.length > 0 && (
					<span class="sum">
						{all.filter(vm => vm.state === "running").length} of {all.length} running
					</span>
				)}
				<Search label="Name, tag, state or IP address" value={wanted} set={setWanted} />
				<Commands all={p.commands} />
			</Head>
			<div class="vms" onScroll={onScroll}>
				<div style={padding}>
					<table>
						<thead>
							<tr>
								{may("power") && (
									<th class="pick">
										<input
											type="checkbox"
											aria-label="Select all"
											checked={found.length > 0 && selected.length === found.length}
											onChange={e => setChosen(new Set(e.currentTarget.checked ? found.map(choice) : []))}
										/>
									</th>
								)}
								{shown.map(c => (
									<th
										scope="col"
										data-head={c.name}
										aria-sort={c !== column ? undefined : sign > 0 ? "ascending" : "descending"}
									>
										<button
											type="button"
											aria-label={`Sort by ${c.name}`}
											onClick={() => setOrder({column: c, sign: c === column ? -sign : 1})}
										>
											{c.name}
										</button>
									</th>
								))}
								<td class="actions" />
							</tr>
						</thead>
						<tbody>
							{rows.map(vm => (
								<tr
									key={vm.id}
									{...vmMenu(vm)}
									onClick={e => {
										if (!(e.target as Element).closest("a, button, .pick") && !getSelection()?.toString()) show(vm)
									}}
								>
									{may("power") && (
										<td class="pick">
											<input
												type="checkbox"
												aria-label={`Select ${vm.name}`}
												checked={chosen.has(choice(vm))}
												onChange={() => toggle(vm)}
											/>
										</td>
									)}
									{shown.map(c => (
										<td data-head={c.name}>{c.cell(vm)}</td>
									))}
									<td class="actions">
										<Power vm={vm} only={vm["restart-at"] ? ["shutdown"] : ["start", "resume", "shutdown"]} />
										{vm.state !== "unknown" && (
											<VMLink
												vm={vm}
												tab={vm.hasFirmware ? "screen" : "console"}
												label={vm.hasFirmware ? "Screen" : "Serial"}
											/>
										)}
									</td>
								</tr>
							))}
						</tbody>
					</table>
				</div>
			</div>
			{/* Below the list, so that no row moves under the pointer. */}
			{selected.length > 0 && <Bulk vms={selected} />}
			{!found.length && <p class="none">{all.length || p.belongs ? "No VM matches." : "There are no VMs yet."}</p>}
		</>
	)
}
