// What the owner of some VMs does without seeing pools, networks and backup targets.

import {any, api, finished, type Schema, serving} from "../api"
import {isTemplate, lines, moment, size, to, words} from "../format"
import {changed, poll, state, visit} from "../state"
import {sharePrefix} from "../storage/library"
import {dialog} from "../ui/dialog"
import {asName} from "../ui/form"
import {say} from "../ui/notes"
import {Facts, Hint} from "../ui/parts"
import {allVMs} from "./inventory"
import {ranges} from "./schema"
import {memoryStep} from "./settings"

type VM = Schema["VM"]

export const Usage = ({quota, used}: Schema["QuotaUsage"]) => (
	<Facts
		list={[
			["vCPUs", `${used.vcpus ?? 0} of ${quota.vcpus}`],
			["Memory", `${size(used.memory ?? 0)} of ${size(quota.memory ?? 0)}`],
			["Space", `${size(used.space ?? 0)} of ${size(quota.space ?? 0)}`],
		]}
	/>
)

// createOwn makes a VM from a template, within the quota.
export async function createOwn(from?: string): Promise<void> {
	const [usage] = await Promise.all([api("GET /v1/session/quota"), poll()])
	const templates = allVMs().filter(isTemplate),
		networks = usage.quota.networks ?? [],
		tags = state.session?.tags ?? []
	if (!usage.quota.vcpus) throw new Error("You have no quota for new VMs. Ask an administrator.")
	if (!templates[0]) throw new Error("No template has one of your tags. Ask an administrator.")
	const nodes = state.cluster?.members.filter(m => !m.witness && !m.problem && !m.away).map(m => m.name) ?? []
	const valuesOf = (name: string) => {
		const template = templates.find(t => t.name === name)!
		const node = [template.node, state.node?.name ?? ""].find(n => nodes.includes(n)) ?? nodes[0] ?? ""
		return {from: name, node, vcpus: String(template.vcpus), memory: template.memory}
	}
	let name = "",
		node = serving
	const done = await dialog({
		title: "New VM",
		yes: "Create",
		values: {
			name: "",
			...valuesOf(from ?? templates[0].name),
			disk: 0,
			network: networks[0] ?? "none",
			tag: tags[0] ?? "",
			user: "",
			password: "",
			keys: "",
			address: "",
			gateway: "",
			dns: "",
			start: true,
		},
		body: f => (
			<>
				{f.text("name", "Name", asName)}
				{f.select(
					"from",
					"Template",
					templates.map(t => t.name),
					{onChange: name => f.set(valuesOf(name))},
				)}
				{nodes.length > 1 && f.select("node", "Node", nodes)}
				<div class="pair">
					{f.number("vcpus", "vCPUs", ...ranges.vcpus, {required: true})}
					{f.size("memory", "Memory", memoryStep, {required: true})}
					{f.size("disk", "Disk size", 4096, {placeholder: "as template"})}
					{f.select("network", "Network", [...networks, ["none", "No NIC"]])}
				</div>
				{tags.length > 1 && f.select("tag", "Tag", tags)}
				<div class="pair">
					{f.text("user", "User", {placeholder: "as in the template", autocomplete: "off"})}
					{f.text("password", "Password", {type: "password", autocomplete: "new-password"})}
				</div>
				{f.area("keys", "SSH public keys", 2, {field: "ssh-keys"})}
				{f.text("address", "IP address", {placeholder: "DHCP, or such as 192.168.1.7/24"})}
				{f.values.address && (
					<div class="pair">
						{f.text("gateway", "Gateway")}
						{f.text("dns", "DNS servers")}
					</div>
				)}
				{f.check("start", "Start now")}
				<fieldset>
					<legend>Quota in use</legend>
					<Usage {...usage} />
				</fieldset>
			</>
		),
		async submit(v) {
			// Without a choice, the node that serves the page finds the template.
			node = nodes.length > 1 ? v.node : serving
			name = v.name
			const {id} = await api("POST /v1/vms/{name}/provision", {
				name: v.from,
				node,
				body: {
					name,
					vcpus: +v.vcpus,
					memory: v.memory,
					disk: v.disk,
					network: v.network,
					tags: [v.tag],
					start: v.start,
					user: v.user.trim(),
					password: v.password,
					"ssh-keys": lines(v.keys),
					...(v.address && {address: words(v.address), gateway: words(v.gateway), dns: words(v.dns)}),
				},
			})
			await finished(id, node)
		},
	})
	if (!done) return
	await poll()
	if (node) visit(node, to("vms", name))
	else location.hash = to("vms", name)
}

export async function insertOwn({name}: VM, drive: number): Promise<void> {
	const media = await api("GET /v1/vms/{name}/media", {name})
	if (!media[0]) throw new Error("There is no ISO in a pool or on a share. Ask an administrator.")
	await dialog({
		title: `Insert into CD drive ${drive} of ${name}`,
		yes: "Insert",
		values: {volume: media[0]},
		body: f => f.select("volume", "ISO", media),
		submit: ({volume}) =>
			api("PUT /v1/vms/{name}/cdroms/{drive}", {
				name,
				drive,
				body: volume.startsWith(sharePrefix) ? {share: volume.slice(sharePrefix.length)} : {volume},
				version: any,
			}).then(() => changed("edited")),
	})
}

export async function restoreInPlace({name}: VM): Promise<void> {
	const all = await api("GET /v1/vms/{name}/backups", {name})
	if (!all.length) throw new Error(`No backup of ${name} was found on a backup target.`)
	if (
		await dialog({
			title: `Restore ${name}?`,
			yes: "Restore",
			danger: true,
			values: {chosen: "0"},
			body: f => (
				<>
					{f.select(
						"chosen",
						"Backup",
						all.map((b, i) => [String(i), `${moment(b.made)}, on ${b.target}${b.damage ? ", damaged" : ""}`] as const),
					)}
					{all[+f.values.chosen]?.notes && <p class="long">{all[+f.values.chosen]?.notes}</p>}
					<Hint>The VM gets the definition and the disks of the backup. Its present disks go to the trash.</Hint>
				</>
			),
			async submit(v) {
				const {id: backup, target} = all[+v.chosen]!
				await finished((await api("POST /v1/vms/{name}/restore", {name, body: {backup, target}})).id)
			},
		})
	)
		say(`${name} is restored.`)
}
