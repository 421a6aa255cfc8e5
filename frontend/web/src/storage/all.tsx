// The pools of all nodes in one table, and the search for a volume in all of them.
import {api, type Schema, serving} from "../api"
import {Missing, slowly, useGathered} from "../cluster/lists"
import {NodeStates} from "../cluster/states"
import {count, join, percent, size, to} from "../format"
import {on} from "../route"
import {isCluster} from "../state"
import {useEvents} from "../ui/hooks"
import {Await, LongTable, Section, Table} from "../ui/parts"
import {byName} from "../vm/inventory"

type Pool = Schema["Pool"]

export const noPool = "There is no pool yet. A pool holds volumes on one or more disks."

export const useAllPools = () =>
	useGathered(
		options => api("GET /v1/pools", {...options, node: serving, query: {cluster: true}}),
		useEvents("changed", "settings"),
		slowly,
	)

// homeOf returns the node of a pool that only one has.
export const homeOf = (p: Pool): string | undefined => (p.cluster || !isCluster() ? undefined : p.nodes?.[0]?.node)

// addressOf leads to a node that can use the pool, if there is one.
export function addressOf(p: Pool): string {
	const [first, ...others] = p.nodes ?? []
	const node = p.cluster ? first?.problem && others.find(n => !n.problem)?.node : homeOf(p)
	return on(node || undefined, to("storage", "pools", p.name))
}

export function troubleOf(p: Pool): string | undefined {
	const degraded = p["degraded-volumes"]
	if (p.problem) return p.problem
	if (degraded) return degraded === 1 ? "a volume lacks a copy" : `${count(degraded)} volumes lack a copy`
	return p.warning
}

export const Fill = ({pool: p}: {pool: Pool}) =>
	p.size > 0 && (
		<span class="fill">
			<meter min={0} max={p.size} high={0.85 * p.size} value={p.size - p.free} aria-label={`Used of ${p.name}`} />
			{percent((100 * (p.size - p.free)) / p.size)} of {size(p.size)}
		</span>
	)

const kindOf = (p: Pool): string =>
	join(
		p.cluster ? "shared by all nodes" : "of one node",
		(p.copies ?? 0) > 1 && `${p.copies} copies`,
		p.encrypted && "encrypted",
	)

const order = (a: Pool, b: Pool): number =>
	+!!b.cluster - +!!a.cluster || byName(a.name, b.name) || byName(homeOf(a) ?? "", homeOf(b) ?? "")

export const AllPools = () => (
	<Section title="Pools">
		<Await from={useAllPools()}>
			{({all, missing}) => (
				<>
					<Missing what="own pools" nodes={missing} />
					<Table
						head={["Pool", "Kind", "Used", "Volumes", "Nodes"]}
						none={noPool}
						rows={all.toSorted(order).map(p => [
							<a href={addressOf(p)} aria-label={join(p.name, homeOf(p))}>
								{p.name}
							</a>,
							kindOf(p),
							<>
								<Fill pool={p} />
								{!p.problem && troubleOf(p) && <div class="wrong">{troubleOf(p)}</div>}
							</>,
							!p.problem && count(p.volumes),
							<NodeStates
								states={p.nodes ?? []}
								shared={!!p.cluster}
								missing={missing}
								view={to("storage", "pools", p.name)}
							/>,
						])}
					/>
				</>
			)}
		</Await>
	</Section>
)

// FoundVolumes lists the volumes that have each word of a search in their name, their node or their VMs.
export function FoundVolumes({wanted}: {wanted: string}) {
	const volumes = useGathered(
		options => api("GET /v1/volumes", {...options, node: serving, query: {cluster: true}}),
		useEvents("changed"),
	)
	const words = wanted.toLowerCase().split(/\s+/)
	const matches = (v: Schema["Volume"]) =>
		!v.snapshot && words.every(w => [v.name, v.node, ...(v["used-by"] ?? [])].join(" ").toLowerCase().includes(w))
	return (
		<Section title="Volumes">
			<Await from={volumes}>
				{({all, missing}) => (
					<>
						<Missing what="volumes" nodes={missing} />
						<LongTable
							head={["Volume", "Node", "VM", "Size", "Used"]}
							none="No volume matches."
							all={all.filter(matches)}
							row={v => [
								<a href={on(v.node, to("storage", "pools", v.name.split("/")[0]!, v.name))}>{v.name}</a>,
								v.node ?? "all",
								v["used-by"]?.join(", "),
								size(v.size),
								size(v.used),
							]}
						/>
					</>
				)}
			</Await>
		</Section>
	)
}
