// What a cluster pool can be made of, so that nobody has to type it.
import {api, type Schema} from "../api"
import {join, size} from "../format"
import {isCluster, nodes, state} from "../state"
import {useLoad} from "../ui/hooks"
import {Await, type Content, Hint} from "../ui/parts"

type Choice = readonly [name: string, label: string]

interface Free {
	choices: Choice[]
	missing: string[] // the nodes that have not answered
}

async function disksOfAll(): Promise<{disks: [node: string, disk: Schema["Disk"]][]; missing: string[]}> {
	const missing = nodes()
		.filter(m => m.problem)
		.map(m => m.name)
	const ask = async (node: string) => {
		const disks = await api("GET /v1/disks", isCluster() ? {node} : {}).catch(() => void missing.push(node))
		return disks?.map((d): [string, Schema["Disk"]] => [node, d]) ?? []
	}
	const asked = isCluster() ? nodes().filter(m => !m.problem) : [state.node!]
	return {disks: (await Promise.all(asked.map(m => ask(m.name)))).flat(), missing}
}

// loadFree finds the LUNs that no node uses, the NFS shares, and each node's unused disks.
async function loadFree(): Promise<Free> {
	const [{disks, missing}, shares] = await Promise.all([disksOfAll(), api("GET /v1/shares")])
	const used = new Set(disks.filter(([, d]) => d.paths && d.user).map(([, d]) => d.name))
	const luns = disks.filter(([, d]) => d.paths && !used.has(d.name)).map(([, d]) => [d.name, d] as const)
	const own = disks.filter(([, d]) => !d.paths && !d.user).map(([node, d]) => [`${node}:${d.name}`, d] as const)
	const ofDisks = [...new Map([...luns, ...own])].map(([name, d]): Choice => [name, join(name, size(d.size), d.model)])
	const ofShares = shares.filter(s => s.url?.startsWith("nfs:")).map((s): Choice => [s.name!, `${s.name}, a share`])
	return {choices: [...ofDisks, ...ofShares], missing}
}

// FreeLUNs has a field offer them, unless there are none.
export const FreeLUNs = ({children}: {children(choices: Choice[]): Content}) => (
	<Await from={useLoad(loadFree)}>
		{({choices, missing}) => (
			<>
				{choices.length ? children(choices) : <Hint>No node has a LUN, a share or a disk that is unused.</Hint>}
				{missing.length > 0 && <Hint>The disks of {missing.join(", ")} are unknown: no answer.</Hint>}
			</>
		)}
	</Await>
)

// FreeLUN offers one of them for a text field, which also takes what is not listed.
export const FreeLUN = ({value, set}: {value: string; set(name: string): void}) => (
	<FreeLUNs>
		{choices => (
			<label>
				<span>Unused</span>
				<select
					value={choices.some(([name]) => name === value) ? value : ""}
					onChange={e => set(e.currentTarget.value)}
				>
					<option value="">Choose one, or name it below</option>
					{choices.map(([name, label]) => (
						<option value={name}>{label}</option>
					))}
				</select>
			</label>
		)}
	</FreeLUNs>
)
