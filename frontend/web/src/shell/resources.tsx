// The pools and the networks of the cluster, in the place of the tree's VMs.
import {percent} from "../format"
import {addressOfNetwork, hasTrouble, useAllNetworks} from "../node/networks"
import {addressOf, homeOf, troubleOf, useAllPools} from "../storage/all"
import {Await} from "../ui/parts"
import {byName} from "../vm/inventory"

interface Leaf {
	name: string
	address: string
	note?: string
	troubled: boolean
}

function Leaves({all, wanted}: {all: Leaf[]; wanted: string}) {
	const found = all.filter(x => x.name.toLowerCase().includes(wanted.trim().toLowerCase()))
	if (!found.length) return <p class="none">{all.length ? "Nothing matches." : "There is none yet."}</p>
	return (
		<ul>
			{found
				.toSorted((a, b) => byName(a.name, b.name))
				.map(x => (
					<li class="leaf">
						<span
							class={`dot ${x.troubled ? "crashed" : "running"}`}
							role="img"
							aria-label={x.troubled ? "has a problem" : "healthy"}
						/>
						<a href={x.address}>{x.name}</a>
						<small>{x.note}</small>
					</li>
				))}
		</ul>
	)
}

export const PoolLeaves = ({wanted}: {wanted: string}) => (
	<Await from={useAllPools()}>
		{({all}) => (
			<Leaves
				wanted={wanted}
				all={all.map(p => ({
					name: homeOf(p) ? `${p.name} on ${homeOf(p)}` : p.name,
					address: addressOf(p),
					note: p.size ? percent((100 * (p.size - p.free)) / p.size) : undefined,
					troubled: !!troubleOf(p) || !!p.nodes?.some(n => n.problem),
				}))}
			/>
		)}
	</Await>
)

export const NetworkLeaves = ({wanted}: {wanted: string}) => (
	<Await from={useAllNetworks()}>
		{({all}) => (
			<Leaves
				wanted={wanted}
				all={[...Map.groupBy(all, n => n.name)].map(([name, namesakes]) => ({
					name,
					address: addressOfNetwork(namesakes),
					troubled: hasTrouble(namesakes),
				}))}
			/>
		)}
	</Await>
)
