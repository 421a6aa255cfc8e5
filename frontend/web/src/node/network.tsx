// Networks with what is plugged into them, and the node's NICs.

import {api, type Schema} from "../api"
import {Missing, useGathered} from "../cluster/lists"
import {dropped, size, to} from "../format"
import {here} from "../route"
import {isCluster, state} from "../state"
import {type Command, Commands, offered} from "../ui/commands"
import type {Form} from "../ui/form"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Buttons, Facts, Head, Hint, Section, Table, Wrong} from "../ui/parts"
import {capture, captureSources} from "./capture"
import {ping} from "./check"
import {NAT, natFields, noNAT} from "./nat"
import {AllNetworks} from "./networks"
import {renameNetwork} from "./renamenetwork"
import {type Entry, editEntry, entries, removeEntry} from "./settings"
import {linkOf, neighboursOf, vmOfPort, Wiring} from "./wiring"

const noUplinks = {uplinks: "", bond: "active-backup", "lacp-rate": "", "bond-hash": ""}
const blank = {
	name: "",
	on: "",
	...noUplinks,
	mtu: "",
	addresses: "",
	gateway: "",
	routes: "",
	dns: "",
	vlan: "",
	"node-vlan": "",
	roles: "",
	"allowed-sources": "",
	...noNAT,
}

const roles = ["management", "migration", "storage", "heartbeat", "guests"]

function uplinkFields(f: Form<typeof blank>, nics: Schema["NIC"][]) {
	const {bond} = f.values
	return (
		<>
			{f.several(
				"uplinks",
				"Uplinks",
				nics.map(n => [n.name, n.up ? n.name : `${n.name} (no link)`]),
				{
					help: nics.length
						? "Several form a bond, which prefers the one ticked first."
						: "No NIC is free. Make this network a VLAN on one that has uplinks.",
				},
			)}
			<div class="pair">
				{f.select("bond", "Bond mode", ["active-backup", ["lacp", "LACP"], ["static", "Static port channel"]], {
					onChange: () => f.set({"lacp-rate": "", "bond-hash": ""}),
				})}
				{bond === "lacp" && f.select("lacp-rate", "LACP rate", [["", "slow"], "fast"])}
				{bond !== "active-backup" && f.select("bond-hash", "Hash", [["", "layer3+4"], "layer2+3", "layer2"])}
			</div>
		</>
	)
}

// notWithNAT lists the keys that do not apply to a network with NAT.
const notWithNAT = [
	"on",
	"uplinks",
	"vlan",
	"node-vlan",
	"addresses",
	"gateway",
	"dns",
	"routes",
	"allowed-sources",
	"roles",
] as const

const ownFields = (f: Form<typeof blank>) => (
	<>
		{f.text("addresses", "Addresses of the node", {placeholder: "none, dhcp, slaac, or such as 192.168.1.5/24"})}
		<div class="pair">
			{f.text("gateway", "Gateway")}
			{f.text("dns", "DNS servers")}
		</div>
		{f.text("routes", "Static routes", {placeholder: "none, or such as 10.8.0.0/16 via 10.9.0.1"})}
		{f.text("allowed-sources", "Allowed sources", {
			placeholder: "anybody",
			help: "The addresses and subnets that may connect to this page and the API.",
		})}
		{f.several("roles", "Roles", roles, {help: `With none ticked: ${f.values.addresses ? "all" : "guests"}.`})}
	</>
)

const edit = (networks: Schema["Network"][], nics: Schema["NIC"][], old?: Entry) =>
	editEntry("networks", "network", old, blank, f => {
		const onlyNAT = !!f.values.nat && !notWithNAT.some(key => f.values[key])
		const parents = networks.filter(n => !n.on && !n.nat && n.name !== old?.name)
		return (
			<>
				{!onlyNAT &&
					f.select(
						"on",
						"Parent network",
						[["", "None: a switch of its own"], ...parents.map(n => [n.name, `A VLAN on ${n.name}`] as const)],
						{onChange: () => f.set({...noUplinks, "node-vlan": ""})},
					)}
				{!onlyNAT &&
					!f.values.on &&
					uplinkFields(
						f,
						nics.filter(n => !n.network || n.network === old?.name),
					)}
				{(f.values.nat || (!f.values.on && !f.values.uplinks && !f.values.addresses)) &&
					natFields(f as unknown as Form<typeof noNAT>, networks)}
				<div class="pair">
					{!onlyNAT &&
						f.number(
							f.values["node-vlan"] || (old?.["node-vlan"] && !f.values.on) ? "node-vlan" : "vlan",
							!f.values.on && f.values.addresses ? "VLAN of the node" : "VLAN",
							1,
							4094,
							f.values.on ? {required: true} : {placeholder: "untagged"},
						)}
					{f.number("mtu", "MTU", 1280, 9000, {placeholder: "1500"})}
				</div>
				{!onlyNAT && ownFields(f)}
				{old && <Hint>The change takes effect at once. One that cuts the node off is rolled back after 90 s.</Hint>}
			</>
		)
	})

const traffic = (t: Schema["Traffic"]) => [size(t["bytes-received"]), size(t["bytes-sent"]), dropped(t)]
// The switch counts what the outside sends to it; the page shows what the uplinks receive.
const reversed = (t: Schema["Traffic"]): Schema["Traffic"] => ({
	...t,
	"bytes-received": t["bytes-sent"],
	"bytes-sent": t["bytes-received"],
})
const trafficHead = ["Received", "Sent", "Dropped"]

function owner(port: Schema["Port"]) {
	const vm = vmOfPort(port)
	return vm ? <a href={to("vms", vm)}>{vm}</a> : port.name
}

const Bond = ({bond: b}: {bond: Schema["Bond"]}) => (
	<>
		<Hint>
			Bond:{" "}
			{b.mode === "lacp"
				? `LACP at the ${b["lacp-rate"]} rate, hashed by ${b.hash}`
				: b.mode === "static"
					? `static port channel, hashed by ${b.hash}`
					: b.mode}
			.{b.fallback && " No LACP partner answers: it works as active-backup."}
		</Hint>
		<Table
			head={["Uplink", "State", "LACP partner", ...trafficHead]}
			rows={b.members.map(({nic, state, partner: p, traffic: t}) => [
				nic,
				state,
				p && `${p.system}, key ${p.key}, port ${p.port}`,
				...traffic(t),
			])}
		/>
	</>
)

interface PortsProps {
	network: Schema["Network"]
	entry?: Entry
	whole?: Schema["Network"] // with the parts of all members, if the cluster defines it
}

const Ports = ({network: n, entry, whole}: PortsProps) => (
	<>
		<Hint>
			{n["guest-vlan"] && `VLAN ${n["guest-vlan"]}${n.on ? ` on ${n.on}` : ""}. `}MTU {n.mtu}.{" "}
			{n.uplinks.length
				? `Uplinks: ${n.uplinks.join(", ")}.`
				: !n.nat && "It has no uplink: its VMs reach only each other."}
			{n.addresses && ` The node has ${n.addresses.join(", ")}.`}
		</Hint>
		<Wrong>
			{!n.uplinks.length && entry?.uplinks && `Its uplinks are missing, or another network has them: ${entry.uplinks}.`}
		</Wrong>
		{entry && (
			<Facts
				list={[
					["Roles", entry.roles || (entry.addresses ? "all" : "guests")],
					["VLAN of the node", !n["guest-vlan"] && (entry["node-vlan"] || entry.vlan)],
					["Gateway", n.gateways?.join(", ") ?? entry.gateway],
					["Static routes", n.routes?.join(", ")],
					["DNS servers", n.dns?.join(", ") ?? entry.dns],
					["Allowed sources", n["allowed-sources"]?.join(", ")],
				]}
			/>
		)}
		{n.nat && <NAT nat={n.nat} whole={whole?.nat} />}
		<Table
			head={["Port", "Link", ...trafficHead]}
			none="Nothing is plugged in."
			rows={[
				...n.ports.map(p => [owner(p), p.up ? "up" : "down", ...traffic(p.traffic)]),
				...(n.uplinks.length && !n.on ? [["uplinks", "", ...traffic(reversed(n.outside))]] : []),
			]}
		/>
		{n.bond && <Bond bond={n.bond} />}
	</>
)

const loadNetworks = () => Promise.all([api("GET /v1/networks"), api("GET /v1/nics")])

export const networkCommands = (): Command[] =>
	offered<Command>([{label: "New network", run: async () => edit(...(await loadNetworks()))}])

export function NetworkView({path: [tab = ""]}: {path: string[]}) {
	useEvents("polled")
	return (
		<>
			<Head title="Network">
				{isCluster() && <span class="sum">of {tab ? state.node?.name : "all nodes"}</span>}
				{isCluster() && (
					<a href={tab ? here("network") : here("network", "node")}>{tab ? "All nodes" : "Ports and NICs"}</a>
				)}
				<Commands all={networkCommands()} />
			</Head>
			{isCluster() && !tab ? <AllNetworks /> : <NetworksOfNode />}
		</>
	)
}

function NetworksOfNode() {
	const changes = useEvents("settings")
	const now = useLoad(loadNetworks, [changes], 5000)
	const defined = useLoad(() => entries("networks"), [changes]).data
	// A NAT network's leases and forwards may be on any node. An older one lists only its own.
	const needsAll = isCluster() && !!now.data?.[0].some(n => n.nat)
	const everywhere = useGathered(
		async options => (needsAll ? api("GET /v1/networks", {...options, query: {cluster: true}}) : []),
		`${changes} ${needsAll}`,
	)
	return (
		<>
			<Missing what="NAT leases" nodes={everywhere.data?.missing} />
			<Await from={now}>
				{([networks, nics]) => (
					<>
						{networks.length > 0 && <Wiring networks={networks} nics={nics} />}
						{networks.map(n => {
							const entry = defined?.find(e => e.name === n.name)
							return (
								<Section
									key={n.name}
									title={n.name}
									actions={
										entry ? (
											<Buttons>
												{entry.scope && <span class="tag">all nodes</span>}
												{n.addresses && (
													<Admin label={`Ping on ${n.name}`} run={() => ping(n)}>
														Ping
													</Admin>
												)}
												{captureSources(n).length > 0 && (
													<Admin label={`Capture on ${n.name}`} run={() => capture(n)}>
														Capture
													</Admin>
												)}
												<Admin label={`Edit ${n.name}`} run={() => edit(networks, nics, entry)}>
													Edit
												</Admin>
												<Admin label={`Rename ${n.name}`} run={() => renameNetwork(n.name)}>
													Rename
												</Admin>
												<Admin
													label={`Delete ${n.name}`}
													run={() =>
														removeEntry(
															"networks",
															"network",
															n.name,
															n.addresses
																? `The node can no longer be reached at ${n.addresses.join(", ")}.`
																: n.on
																	? `${n.on} keeps the uplinks.`
																	: "Its uplinks become free.",
														)
													}
												>
													Delete
												</Admin>
											</Buttons>
										) : (
											defined && <span class="hint">is being removed</span>
										)
									}
								>
									<Ports
										network={n}
										entry={entry}
										whole={everywhere.data?.all.find(x => x.cluster && x.name === n.name)}
									/>
								</Section>
							)
						})}
						{!networks.length && <p class="none">There is no network yet.</p>}
						<Section title="NICs of the node">
							<Table
								head={["Name", "MAC address", "Link", "Driver", "Uplink of", "LLDP neighbour"]}
								none="No driver has found a NIC in this machine."
								rows={nics.map(n => [n.name, n.mac, linkOf(n), n.driver, n.network, neighboursOf(n)])}
							/>
						</Section>
					</>
				)}
			</Await>
		</>
	)
}
