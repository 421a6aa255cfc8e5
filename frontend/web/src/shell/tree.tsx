// The nodes of the cluster with their VMs, beside every view.
import {useState} from "preact/hooks"
import {hasFailed, isTemplate, lookOf, stateOf, to} from "../format"
import {on} from "../route"
import {shownNode, state} from "../state"
import {useEvents, useWindow} from "../ui/hooks"
import {Button, Search, Tags} from "../ui/parts"
import {vmMenu} from "../vm/commands"
import {allVMs, type Listed, matches, VMLink} from "../vm/inventory"

const rowHeight = 30
const unfolded = 40 // VMs up to which all nodes show theirs at first

interface Branch {
	node: string // empty: the HA VMs that are on no node
	reachable: boolean
	look: string
	vms: Listed[]
}

function branches(wanted: string): Branch[] {
	const members =
		state.cluster?.members.filter(m => !m.witness) ??
		(state.node ? [{...state.node, problem: undefined, away: false}] : [])
	const all = new Map<string, Branch>(
		members.map(m => [
			m.name,
			{
				node: m.name,
				reachable: !m.problem,
				look: m.problem ? "crashed" : m.away || !m.health.ok ? "paused" : "running",
				vms: [],
			},
		]),
	)
	for (const vm of allVMs().filter(matches(wanted))) {
		if (!all.has(vm.node)) all.set(vm.node, {node: vm.node, reachable: false, look: "", vms: []})
		all.get(vm.node)?.vms.push(vm)
	}
	return [...all.values()].filter(b => b.vms.length || b.node.toLowerCase().includes(wanted.trim().toLowerCase()))
}

// Tree marks the VM or the node that is shown. chosen is called when the user goes somewhere.
export function Tree({vm: current, node, chosen}: {vm?: string; node?: string; chosen(): void}) {
	useEvents("vm", "gone", "polled", "connection")
	const [wanted, setWanted] = useState("")
	const [folded, setFolded] = useState(new Map<string, boolean>()) // by the user
	const here = shownNode(),
		all = branches(wanted),
		many = all.length > 1 && all.reduce((n, b) => n + b.vms.length, 0) > unfolded
	const isFolded = (b: Branch) => !wanted && (folded.get(b.node) ?? (many && (b.node !== here || !current)))
	const {rows, padding, onScroll} = useWindow(
		all.flatMap((b): (Branch | Listed)[] => (isFolded(b) ? [b] : [b, ...b.vms])),
		rowHeight,
	)
	return (
		<aside aria-label="Nodes and VMs">
			<Search label="Search nodes and VMs" value={wanted} set={setWanted} />
			{/* biome-ignore lint/a11y: the clicks are those on the links inside, which the keyboard makes too */}
			<div
				class="tree"
				onScroll={onScroll}
				onClick={e => {
					if ((e.target as Element).closest("a")) chosen()
				}}
			>
				<ul style={padding}>
					{rows.map(r =>
						"vms" in r ? (
							<li key={r.node} class="branch" aria-current={r.node === node ? "page" : undefined}>
								<Button
									look="quiet"
									label={`${isFolded(r) ? "Expand" : "Collapse"} ${r.node}`}
									run={() => setFolded(new Map(folded).set(r.node, !isFolded(r)))}
								>
									{isFolded(r) ? "▸" : "▾"}
								</Button>
								<span class={`dot ${r.look}`} />
								{r.reachable ? (
									<a href={on(state.cluster ? r.node : undefined, to("node"))}>{r.node}</a>
								) : (
									<span>{r.node || "On no node"}</span>
								)}
								<small>
									{r.vms.some(hasFailed) && <span class="wrong">{r.vms.filter(hasFailed).length} failed, </span>}
									{r.vms.length}
								</small>
							</li>
						) : (
							<li
								key={r.id}
								{...vmMenu(r)}
								aria-current={r.name === current && (r.node === here || !r.node) ? "page" : undefined}
							>
								<span class={`dot ${lookOf(r)}`} role="img" aria-label={stateOf(r)} title={stateOf(r)} />
								<VMLink vm={r} />
								{isTemplate(r) && <span class="tag ha">template</span>}
								<Tags tags={r.tags} />
							</li>
						),
					)}
				</ul>
				{!rows.length && wanted && <p class="none">Nothing matches.</p>}
			</div>
		</aside>
	)
}
