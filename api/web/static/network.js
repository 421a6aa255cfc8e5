// Networks with what is plugged into them, and the machine's cards.
import {fill, h, link, table} from "./dom.js"
import {get} from "./api.js"
import {count, size} from "./format.js"
import {say} from "./talk.js"

export function networkView() {
	const place = h("div")
	const load = async () => {
		try {
			const [networks, nics] = await Promise.all([get("networks"), get("nics")])
			fill(place, networks.map(network), !networks.length && h("p", {class: "none"}, "No network is defined. Name one under networks in ringo.yaml."),
				h("section", null, h("h2", null, "NICs of the machine"), table(["Name", "Address", "Link", "Driver", "Uplink of", "Cable leads to"],
					nics.map(n => [n.name, n.mac, n.up ? "up" : "down", n.driver, n.network ?? "", (n.neighbours ?? []).map(neighbour).join("; ")]), "No driver has found a NIC in this machine.")))
		} catch (e) {
			say(e)
		}
	}
	load()
	const timer = setInterval(() => { if (!document.hidden) load() }, 5000)
	return {title: "Network", close: () => clearInterval(timer), element: h("div", null, h("div", {class: "head"}, h("h1", null, "Network")), place)}
}

// neighbour is what a switch says of itself and of the port there.
const neighbour = o => `${o.name ?? o.chassis}, port ${o.port}${o.vlan ? `, VLAN ${o.vlan}` : ""}`

const traffic = t => [size(t["bytes-received"]), size(t["bytes-sent"]), count(t.dropped)]

// partner is the sender of the LACPDUs that an uplink gets.
const partner = p => p ? `${p.system}, key ${p.key}, port ${p.port}` : ""

function bond(b) {
	const how = b.mode === "lacp" ? `LACP at the ${b["lacp-rate"]} rate, hashed by ${b.hash}` : b.mode
	return h("div", null, h("p", {class: "hint"}, `Bond: ${how}.`, b.fallback && " No LACP partner answers: it works as active-backup."),
		table(["Uplink", "State", "LACP partner", "Received", "Sent", "Lost"], b.members.map(m => [m.nic, m.state, partner(m.partner), ...traffic(m.traffic)])))
}

function network(n) {
	const owner = p => {
		const vm = p.name.slice(0, p.name.lastIndexOf("/"))
		return vm ? link(vm, "vms", vm) : p.name
	}
	return h("section", null, h("h2", null, n.name), h("p", {class: "hint"}, `Packets of at most ${n.mtu} bytes. `,
		n.uplinks.length ? `Reaches the outside by ${n.uplinks.join(", ")}.` : "It has no uplink: its VMs reach only each other.",
		n.addresses && ` The node has ${n.addresses.join(", ")}.`),
	table(["Plugged in", "Link", "Received", "Sent", "Lost"], [
		...n.ports.map(p => [owner(p), p.up ? "up" : "down", ...traffic(p.traffic)]),
		...n.uplinks.length ? [["the outside", "", ...traffic(n.outside)]] : [],
	], "Nothing is plugged in."), n.bond && bond(n.bond))
}
