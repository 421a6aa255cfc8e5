// The cluster's VMs by node or by folder, or its pools or networks, beside every view.
import {useState} from "preact/hooks"
import {hasFailed, isTemplate, lookOf, stateOf} from "../format"
import {seesNode, shownNode} from "../state"
import {useEvents, useWindow} from "../ui/hooks"
import {Button, type Content, Search, Tags} from "../ui/parts"
import {vmMenu} from "../vm/commands"
import {allVMs, type Listed, matches, VMLink} from "../vm/inventory"
import {type Branch, byFolder, byNode} from "./branches"
import {NetworkLeaves, PoolLeaves} from "./resources"

const rowHeight = 30
const unfolded = 40 // VMs up to which all branches show theirs at first

const modes = {nodes: "VMs by node", folders: "VMs by folder", pools: "All pools", networks: "All networks"}
type Mode = keyof typeof modes

const offeredModes = (): Mode[] => (seesNode() ? ["nodes", "folders", "pools", "networks"] : ["nodes", "folders"])

interface Props {
	vm?: string
	node?: string
	chosen(): void
}

// Tree marks the VM or the node that is shown. chosen is called when the user goes somewhere.
export function Tree(p: Props) {
	const [wanted, setWanted] = useState("")
	const [preferred, setPreferred] = useState(localStorage.getItem("tree"))
	const mode = offeredModes().find(m => m === preferred) ?? "nodes"
	const choose = (m: Mode) => {
		localStorage.setItem("tree", m)
		setPreferred(m)
	}
	return (
		<aside aria-label="Nodes and VMs">
			<select aria-label="Tree" value={mode} onChange={e => choose(e.currentTarget.value as Mode)}>
				{offeredModes().map(m => (
					<option value={m}>{modes[m]}</option>
				))}
			</select>
			<Search
				label={mode === "nodes" || mode === "folders" ? `Search ${mode} and VMs` : `Search ${mode}`}
				value={wanted}
				set={setWanted}
			/>
			{mode === "pools" || mode === "networks" ? (
				<Scroller chosen={p.chosen}>
					{mode === "pools" ? <PoolLeaves wanted={wanted} /> : <NetworkLeaves wanted={wanted} />}
				</Scroller>
			) : (
				<VMs key={mode} {...p} wanted={wanted} inFolders={mode === "folders"} />
			)}
		</aside>
	)
}

// moveFocus gives the arrow keys their meaning in a tree: up and down go from row to row, left and right fold a branch.
function moveFocus(e: KeyboardEvent): void {
	const row = (e.target as Element).closest("li")
	if (!row || e.altKey || e.ctrlKey || e.metaKey) return
	const focus = (other: Element | null) =>
		(other?.querySelector<HTMLElement>("a") ?? other?.querySelector("button"))?.focus()
	const press = (verb: string) => row.querySelector<HTMLElement>(`button[aria-label^="${verb} "]`)?.click()
	if (e.key === "ArrowDown") focus(row.nextElementSibling)
	else if (e.key === "ArrowUp") focus(row.previousElementSibling)
	else if (e.key === "ArrowLeft") press("Collapse")
	else if (e.key === "ArrowRight") press("Expand")
	else return
	e.preventDefault()
}

const Scroller = (p: {chosen(): void; onScroll?(e: {currentTarget: Element}): void; children: Content}) => (
	// biome-ignore lint/a11y: the clicks are those on the links inside, which the keyboard makes too
	<div
		class="tree"
		onScroll={p.onScroll}
		onKeyDown={moveFocus}
		onClick={e => {
			if ((e.target as Element).closest("a")) p.chosen()
		}}
	>
		{p.children}
	</div>
)

// A Row is a branch, or a VM in it.
type Row = {branch: Branch; vm?: Listed}

function VMs({vm: current, node, chosen, wanted, inFolders}: Props & {wanted: string; inFolders: boolean}) {
	useEvents("vm", "gone", "polled", "connection")
	const [folded, setFolded] = useState(new Map<string, boolean>()) // by the user
	const here = shownNode()
	const vms = allVMs().filter(matches(wanted))
	const all = inFolders ? byFolder(vms) : byNode(vms, wanted)
	const isCurrent = (vm: Listed) => vm.name === current && (vm.node === here || !vm.node)
	const many = all.length > 1 && vms.length > unfolded
	const closed = new Set(
		all.filter(b => !wanted && (folded.get(b.key) ?? (many && !b.all.some(isCurrent)))).map(b => b.key),
	)
	const {rows, padding, onScroll} = useWindow(
		all
			.filter(b => !b.above.some(key => closed.has(key)))
			.flatMap((branch): Row[] => [{branch}, ...(closed.has(branch.key) ? [] : branch.vms.map(vm => ({branch, vm})))]),
		rowHeight,
	)
	return (
		<Scroller chosen={chosen} onScroll={onScroll}>
			<ul style={padding}>
				{rows.map(({branch: b, vm}) =>
					vm ? (
						<li
							key={vm.id}
							{...vmMenu(vm)}
							style={{"--depth": b.above.length}}
							aria-current={isCurrent(vm) ? "page" : undefined}
						>
							<span class={`dot ${lookOf(vm)}`} role="img" aria-label={stateOf(vm)} title={stateOf(vm)} />
							<VMLink vm={vm} />
							{isTemplate(vm) && <span class="tag ha">template</span>}
							<Tags tags={vm.tags} />
						</li>
					) : (
						<li
							key={`branch ${b.key}`}
							class="branch"
							style={{"--depth": b.above.length}}
							aria-current={!inFolders && b.key === node ? "page" : undefined}
						>
							<Button
								look="quiet"
								label={`${closed.has(b.key) ? "Expand" : "Collapse"} ${b.key || b.label}`}
								run={() => setFolded(new Map(folded).set(b.key, !closed.has(b.key)))}
							>
								{closed.has(b.key) ? "▸" : "▾"}
							</Button>
							{!inFolders && <span class={`dot ${b.look}`} />}
							{b.address ? <a href={b.address}>{b.label}</a> : <span>{b.label}</span>}
							<small>
								{b.all.some(hasFailed) && <span class="wrong">{b.all.filter(hasFailed).length} failed, </span>}
								{b.all.length}
							</small>
						</li>
					),
				)}
			</ul>
			{!rows.length && wanted && <p class="none">Nothing matches.</p>}
		</Scroller>
	)
}
