// The dialogs of a cluster and its members.

import {api, finished, hasStatus, type Schema} from "../api"
import {percent, size} from "../format"
import {readSignature, signatureField} from "../node/security"
import * as offers from "../offers"
import {state} from "../state"
import {ask, dialog} from "../ui/dialog"
import {asName} from "../ui/form"
import {say} from "../ui/notes"
import {Facts, Hint, Table} from "../ui/parts"

type Cluster = Schema["Cluster"]
type Member = Schema["Member"]

export const create = () =>
	dialog({
		title: "Create a cluster",
		yes: "Create",
		values: {name: ""},
		body: f => f.text("name", "Name", {...asName, help: "It has only this node at first."}),
		submit: body => api("POST /v1/cluster", {body}),
	})

export const joinCluster = () =>
	dialog({
		title: "Join a cluster",
		yes: "Join",
		values: {member: ""},
		body: f =>
			f.text("member", "Address of any node of it", {
				required: true,
				help: "Both nodes must have keys of the same installation.",
			}),
		submit: v => api("POST /v1/cluster/join", {body: {member: v.member.trim()}}),
	})

export const leave = () =>
	dialog({
		title: `Have ${state.node?.name} leave the cluster?`,
		yes: "Leave",
		danger: true,
		values: {force: false},
		body: f => f.check("force", "Also if the cluster does not answer"),
		submit: body => api("POST /v1/cluster/leave", {body}),
	})

export const shutDown = () =>
	dialog({
		title: "Shut the cluster down?",
		yes: "Shut down",
		danger: true,
		values: {within: "300"},
		body: f => (
			<>
				<p>
					All guests shut down in order, and all nodes power off. This cannot be canceled. The VMs that run now start
					again with the nodes.
				</p>
				{f.select("within", "Off within", [
					["60", "1 minute"],
					["300", "5 minutes"],
					["900", "15 minutes"],
					["3600", "1 hour"],
				])}
			</>
		),
		submit: async v => {
			const {nodes, unreached} = await api("POST /v1/cluster/shutdown", {body: {within: Number(v.within)}})
			say(`Shutting down: ${nodes.join(", ")}.${unreached ? ` Not reached: ${unreached.join(", ")}.` : ""}`)
		},
	})

export async function remove({name}: Member): Promise<void> {
	// An older node of the cluster cannot name the losses.
	const lost = await api("GET /v1/cluster/members/{name}/removal", {name}).catch(
		(e): Schema["Removal"] | Promise<never> => (hasStatus(e, 404) ? {} : Promise.reject(e)),
	)
	await dialog({
		title: `Remove ${name}?`,
		yes: "Remove",
		danger: true,
		values: {force: false},
		body: f => (
			<>
				<p>It cannot rejoin as the same member. Do not remove a node that is only down for a while.</p>
				<Facts
					list={[
						["Lost VMs with shared disks", lost.recoverable?.join(", ")],
						["Lost VMs", lost.vms?.join(", ")],
						["Lost templates", lost.templates?.join(", ")],
						["Volumes without another copy", lost.volumes?.join(", ")],
					]}
				/>
				{lost.recoverable && (
					<Hint>To keep a VM with shared disks, first open it and choose Start on another node.</Hint>
				)}
				{lost["needs-force"] && f.check("force", "Give these up")}
			</>
		),
		submit: ({force}) => api("DELETE /v1/cluster/members/{name}", {name, query: {force: force || undefined}}),
	})
}

export async function powerOn({name}: Member): Promise<void> {
	const task = await api("POST /v1/cluster/members/{name}/poweron", {name, body: {}})
	say(`Wake-on-LAN is sent to ${name} until it answers.`)
	say((await finished(task.id)).result ?? "")
}

export const suspendHA = () =>
	dialog({
		title: "Suspend HA?",
		yes: "Suspend",
		values: {for: "1800"},
		body: f => (
			<>
				<p>
					HA VMs keep running without quorum, as while a switch restarts. Those of a node that fails meanwhile stay down
					until it returns or this time is over.
				</p>
				{f.select("for", "Duration", [
					["600", "10 minutes"],
					["1800", "30 minutes"],
					["3600", "1 hour"],
					["14400", "4 hours"],
				])}
			</>
		),
		submit: v => api("PUT /v1/cluster/ha", {body: {on: false, for: Number(v.for)}}),
	})

export const quorumDisk = () =>
	dialog({
		title: "Quorum disk",
		yes: "Save",
		values: {unit: ""},
		body: f =>
			f.text("unit", "LUN", {
				offer: offers.freeLUNs,
				required: true,
				placeholder: "array/9",
				help: "It breaks the tie between two nodes. It must hold zeros, and have no other use.",
			}),
		submit: body => api("PUT /v1/cluster/tie-break", {body}),
	})

export const preferSite = (c: Cluster) =>
	dialog({
		title: "Preferred site",
		yes: "Save",
		values: {site: c["preferred-site"] ?? ""},
		body: f => f.select("site", "Site", [["", "None"], ...new Set(c.members.flatMap(m => m.site ?? []))]),
		submit: body => api("PUT /v1/cluster/preferred-site", {body}),
	})

// balance migrates VMs so that no node has much more load than the others, after it has said which.
export async function balance(): Promise<void> {
	const b = await api("GET /v1/cluster/balance")
	if (!b.moves.length) return say(`No VM should migrate: ${b.why}.`)
	const change = (was: string, is: string) => (was === is ? is : `${was} → ${is}`)
	let task = ""
	await ask(
		"Balance the cluster?",
		<>
			<p>These VMs are live-migrated, one after the other:</p>
			<ul>
				{b.moves.map(m => (
					<li>
						{m.vm} from {m.from} to {m.to}
					</li>
				))}
			</ul>
			<Table
				head={["Node", "Memory in use", "CPU"]}
				rows={b.nodes.map(n => [
					n.name,
					change(
						size(n["memory-before"] + (n["wanted-before"] ?? 0)),
						size(n["memory-after"] + (n["wanted-after"] ?? 0)),
					),
					change(percent(n["cpu-before"] / Math.max(1, n.cpus)), percent(n["cpu-after"] / Math.max(1, n.cpus))),
				])}
			/>
		</>,
		"Migrate them",
		async () => (task = (await api("POST /v1/cluster/balance", {version: b.version})).id),
	)
	if (task) await finished(task).then(() => say("The cluster is balanced."))
}

// drain migrates a node's VMs away, after all of them have been through the
// precheck.
export async function drain({name: node}: Member): Promise<void> {
	let options: Schema["Drain"] = {}
	const send = async (check: boolean, force?: boolean) =>
		finished((await api("POST /v1/cluster/drain", {node, body: {...options, check, force}})).id, node)
	// The only copy of a volume is no obstacle to a drain, but is worth a warning.
	const check = () =>
		send(true).catch(e =>
			send(true, true).then(
				() => say(e),
				() => {
					throw e
				},
			),
		)
	if (
		!(await dialog({
			title: `Drain ${node}?`,
			yes: "Drain",
			values: {running: true, stopped: false},
			body: f => (
				<>
					<p>
						It enters maintenance mode: its HA VMs are live-migrated to other nodes, and none is placed on it until it
						is resumed.
					</p>
					{f.check("running", "Migrate VMs without HA too, with their local disks")}
					{f.values.running && f.check("stopped", "Migrate VMs that are off")}
				</>
			),
			submit(v) {
				options = {"ha-only": !v.running || undefined, stopped: (v.running && v.stopped) || undefined}
				return check()
			},
		}))
	)
		return
	say(`${node} is being drained.`)
	const {result} = await send(false)
	if (result) say(result)
}

export async function resume({name: node}: Member): Promise<void> {
	let task: Schema["Task"] | undefined
	await dialog({
		title: `Resume ${node}?`,
		yes: "Resume",
		values: {failback: false},
		body: f => (
			<>
				<p>It leaves maintenance mode.</p>
				{f.check("failback", "Migrate its VMs back")}
			</>
		),
		async submit(v) {
			if (v.failback) task = await api("POST /v1/cluster/failback", {node})
			else await api("POST /v1/cluster/resume", {node})
		},
	})
	if (task) say((await finished(task.id, node)).result ?? "")
}

export const update = (c: Cluster) =>
	dialog({
		title: "Update the cluster",
		yes: "Start the update",
		values: {files: [] as File[], signature: [] as File[], live: false},
		body: f => (
			<>
				{f.files("files", "Image of Ringo", {
					help: `Each node in turn is drained and restarts with this image. VMs that are not protected are shut down with their node. ${c.self} is the last; a restart ends the sessions on a node.`,
				})}
				{c["can-update-live"] &&
					f.check("live", "Restart each node under its running VMs, and drain only one that cannot")}
				{signatureField(f, state.node)}
			</>
		),
		async submit(v) {
			const request = {body: v.files[0]!, signature: await readSignature(v.signature)}
			return v.live ? api("POST /v1/cluster/live-update", request) : api("POST /v1/cluster/update", request)
		},
	})
