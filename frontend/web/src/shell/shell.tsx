// The frame of the page, and the view that the address names.
import type {FunctionComponent} from "preact"
import {useLayoutEffect, useState} from "preact/hooks"
import {AccountView} from "../access/account"
import {AuditView} from "../access/audit"
import {UsersView} from "../access/users"
import {AlertsLink, AlertsView} from "../alert/view"
import {target} from "../api"
import {BackupsView} from "../backup/view"
import {ClusterView} from "../cluster/view"
import {FirewallView} from "../firewall/view"
import {percent, roleName, size, to} from "../format"
import {installShown} from "../node/install"
import {LogView} from "../node/log"
import {NetworkView} from "../node/network"
import {HealthView, NodeView} from "../node/view"
import {pollInterval} from "../overview"
import {ReplicasView} from "../replica/view"
import {may, poll, seesNode, state} from "../state"
import {StorageView} from "../storage/view"
import {closeDialogs} from "../ui/dialog"
import {useEvents, useInterval} from "../ui/hooks"
import {errors} from "../ui/notes"
import {Admin, Button, Mount, Owner} from "../ui/parts"
import {AllSnapshots} from "../vm/allsnapshots"
import {createVM} from "../vm/create"
import {VMList} from "../vm/list"
import {createOwn} from "../vm/owner"
import {Screen} from "../vm/screen"
import {VMView} from "../vm/view"
import {TasksView, Tray} from "./tasks"
import {Tree} from "./tree"

const views: {
	id: string
	label: string
	View: FunctionComponent<{path: string[]}>
	allowed(): boolean
	unlisted?: boolean
}[] = [
	{id: "vms", label: "VMs", View: VMList, allowed: () => may("view")},
	{id: "storage", label: "Storage", View: StorageView, allowed: seesNode},
	{id: "backups", label: "Backups", View: BackupsView, allowed: seesNode},
	{id: "snapshots", label: "Snapshots", View: AllSnapshots, allowed: () => may("view"), unlisted: true},
	{id: "network", label: "Network", View: NetworkView, allowed: seesNode},
	{id: "firewall", label: "Firewall", View: FirewallView, allowed: seesNode},
	{id: "node", label: "Node", View: NodeView, allowed: () => may("view")},
	{id: "cluster", label: "Cluster", View: ClusterView, allowed: () => may("view")},
	{id: "replicas", label: "Replicas", View: ReplicasView, allowed: seesNode},
	{id: "alerts", label: "Alerts", View: AlertsView, allowed: seesNode},
	{id: "tasks", label: "Tasks", View: TasksView, allowed: () => may("view")},
	{id: "log", label: "Log", View: LogView, allowed: seesNode},
	{id: "users", label: "Users", View: UsersView, allowed: () => may("administer")},
	{id: "audit", label: "Audit log", View: AuditView, allowed: () => may("administer")},
	{id: "health", label: "Health", View: HealthView, allowed: () => may("monitor") && !may("view")},
	{id: "account", label: "My account", View: AccountView, allowed: () => true},
]

function address(): string[] {
	try {
		return location.hash.replace(/^#\/?/, "").split("/").map(decodeURIComponent)
	} catch {
		return [] // a stray percent sign
	}
}

export function Shell({logout}: {logout(): void}) {
	const [path, setPath] = useState(address)
	const [treeOpen, setTreeOpen] = useState(false) // on a phone
	useEvents("visit")
	useInterval(() => {
		if (state.connected || state.lost) poll().catch(() => {})
	}, pollInterval) // a lost connection has its own message
	useLayoutEffect(() => {
		const follow = () => {
			closeDialogs()
			errors.replaceChildren()
			setPath(address())
			document.querySelector("main")?.scrollTo(0, 0)
		}
		addEventListener("hashchange", follow)
		return () => removeEventListener("hashchange", follow)
	}, [])
	useLayoutEffect(
		() => void document.querySelector("nav [aria-current]")?.scrollIntoView({block: "nearest", inline: "center"}),
		[path[0]],
	) // on a phone
	const allowed = views.filter(v => v.allowed())
	const view = allowed.find(v => v.id === path[0]) ?? allowed[0]!
	const vm = view.id === "vms" && path[0] === "vms" ? path[1] : undefined
	const node = state.node?.name
	document.title = `${vm || view.label} - ${node ?? "Ringo"}`
	if (path[0] === "screen" && path[1] && node) {
		document.title = `${path[1]} - Screen`
		return (
			<main class="alone">
				<Mount make={() => ({element: errors})} />
				<Mount look="fills" make={() => new Screen(path[1]!, close)} />
			</main>
		)
	}
	return (
		<div class={treeOpen ? "shell open" : "shell"}>
			{/* biome-ignore lint/a11y/useValidAnchor: the fragment names the view, so the link must not be followed */}
			<a
				class="skip"
				href="#main"
				onClick={e => {
					e.preventDefault()
					document.querySelector("main")?.focus()
				}}
			>
				To the content
			</a>
			{/* biome-ignore lint/a11y/useValidAnchor: as above */}
			<a
				class="skip"
				href="#views"
				onClick={e => {
					e.preventDefault()
					document.querySelector<HTMLElement>("nav [aria-current]")?.focus()
				}}
			>
				To the views
			</a>
			<header>
				{may("view") && (
					<Button look="toggle" label="Nodes and VMs" run={() => setTreeOpen(!treeOpen)}>
						☰
					</Button>
				)}
				<a class="brand" href={to("vms")}>
					<img src="icon.svg" alt="" />
					<strong>{node ?? "Ringo"}</strong>
				</a>
				<Usage />
				<span class="who">
					<Owner look="main" run={() => (may("administer") ? createVM() : createOwn())}>
						New VM
					</Owner>
					<a href={to("account")}>
						{state.session?.user} ({roleName(state.session?.role)})
					</a>
					<Button look="quiet" run={logout}>
						Log out
					</Button>
				</span>
			</header>
			{may("view") && <Tree vm={vm} chosen={() => setTreeOpen(false)} />}
			<div class="work">
				<nav aria-label="Views">
					{allowed
						.filter(v => !v.unlisted)
						.map(v =>
							v.id === "alerts" ? (
								<AlertsLink current={v === view} />
							) : (
								<a href={to(v.id)} aria-current={v === view ? "page" : undefined}>
									{v.label}
								</a>
							),
						)}
				</nav>
				<Warnings />
				<Stale />
				<Mount make={() => ({element: errors})} />
				<main id="main" tabIndex={-1} key={node}>
					{may("view") && !node ? (
						<p class="none">Loading…</p>
					) : vm ? (
						<VMView key={vm} name={vm} tab={path[2]} />
					) : (
						<view.View path={view.id === path[0] ? path.slice(1) : []} />
					)}
				</main>
				<Tray />
			</div>
		</div>
	)
}

function Usage() {
	useEvents("load", "polled")
	const {node, loads} = state
	return (
		node && (
			<span class="load">
				CPU {percent((loads?.node ?? node.load).cpu / Math.max(1, node.machine["guest-cpus"]))} · RAM for VMs:{" "}
				{size(node.memory.free)} of {size(node.memory.total)} free
			</span>
		)
	)
}

function Warnings() {
	useEvents("load", "connection", "polled")
	if (state.node?.adopted && !state.lost)
		return (
			<p class="lost" role="status">
				This node is not installed, and forgets everything at its restart.{" "}
				<Admin run={installShown}>Install on a disk</Admin>
			</p>
		)
	const text = state.lost
		? "No connection to the node. This page reconnects automatically."
		: state.loads?.warnings?.map(w => `Warning: ${w}.`).join(" ")
	return text ? (
		<p class="lost" role="status">
			{text}
		</p>
	) : null
}

function Stale() {
	useEvents("connection", "polled")
	return target.stale && !state.lost ? (
		<p class="lost stale" role="status">
			The node has no quorum, so what it shows of the cluster may be outdated.
		</p>
	) : null
}
