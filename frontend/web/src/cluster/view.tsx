// The cluster: its map, its nodes, and the VMs of all of them.
import {useLayoutEffect, useMemo, useState} from "preact/hooks"
import {api, type Schema, url} from "../api"
import {hasFailed, join, moment, percent, size, span, statusOf, to} from "../format"
import {check} from "../node/check"
import {editSharedServices} from "../node/services"
import {editSharedSettings} from "../node/settings"
import {Upgrade} from "../node/upgrade"
import {may, state, visit} from "../state"
import {type Command, Commands, download, offered} from "../ui/commands"
import {refresh, useEvents, useInterval, useLinks} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Button, Buttons, Head, Hint, Mount, Section, Status, Table} from "../ui/parts"
import {Problems} from "../ui/remedy"
import {VMLink} from "../vm/inventory"
import {canMigrate, migrate} from "../vm/migrate"
import {act, Power} from "../vm/power"
import {protect, unprotect} from "../vm/protection"
import {
	balance,
	create,
	drain,
	joinCluster,
	leave,
	powerOn,
	preferSite,
	quorumDisk,
	remove,
	resume,
	shutDown,
	suspendHA,
	update,
} from "./actions"
import {addNode} from "./add"
import {clusterMap} from "./map"
import {limitMigrations} from "./rate"
import {condition, wires} from "./wires"

interface Props {
	c: Schema["Cluster"]
}

// Change is a button after which the cluster is shown anew.
const Change = (p: Parameters<typeof Admin>[0]) => (
	<Admin {...p} run={() => Promise.resolve(p.run()).finally(refresh)} />
)

function ClusterMap({c}: Props) {
	const map = useMemo(() => clusterMap(refresh), [])
	useLayoutEffect(() => map.update(c), [c])
	return <Mount make={() => map} />
}

function Nodes({c}: Props) {
	const voters = c.members.filter(m => m.votes),
		u = c.update,
		suspension = c["ha-suspension"]
	return (
		<Section title="Nodes">
			{suspension && (
				<p class="buttons" role="status">
					<span class="wrong">
						HA is suspended until {moment(suspension.until)}
						{suspension.awaited && ` for the VMs of ${suspension.awaited.join(", ")}, unless their nodes answer`}.
					</span>
					{!suspension.awaited && <Change run={() => api("PUT /v1/cluster/ha", {body: {on: true}})}>Resume HA</Change>}
				</p>
			)}
			{c.members.length > 1 && voters.length === 1 && (
				<p class="wrong">
					Only {voters[0]?.name} votes: if it is lost, quorum is lost and all HA VMs are paused. Add a third node, a
					witness or a quorum disk.
				</p>
			)}
			<Table
				head={["Node", "State", "CPU", "Memory", "Role", ""]}
				rows={c.members.map(m => [
					m.problem || m.witness ? (
						m.name
					) : (
						<Button look="quiet" label={`Show ${m.name}`} run={() => visit(m.name, to("node"))}>
							{m.name}
						</Button>
					),
					<>
						<span class={`state ${m.problem ? "crashed" : m.health.problems.length ? "waiting" : "running"}`}>
							{m.problem ? "no answer" : "up"}
						</span>
						{m.problem && <div class="wrong">{m.problem}</div>}
						{!m.problem && m.health.problems.length > 0 && <Problems health={m.health} node={m.name} />}
					</>,
					!m.problem && percent(m.load.cpu / Math.max(1, m.cpus)),
					m.problem ? size(m.memory.total) : `${size(m.memory.free)} of ${size(m.memory.total)} free`,
					join(m.leads ? "leader" : m.witness ? "witness" : m.votes && "voter", m.away && "in maintenance mode"),
					m.problem ? (
						<Buttons>
							{!m.witness && (
								<Change label={`Power on ${m.name}`} run={() => powerOn(m)}>
									Power on
								</Change>
							)}
							<Change run={() => remove(m)}>Remove</Change>
						</Buttons>
					) : (
						!m.witness &&
						c.members.length > 1 &&
						(m.away ? (
							<Change label={`Resume ${m.name}`} run={() => resume(m)}>
								Resume
							</Change>
						) : (
							<Change label={`Drain ${m.name}`} run={() => drain(m)}>
								Drain
							</Change>
						))
					),
				])}
			/>
			<p>
				<label class="check">
					<input
						type="checkbox"
						checked={!!c.failover}
						disabled={!may("administer")}
						onChange={e =>
							api("PUT /v1/cluster/failover", {body: {nodes: +e.currentTarget.checked}})
								.catch(say)
								.finally(refresh)
						}
					/>
					Admission control: reserve memory for one node failure
				</label>
			</p>
			<p>
				<label class="check">
					<input
						type="checkbox"
						checked={!!c["auto-balance"]}
						disabled={!may("administer")}
						onChange={e =>
							api("PUT /v1/cluster/balancing", {body: {auto: e.currentTarget.checked}})
								.catch(say)
								.finally(refresh)
						}
					/>
					Balance automatically
				</label>
			</p>
			{c.shortfall && <p class="wrong">The cluster lacks failover capacity: {c.shortfall}.</p>}
			{u && (
				<p class="buttons update" role="status">
					<span>
						Rolling update, coordinated by {u.node}. {u.step}
					</span>
					<Change run={() => api("DELETE /v1/tasks/{id}", {id: u.task, node: u.node})}>Stop the update</Change>
				</p>
			)}
		</Section>
	)
}

const severity = ["lost", "weak", "unmeasured", "up"]

// Links lists them all, the worst first.
function Links({c}: Props) {
	const [open, setOpen] = useState(false)
	return (
		<section>
			<details onToggle={e => setOpen(e.currentTarget.open)}>
				<summary>
					<h2>Links</h2>
				</summary>
				{open && (
					<Table
						head={["Between", "Network", "State", "For"]}
						none="No links"
						rows={wires(c.links)
							.sort((a, b) => severity.indexOf(a.state) - severity.indexOf(b.state))
							.map(w => [
								w.ends.join(" – "),
								w.network,
								<span data-link={w.state}>{condition(w)}</span>,
								span(Math.max(0, (Date.now() - Date.parse(w.since)) / 1000)),
							])}
					/>
				)}
			</details>
		</section>
	)
}

const mostVMs = 100

// awaitsNode is true for an HA VM that should run, and has no node.
const awaitsNode = (vm: Schema["ClusterVM"]): boolean =>
	vm.protected && !vm.node && !!vm.reason && statusOf(vm).state !== "hibernated"

function VMs({c}: Props) {
	const protectionOf = ({protected: ha, "fault-tolerance": f}: Schema["ClusterVM"]) =>
		ha && (!f ? "protected" : `fault-tolerant, ${f.state === "protected" ? `secondary on ${f.secondary}` : f.state}`)
	const needsCare = (vm: Schema["ClusterVM"]) => awaitsNode(vm) || hasFailed(vm)
	const shown = [...c.vms].sort((a, b) => +needsCare(b) - +needsCare(a)).slice(0, mostVMs)
	return (
		<Section title="VMs">
			<Table
				head={["Name", "State", "Node", "HA", "Memory", ""]}
				none="There are no VMs yet."
				rows={shown.map(vm => [
					<VMLink vm={vm} />,
					<>
						<Status vm={vm} />
						{statusOf(vm).reason && <div class="hint">{statusOf(vm).reason}</div>}
					</>,
					vm.node,
					protectionOf(vm),
					size(vm.memory),
					<Buttons>
						{canMigrate(vm) && c.members.length > 1 && <Change run={() => migrate(vm)}>Migrate</Change>}
						{awaitsNode(vm)
							? may("power") && <Button run={() => act(vm, "stop").finally(refresh)}>Do not start</Button>
							: vm.state !== "unknown" &&
								(vm.protected ? (
									<>
										<Power vm={vm} only={["start"]} />
										<Change run={() => unprotect(vm)}>Unprotect</Change>
									</>
								) : (
									<Change run={() => protect(vm)}>Protect</Change>
								))}
					</Buttons>,
				])}
			/>
			{c.vms.length > mostVMs && (
				<Hint>
					And {c.vms.length - mostVMs} more, in the <a href={to("vms")}>list of VMs</a>.
				</Hint>
			)}
		</Section>
	)
}

function totals(c: Schema["Cluster"]): string {
	const nodes = c.members.filter(m => !m.witness),
		up = nodes.filter(m => !m.problem),
		sum = (of: (m: Schema["Member"]) => number) => up.reduce((n, m) => n + of(m), 0)
	return [
		`${up.length} of ${nodes.length} nodes up`,
		`${c.vms.filter(vm => vm.state === "running").length} of ${c.vms.length} VMs on`,
		`CPU ${percent(
			sum(m => m.load.cpu) /
				Math.max(
					1,
					sum(m => m.cpus),
				),
		)}`,
		`${size(sum(m => m.memory.free))} of RAM free`,
	].join(" · ")
}

const outside = (): Command[] => [
	{label: "Create a cluster", look: "main", run: create},
	{label: "Join a cluster", run: joinCluster},
	{label: "Add a node", run: addNode},
	{label: "Check this node", run: () => check("node")},
]

const inside = (c: Schema["Cluster"]): (Command | false | undefined)[] => [
	{label: "Add a node", run: addNode},
	{label: "Check", run: () => check("cluster")},
	c.members.length > 1 && {label: "Balance", run: balance},
	c["can-update"] && !c.update && {label: "Update", run: () => update(c)},
	{label: "Edit the shared settings", rare: true, run: editSharedSettings},
	{label: "Time, syslog and UPS", rare: true, run: editSharedServices},
	{label: "Bandwidth of migrations", rare: true, run: limitMigrations},
	{label: "Suspend HA", rare: true, run: suspendHA},
	{label: "Quorum disk", rare: true, run: quorumDisk},
	c.members.some(m => m.site) && {label: "Preferred site", rare: true, run: () => preferSite(c)},
	{
		label: "Download the configuration",
		rare: true,
		run: () => download(url("GET /v1/cluster/configuration"), `${c.name}.json`),
	},
	{label: "Shut down", rare: true, run: shutDown},
	{label: "Leave the cluster", rare: true, run: leave},
]

export const clusterCommands = (): Command[] =>
	offered(state.cluster ? inside(state.cluster) : outside()).map(c => ({
		...c,
		run: () => Promise.resolve(c.run()).finally(refresh),
	}))

export function ClusterView() {
	useEvents("polled")
	useLinks()
	useInterval(refresh, 3000)
	const c = state.cluster
	if (!c)
		return (
			<>
				<Head title="Cluster" />
				<section>
					<p>
						This node is in no cluster. Nodes of a cluster restart the VMs of a lost one, and each shows all of them.
					</p>
					<Commands all={clusterCommands()} />
				</section>
			</>
		)
	const several = c.members.length > 1
	return (
		<>
			<Head title={`Cluster ${c.name}`}>
				<span class="sum">{totals(c)}</span>
				<Commands all={clusterCommands()} />
			</Head>
			<Upgrade />
			{several && <ClusterMap c={c} />}
			<Nodes c={c} />
			{several && <Links c={c} />}
			<VMs c={c} />
		</>
	)
}
