// High availability of a VM: its priority and its placement rules.

import {any, api, type Schema} from "../api"
import {join} from "../format"
import * as offers from "../offers"
import {poll, state} from "../state"
import {dialog, warn} from "../ui/dialog"
import type {Form} from "../ui/form"
import {Admin, Facts, Hint, Section} from "../ui/parts"

type Protection = Schema["Protect"]

const valuesOf = (p: Protection) => ({
	priority: String(p.priority ?? 0),
	nodes: p.nodes ?? [],
	strict: !!p.strict,
	together: p.together ?? "",
	apart: p.apart ?? "",
	site: p.site ?? "",
})
type Values = ReturnType<typeof valuesOf>

// What is not set is left out, since an older node of the cluster refuses the fields that it does not know.
const protectionOf = (v: Values): Protection => ({
	priority: +v.priority,
	together: v.together || undefined,
	apart: v.apart || undefined,
	site: v.site || undefined,
	...(v.nodes.length > 0 && {nodes: v.nodes, strict: v.strict}),
})

function fields(f: Form<Values>) {
	const {nodes} = f.values,
		members = state.cluster?.members.filter(m => !m.witness) ?? []
	return (
		<>
			{f.number("priority", "Priority", -1000, 1000, {help: "VMs with a higher one are restarted first."})}
			<fieldset class="nodes">
				<legend>Preferred nodes</legend>
				{[...new Set([...members.map(m => m.name), ...nodes])].map(name => (
					<label key={name} class="check">
						<input
							type="checkbox"
							checked={nodes.includes(name)}
							onChange={e => f.set({nodes: e.currentTarget.checked ? [...nodes, name] : nodes.filter(n => n !== name)})}
						/>
						<span>{name}</span>
					</label>
				))}
			</fieldset>
			{nodes.length > 0 && f.check("strict", "Never run on another node")}
			{f.text("together", "Affinity group", {
				offer: offers.groups("together"),
				help: "VMs of a group run on one node where possible.",
			})}
			{f.text("apart", "Anti-affinity group", {
				offer: offers.groups("apart"),
				help: "VMs of a group run on different nodes where possible.",
			})}
			{members.some(m => m.site) && f.text("site", "Preferred site", {offer: offers.sites})}
		</>
	)
}

export const protect = ({name, node}: {name: string; node?: string}) =>
	dialog({
		title: `Make ${name} an HA VM`,
		yes: "Protect",
		values: valuesOf({}),
		body: f => (
			<>
				<p>The cluster restarts it on another node if its node fails. All nodes must reach its disks.</p>
				{fields(f)}
			</>
		),
		submit: v =>
			api("POST /v1/vms/{name}/protect", {name, ...(node && {node}), version: any, body: protectionOf(v)}).then(poll),
	})

const edit = async (name: string) =>
	dialog({
		title: `High availability of ${name}`,
		yes: "Save",
		values: valuesOf(await api("GET /v1/vms/{name}/protection", {name})),
		body: f => (
			<>
				{fields(f)}
				<Hint>A running VM stays where it is until the cluster is balanced.</Hint>
			</>
		),
		submit: v => api("PUT /v1/vms/{name}/protection", {name, body: protectionOf(v)}).then(poll),
	})

export const unprotect = ({name, node}: {name: string; node?: string}) =>
	warn(
		`Unprotect ${name}?`,
		`It stays on ${node || state.node?.name}, and is not restarted elsewhere if that node fails.`,
		"Unprotect",
		() => api("POST /v1/vms/{name}/unprotect", {name, ...(node && {node}), version: any}).then(poll),
	)

// Placement shows the rules of an HA VM.
export function Placement({name}: {name: string}) {
	const p = state.cluster?.vms.find(vm => vm.name === name && vm.protected)?.protection
	return p ? (
		<Section
			title="High availability"
			actions={
				<Admin label="Edit high availability" run={() => edit(name)}>
					Edit
				</Admin>
			}
		>
			<Facts
				list={[
					["Priority", p.priority ?? 0],
					["Nodes", p.nodes ? `${p.strict ? "only" : "preferably"} ${join(...p.nodes)}` : "any"],
					["Affinity group", p.together],
					["Anti-affinity group", p.apart],
					["Preferred site", p.site],
				]}
			/>
		</Section>
	) : null
}
