// The volumes and networks of the other members, below those of the node that the page shows.
import {api, hasStatus, type Schema} from "../api"
import {join, size, to} from "../format"
import {state, visit} from "../state"
import {useLoad} from "../ui/hooks"
import {Button, Hint, Section, Table, Wrong} from "../ui/parts"

interface Listed<T> {
	all: T[]
	missing: string[] // the members that did not answer
}

type Ask<T> = (options: {query: {cluster: true}; onMissing: (nodes: string[]) => void}) => Promise<T[]>

// useCluster loads a list of the whole cluster. It does not poll, because each request asks all members. It loads again
// when a member comes or goes.
function useCluster<T>(ask: Ask<T>, changes: unknown) {
	const others = state.cluster?.members.filter(m => !m.witness && m.name !== state.node?.name) ?? []
	return useLoad(async (): Promise<Listed<T> | undefined> => {
		if (!others.length) return undefined
		let missing: string[] = []
		try {
			const all = await ask({query: {cluster: true}, onMissing: nodes => (missing = nodes)})
			return {all, missing}
		} catch (e) {
			if (hasStatus(e, 422)) return undefined // an older node of the cluster lists only its own
			throw e
		}
	}, [changes, others.map(m => `${m.name} ${!m.problem}`).join()])
}

export const useClusterNetworks = (changes: unknown) =>
	useCluster<Schema["Network"]>(options => api("GET /v1/networks", options), changes)

const isElsewhere = (x: {node?: string}): boolean => !!x.node && x.node !== state.node?.name

const Missing = ({what, nodes = []}: {what: string; nodes?: string[]}) => (
	<Wrong>{nodes.length > 0 && `The ${what} of ${nodes.join(", ")} are missing: no answer.`}</Wrong>
)

const NodeLink = ({node, view}: {node: string; view: string}) => (
	<Button look="quiet" label={`Show the ${view} of ${node}`} run={() => visit(node, to(view))}>
		{node}
	</Button>
)

const maxRows = 200

// OtherVolumes lists the volumes in the other members' own pools that have each word of a search.
export function OtherVolumes({wanted, changes}: {wanted: string; changes: unknown}) {
	const {data, error} = useCluster<Schema["Volume"]>(options => api("GET /v1/volumes", options), changes)
	if (!data) return <Wrong>{error?.message}</Wrong>
	const words = wanted.toLowerCase().split(/\s+/)
	const found = data.all
		.filter(v => isElsewhere(v) && !v.snapshot)
		.filter(v => words.every(w => [v.name, v.node, ...(v["used-by"] ?? [])].join(" ").toLowerCase().includes(w)))
	return (
		<Section title="Volumes on other nodes">
			<Wrong>{error?.message}</Wrong>
			<Missing what="volumes" nodes={data.missing} />
			<Table
				head={["Node", "Volume", "VM", "Size", "Used"]}
				none={wanted ? "No volume there matches." : "None"}
				rows={found
					.slice(0, maxRows)
					.map(v => [
						<NodeLink node={v.node!} view="storage" />,
						v.name,
						v["used-by"]?.join(", "),
						size(v.size),
						size(v.used),
					])}
			/>
			{found.length > maxRows && (
				<Hint>
					These are the first {maxRows} of {found.length}. Search for the others.
				</Hint>
			)}
		</Section>
	)
}

// OtherNetworks lists the networks that other members define for themselves, and their ports on the cluster's networks.
export function OtherNetworks({data, error}: ReturnType<typeof useClusterNetworks>) {
	if (!data) return <Wrong>{error?.message}</Wrong>
	const rows = data.all.flatMap(n => {
		const nodes = new Set([n, ...n.ports].filter(isElsewhere).map(x => x.node!))
		return [...nodes].map(node => [
			<NodeLink node={node} view="network" />,
			n.name,
			n.cluster ? "all nodes" : node,
			<span class="long">{join(...n.ports.filter(p => p.node === node).map(p => p.name))}</span>,
		])
	})
	return (
		<Section title="Networks on other nodes">
			<Wrong>{error?.message}</Wrong>
			<Missing what="networks" nodes={data.missing} />
			<Table head={["Node", "Network", "Defined for", "Ports"]} none="None" rows={rows} />
		</Section>
	)
}
