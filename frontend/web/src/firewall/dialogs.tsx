// The dialogs of firewall groups, their rules, address sets and the test.

import {reportChange} from "../access/change"
import {api, type Schema, serving} from "../api"
import {words} from "../format"
import * as offers from "../offers"
import {here} from "../route"
import {changed, state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Hint} from "../ui/parts"

export type Group = Schema["FirewallGroupStatus"]
export type Rule = Schema["FirewallRule"]
export type Direction = "in" | "out"

// stored reports a change, without the warnings about tags, which the view shows. It knows them by their first word,
// because the API gives a warning no kind. If their wording changes, they are only shown twice.
function stored({warnings}: Schema["Applied"]): void {
	reportChange({warnings: warnings?.filter(w => !w.startsWith("tag:"))})
	changed("settings")
}

// save stores a change of a group. It fails if somebody else has changed the
// group since the page loaded it.
const save = ({name, version, tags, priority, log, in: inbound, out}: Group, change: Partial<Group>) =>
	api("PUT /v1/firewall/groups/{name}", {
		name,
		version,
		body: {name, tags, priority, log, in: inbound, out, ...change},
	}).then(stored)

export const editGroup = (old?: Group) =>
	dialog({
		title: old ? `Edit the firewall group ${old.name}` : "New firewall group",
		yes: old ? "Save" : "Create",
		values: {
			name: old?.name ?? "",
			tags: old?.tags?.join(", ") ?? "",
			priority: String(old?.priority ?? ""),
			log: !!old?.log,
		},
		body: f => (
			<>
				{!old && f.text("name", "Name", asName)}
				{f.text("tags", "Tags", {
					offer: offers.tags,
					placeholder: "none",
					help: "It applies to all NICs of the VMs with one of them, and to the NICs that name it.",
				})}
				{f.number("priority", "Priority", 0, 1000, {
					placeholder: "0",
					help: "Of a NIC's groups, those with a higher one come first.",
				})}
				{f.check("log", "Log some of the dropped packets")}
			</>
		),
		async submit({name, tags, priority, log}) {
			const keys = {tags: words(tags), priority: Number(priority) || undefined, log}
			if (old) return save(old, keys)
			stored(await api("POST /v1/firewall/groups", {body: {name, ...keys}}))
			location.hash = here("firewall", name)
		},
	})

export const deleteGroup = ({name, vms = []}: Group) =>
	warn(
		`Delete the firewall group ${name}?`,
		vms.length ? `These VMs lose its rules: ${vms.join(", ")}.` : "It applies to no VM.",
		"Delete",
		async () => {
			stored(await api("DELETE /v1/firewall/groups/{name}", {name}))
			location.hash = here("firewall")
		},
	)

// ServicePicker offers the names of well-known ports.
function ServicePicker({pick}: {pick(name: string): void}) {
	const services = useLoad(() => api("GET /v1/firewall")).data?.services ?? []
	return (
		<select
			aria-label="Add a named service"
			onChange={e => {
				pick(e.currentTarget.value)
				e.currentTarget.value = ""
			}}
		>
			<option value="">Add a named service…</option>
			{services.map(s => (
				<option value={s.name}>
					{s.name}: {s.ports.join(", ")}
				</option>
			))}
		</select>
	)
}

// editRule changes the rule at an index, or adds one.
export function editRule(g: Group, direction: Direction, at?: number) {
	const others = [...(g[direction] ?? [])],
		old = at === undefined ? undefined : others.splice(at, 1)[0],
		peer = direction === "in" ? "from" : "to"
	return dialog({
		title: `${old ? "Edit an" : "New"} ${direction}bound rule of ${g.name}`,
		yes: old ? "Save" : "Add",
		values: {
			action: old?.deny ? "deny" : "allow",
			services: (old?.allow ?? old?.deny)?.join(", ") ?? "",
			peers: old?.[peer]?.join(", ") ?? "",
			comment: old?.comment ?? "",
			position: String((at ?? others.length) + 1),
		},
		body: f => (
			<>
				<div class="pair">
					{f.select("action", "Action", [
						["allow", "Allow"],
						["deny", "Deny"],
					])}
					{f.number("position", "Position", 1, others.length + 1, {required: true})}
				</div>
				{f.text("services", "Services", {
					required: true,
					field: f.values.action,
					placeholder: "such as https, tcp/8443, udp/5000-5010, ping or any",
				})}
				<ServicePicker pick={name => f.set({services: [...new Set([...words(f.values.services), name])].join(", ")})} />
				{f.text("peers", direction === "in" ? "From" : "To", {
					field: peer,
					placeholder: "any",
					help: "Addresses, subnets, address sets, or tag:NAME for the allowed IP addresses of the VMs with that tag.",
				})}
				{f.text("comment", "Comment")}
				{!old && !others.length && (
					<Hint>
						With the first rule, {direction}bound connections that no rule allows are dropped, also open ones.
					</Hint>
				)}
			</>
		),
		submit(v) {
			const rule: Rule = {
					[v.action]: words(v.services),
					[peer]: v.peers.trim() ? words(v.peers) : undefined,
					comment: v.comment,
				},
				index = +v.position - 1
			return save(g, {[direction]: [...others.slice(0, index), rule, ...others.slice(index)]})
		},
	})
}

// moveRule swaps a rule with the next one.
export function moveRule(g: Group, direction: Direction, at: number) {
	const rules = [...(g[direction] ?? [])]
	rules.splice(at + 1, 0, ...rules.splice(at, 1))
	return save(g, {[direction]: rules})
}

export const removeRule = (g: Group, direction: Direction, at: number) =>
	warn(
		`Remove ${direction}bound rule ${at + 1} of ${g.name}?`,
		g[direction]?.length === 1
			? `It is the last one, so the group no longer drops ${direction}bound connections.`
			: "Open connections that no other rule allows are cut.",
		"Remove",
		() => save(g, {[direction]: g[direction]?.filter((_, i) => i !== at)}),
	)

export const editSet = (old?: Schema["AddressSetStatus"]) =>
	dialog({
		title: old ? `Edit the address set ${old.name}` : "New address set",
		yes: old ? "Save" : "Create",
		values: {name: old?.name ?? "", addresses: old?.addresses.join("\n") ?? ""},
		body: f => (
			<>
				{!old && f.text("name", "Name", asName)}
				{f.area("addresses", "Addresses", 6, {required: true, placeholder: "192.0.2.7\n2001:db8::/64"})}
			</>
		),
		submit({name, addresses}) {
			const body = {name, addresses: words(addresses)}
			return (
				old
					? api("PUT /v1/firewall/address-sets/{name}", {name, version: old.version, body})
					: api("POST /v1/firewall/address-sets", {body})
			).then(stored)
		},
	})

export const deleteSet = (name: string) =>
	warn(`Delete the address set ${name}?`, "No rule may name it.", "Delete", () =>
		api("DELETE /v1/firewall/address-sets/{name}", {name}).then(stored),
	)

// testPacket shows the verdict in its dialog, which stays open for the next packet.
export const testPacket = (vms: string[]) =>
	dialog({
		title: "Test a connection",
		yes: "Test",
		stays: true,
		values: {vm: vms[0] ?? "", nic: "0", direction: "in", service: "", peer: "", asked: "", verdict: ""},
		body(f) {
			const {asked, verdict, ...probe} = f.values
			return (
				<>
					<div class="pair">
						{f.select("vm", "VM", vms, {required: true})}
						{f.number("nic", "NIC", 0, 7, {required: true})}
					</div>
					{f.select("direction", "Direction", [
						["in", "Inbound: to the VM"],
						["out", "Outbound: from the VM"],
					])}
					<div class="pair">
						{f.text("service", "Service", {required: true, placeholder: "tcp/22"})}
						{f.text("peer", probe.direction === "in" ? "From" : "To", {required: true, placeholder: "an IP address"})}
					</div>
					<p role="status">
						{asked === JSON.stringify(probe) ? (
							<strong>{verdict}</strong>
						) : (
							<span class="hint">No packet is sent.</span>
						)}
					</p>
				</>
			)
		},
		async submit({asked: _, verdict: __, ...probe}, f) {
			const {vm, nic, direction, service, peer} = probe
			const x = await api("GET /v1/vms/{name}/firewall-verdict", {
				name: vm,
				node: state.vms.has(vm) ? undefined : serving,
				query: {nic: +nic, direction: direction as Direction, service, peer: peer.trim()},
			})
			f.set({asked: JSON.stringify(probe), verdict: `${x.allowed ? "Allowed" : "Dropped"}: ${x.reason}.`})
		},
	})
