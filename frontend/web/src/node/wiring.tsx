// A diagram of a node's switches: what is plugged into each, and where its uplinks lead.
import type {Schema} from "../api"
import {count, join, to} from "../format"
import {Section} from "../ui/parts"

type Network = Schema["Network"]
type NIC = Schema["NIC"]

const named = 6 // VMs of a network

// vmOfPort returns "" for a port that is no VM's. A VM's port is called VM/NUMBER.
export const vmOfPort = ({name}: Schema["Port"]): string => name.slice(0, Math.max(0, name.lastIndexOf("/")))

export const linkOf = ({up, speed}: NIC): string =>
	up ? join("up", speed && (speed < 1000 ? `${speed} Mbit/s` : `${speed / 1000} Gbit/s`)) : "down"

export const neighboursOf = (n: NIC): string | undefined =>
	n.neighbours?.map(o => join(o.name ?? o.chassis, `port ${o.port}`, o.vlan && `VLAN ${o.vlan}`)).join("; ")

function PortGroup({network: n}: {network: Network}) {
	const vms = [...new Set(n.ports.map(vmOfPort))].filter(Boolean)
	return (
		<li>
			<div>
				<b>{n.name}</b> <small>{n["guest-vlan"] && `VLAN ${n["guest-vlan"]}`}</small>
				{n.addresses && <div>The node: {n.addresses.join(", ")}</div>}
				<div>
					{vms.slice(0, named).map((vm, i) => (
						<>
							{i > 0 && ", "}
							<a href={to("vms", vm)}>{vm}</a>
						</>
					))}
					{vms.length > named && ` and ${count(vms.length - named)} more`}
					{!vms.length && <small>No VM</small>}
				</div>
			</div>
		</li>
	)
}

function Uplink({name, nic, bond}: {name: string; nic?: NIC; bond?: Schema["Bond"]}) {
	const role = bond && bond.members.length > 1 && bond.members.find(m => m.nic === name)?.state
	return (
		<li class={nic?.up ? undefined : "down"}>
			<div>
				<b>{name}</b> <small class={nic?.up ? undefined : "wrong"}>{nic ? join(linkOf(nic), role) : "missing"}</small>
				<div>{nic && neighboursOf(nic)}</div>
			</div>
		</li>
	)
}

function Switch({network: n, all, nics}: {network: Network; all: Network[]; nics: NIC[]}) {
	return (
		<div class="wiring">
			<ul class="inside" aria-label={`Networks on the switch ${n.name}`}>
				{[n, ...all.filter(other => other.on === n.name)].map(x => (
					<PortGroup key={x.name} network={x} />
				))}
			</ul>
			<div class="switch">
				<b>{n.name}</b>
				<span>{join(n.nat ? "NAT" : "switch", n.uplinks.length > 1 && n.bond?.mode)}</span>
			</div>
			<ul class="outside" aria-label={`Uplinks of the switch ${n.name}`}>
				{n.uplinks.map(name => (
					<Uplink key={name} name={name} nic={nics.find(nic => nic.name === name)} bond={n.bond} />
				))}
				{!n.uplinks.length && (
					<li class={n.nat?.via ? undefined : "absent"}>
						<div>{n.nat?.via ? `Out through the network ${n.nat.via}` : <small>No way out</small>}</div>
					</li>
				)}
			</ul>
		</div>
	)
}

export const Wiring = ({networks, nics}: {networks: Network[]; nics: NIC[]}) => (
	<Section title="Diagram">
		{networks
			.filter(n => !n.on)
			.map(n => (
				<Switch key={n.name} network={n} all={networks} nics={nics} />
			))}
	</Section>
)
