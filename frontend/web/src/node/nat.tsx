// The NAT of a network: its part of the form, and its leases and forwards.
import type {Schema} from "../api"
import {to} from "../format"
import {state} from "../state"
import type {Form} from "../ui/form"
import {Facts, Table, Wrong} from "../ui/parts"

export const noNAT = {nat: "", "nat-via": "", forwards: ""}

// mayBeWayOut tells whether a network can be the egress of a NAT. It needs an
// address of the node, and the role management or guests.
const mayBeWayOut = (n: Schema["Network"]): boolean =>
	!!n.addresses && !!n.roles?.some(role => role === "management" || role === "guests")

// natFields returns the NAT fields of the form, for a network without uplinks
// and addresses.
export function natFields(f: Form<typeof noNAT>, networks: Schema["Network"][]) {
	return (
		<>
			{f.text("nat", "NAT subnet", {
				placeholder: "none, or such as 192.168.50.0/24",
				help: "Its VMs get DHCP, DNS, and a way out through the node's address.",
			})}
			{Object.keys(noNAT).some(key => f.values[key as keyof typeof noNAT]) && (
				<>
					{f.select("nat-via", "Way out", [
						["", "The management network"],
						...networks.filter(mayBeWayOut).map(n => n.name),
					])}
					{f.text("forwards", "Port forwards", {placeholder: "none, or such as tcp/2222=web:22, udp/53=192.168.50.10"})}
				</>
			)}
		</>
	)
}

// forwardRow describes a forward. If its VM is not on this node, whole may know on which other node it is.
function forwardRow(f: Schema["NATForward"], whole?: Schema["NAT"]) {
	if (f.target) return [f.forward, f.target, f.accepted]
	const there = whole?.forwards.find(x => x.forward === f.forward && x.target && x.node !== state.node?.name)
	if (there) return [f.forward, `${there.target} on ${there.node}`, there.accepted]
	return [f.forward, "the network has no such VM on this node", f.accepted]
}

export const NAT = ({nat: n, whole}: {nat: Schema["NAT"]; whole?: Schema["NAT"]}) => (
	<>
		<Wrong>{!n.addresses && "Its VMs have no way out: the node has no IPv4 address for them."}</Wrong>
		<Facts
			list={[
				["NAT", `${n.subnet}, gateway ${n.gateway}`],
				["Way out", n.addresses && `${n.via}, as ${n.addresses.join(", ")}`],
				["Domain", n.domain],
				[
					"DNS",
					`forwards to ${n.dns.servers?.join(", ") ?? "no server"}; ${n.dns.queries} queries, ${n.dns.failed} failed, ${n.dns.dropped} dropped`,
				],
				["Connections", `${n.connections} of ${n["max-connections"]}`],
				[
					"Dropped packets",
					Object.entries(n.drops ?? {})
						.map(([reason, count]) => `${count} ${reason}`)
						.join(", "),
				],
			]}
		/>
		<Table
			head={["Lease", "VM", "MAC address", "Origin", "State"]}
			none="No VM has a lease."
			rows={n.leases.map(l => [
				l.address ?? "none left",
				l.vm && <a href={to("vms", l.vm)}>{l.vm}</a>,
				l.mac,
				l.origin,
				l.state,
			])}
		/>
		{n.forwards.length > 0 && (
			<Table head={["Port forward", "Target", "Connections so far"]} rows={n.forwards.map(f => forwardRow(f, whole))} />
		)}
	</>
)
