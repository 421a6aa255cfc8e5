// The networks of all nodes in one table.
import {api, type Schema, serving} from "../api"
import {Missing, slowly, useGathered} from "../cluster/lists"
import {type NodeState, NodeStates} from "../cluster/states"
import {count, join, to} from "../format"
import {on} from "../route"
import {useEvents} from "../ui/hooks"
import {Await, Section, Table} from "../ui/parts"
import {byName} from "../vm/inventory"

type Network = Schema["Network"]

const details = to("network", "node")

function kindOf(n: Network): string {
	if (n.nat) return `NAT, ${n.nat.subnet}`
	if (n.on) return `VLAN ${n["guest-vlan"]} on ${n.on}`
	return n.nodes?.some(s => s.uplinks) ? "switch with uplinks" : "isolated switch"
}

// stateOf reports uplinks that are down, and those that are missing although other nodes have some.
function stateOf(s: Schema["NetworkOnNode"], all: Schema["NetworkOnNode"][]): NodeState {
	const lacksUplink = !s.uplinks && all.some(other => other.uplinks)
	const down = s.down && `${s.down.join(", ")} ${s.down.length > 1 ? "carry" : "carries"} no traffic`
	const mtu = all.some(other => other.mtu !== s.mtu) && `MTU ${s.mtu}`
	return {node: s.node, note: join(...(s.addresses ?? []), mtu), problem: lacksUplink ? "it has no uplink" : down}
}

const statesOf = (namesakes: Network[]) => namesakes.flatMap(n => n.nodes ?? [])

export const addressOfNetwork = (namesakes: Network[]): string => on(statesOf(namesakes)[0]?.node, details)

export const hasTrouble = (namesakes: Network[]): boolean =>
	statesOf(namesakes).some((s, _, all) => stateOf(s, all).problem)

// row has the networks of one name: one that the cluster defines, or one for each node that defines it itself.
function row([name, namesakes]: [string, Network[]], missing: string[]) {
	const states = statesOf(namesakes)
	const shared = namesakes.some(n => n.cluster)
	return [
		<a href={addressOfNetwork(namesakes)}>{name}</a>,
		[...new Set(namesakes.map(kindOf))].join("; "),
		shared ? "all nodes" : "each node by itself",
		count(states.reduce((sum, s) => sum + s.ports, 0)),
		<NodeStates states={states.map(s => stateOf(s, states))} shared={shared} missing={missing} view={details} />,
	]
}

export const useAllNetworks = () =>
	useGathered(
		options => api("GET /v1/networks", {...options, node: serving, query: {cluster: true, brief: true}}),
		useEvents("settings"),
		slowly,
	)

export function AllNetworks() {
	const networks = useAllNetworks()
	return (
		<Section title="Networks">
			<Await from={networks}>
				{({all, missing}) => (
					<>
						<Missing what="own networks" nodes={missing} />
						<Table
							head={["Network", "Kind", "Defined for", "Ports", "Nodes"]}
							none="There is no network yet."
							rows={[...Map.groupBy(all, n => n.name)].sort(([a], [b]) => byName(a, b)).map(g => row(g, missing))}
						/>
					</>
				)}
			</Await>
		</Section>
	)
}
