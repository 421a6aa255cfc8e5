// One VM: its state, its actions, and its tabs.
import {useEffect} from "preact/hooks"
import {api, hasStatus} from "../api"
import {VMBackups} from "../backup/view"
import {VMFirewall} from "../firewall/vm"
import {sentence, span, statusOf, to} from "../format"
import {VMLog} from "../node/log"
import type {ClusterVM} from "../overview"
import {here, on} from "../route"
import {VMTasks} from "../shell/tasks"
import {isCluster, isOn, latest, nodes, state, visit} from "../state"
import {Commands} from "../ui/commands"
import {useEvents, useLoad, useOwnLoads} from "../ui/hooks"
import {say} from "../ui/notes"
import {Head, Mount, Status, Tags, Wrong} from "../ui/parts"
import {commandsOf, tabsOf} from "./commands"
import {CloudInit, Hardware, Options, Pending, YAML} from "./hardware"
import {LostVM} from "./lost"
import {Overview} from "./overview"
import {Placement} from "./protection"
import {Screen} from "./screen"
import {Console} from "./serial"
import {Snapshots} from "./snapshots"

export function VMView({name, tab = "overview"}: {name: string; tab?: string}) {
	useEvents("vm", "gone", "load", "polled")
	useOwnLoads([name])
	const nodeIsLost = state.lost && nodes().some(m => m.name === state.node?.name && m.problem)
	const live = nodeIsLost ? undefined : state.vms.get(name)
	// An HA VM that is on no node has no events.
	const details = useLoad(
		() => api("GET /v1/vms/{name}", {name}),
		[live?.version, live?.state, useEvents("edited", "polled")],
	)
	const namesakes = state.cluster?.vms.filter(vm => vm.name === name) ?? []
	const mayHaveMoved = (vm: ClusterVM) => (nodeIsLost ? vm.protected : !live && state.connected)
	const elsewhere = namesakes.filter(
		vm => mayHaveMoved(vm) && vm.node && vm.node !== state.node?.name && vm.state !== "unknown",
	)
	// The screen follows a migration by itself, so that it can stay in full screen.
	const follow = elsewhere.length === 1 && tab !== "screen" && elsewhere[0]?.node
	useEffect(() => {
		if (follow) visit(follow)
	}, [follow])
	const absent = hasStatus(details.error, 404) || hasStatus(details.error, 403)
	const vm = live ?? (absent && tab !== "screen" ? undefined : details.data)
	const lost = !live && namesakes.find(vm => vm.state === "unknown")
	if (lost) return <LostVM key={name} vm={lost} />
	if (!vm)
		return (
			<>
				<Head title={name} />
				{absent ? (
					<p>
						There is no VM of this name. <a href={to("vms")}>All VMs</a>
					</p>
				) : (
					<Wrong>{details.error?.message}</Wrong>
				)}
			</>
		)
	const deleted = () => {
		say(`${name} was deleted.`)
		location.hash = to("vms")
	}
	const uptime = live ? (Date.now() - live.since) / 1000 : vm.uptime
	const status = statusOf(vm)
	const failed = status.state === "start-failed" // the reason then has a paragraph of its own
	return (
		<>
			<div class="top">
				<Head title={name}>
					<Status vm={vm} />
					{isCluster() && live && (
						<span class="hint">
							on <a href={on(state.node?.name, to("node"))}>{state.node?.name}</a>
						</span>
					)}
					<span class="hint">
						{[!failed && status.reason, isOn(vm) && `up ${span(uptime)}`, vm.protected && "HA VM"]
							.filter(Boolean)
							.join(" · ")}
					</span>
					<span>
						<Tags tags={latest(vm).tags} />
					</span>
					<Commands all={commandsOf(vm)} />
				</Head>
				<div class="tabs">
					{tabsOf(vm).map(([id, label]) => (
						<a
							href={id === "overview" ? here("vms", name) : here("vms", name, id)}
							aria-current={id === tab ? "page" : undefined}
						>
							{label}
						</a>
					))}
				</div>
			</div>
			{failed && (
				<p class="failure" role="alert">
					<b>The last start failed.</b> {sentence(status.reason ?? "")}.
					{vm["restart-at"] && " The node will try again."}
				</p>
			)}
			{tab === "screen" ? (
				<Mount key={tab} look="fills" make={() => new Screen(name, deleted)} />
			) : tab === "console" ? (
				<Console vm={vm} />
			) : tab === "tasks" ? (
				<VMTasks vm={vm} />
			) : tab === "log" ? (
				<VMLog vm={vm} />
			) : (
				<>
					<Pending vm={vm} />
					{tab === "hardware" ? (
						<Hardware vm={vm} />
					) : tab === "cloud-init" ? (
						<CloudInit vm={vm} />
					) : tab === "options" ? (
						<>
							<Options vm={vm} />
							{vm.protected && <Placement name={name} />}
						</>
					) : tab === "snapshots" ? (
						<Snapshots vm={vm} />
					) : tab === "backups" ? (
						<VMBackups vm={vm} />
					) : tab === "firewall" ? (
						<VMFirewall vm={vm} details={details.data} />
					) : tab === "yaml" ? (
						<YAML vm={vm} />
					) : (
						<Overview vm={vm} details={details.data} />
					)}
				</>
			)}
		</>
	)
}
