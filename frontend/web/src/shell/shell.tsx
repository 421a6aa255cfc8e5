// The frame of the page, and the view that the address names.
import {useLayoutEffect, useState} from "preact/hooks"
import {target} from "../api"
import {installShown} from "../node/install"
import {pollInterval} from "../overview"
import {address, vmOf} from "../route"
import {listen, may, nodes, poll, shownNode, siteName, state} from "../state"
import {closeDialogs} from "../ui/dialog"
import {useEvents, useInterval} from "../ui/hooks"
import {errors, say} from "../ui/notes"
import {Admin, Head, Mount, Working} from "../ui/parts"
import {Screen} from "../vm/screen"
import {VMView} from "../vm/view"
import {Header} from "./header"
import {Nav} from "./nav"
import {TaskPane} from "./taskpane"
import {Tree} from "./tree"
import {viewOf} from "./views"

const SkipLink = ({to, children}: {to: string; children: string}) => (
	// biome-ignore lint/a11y/useValidAnchor: the fragment names the view, so the link must not be followed
	<a
		class="skip"
		href="#main"
		onClick={e => {
			e.preventDefault()
			document.querySelector<HTMLElement>(to)?.focus()
		}}
	>
		{children}
	</a>
)

const Waiting = ({title}: {title: string}) => (
	<>
		<Head title={title} />
		<Working>
			{nodes().some(m => m.name === shownNode() && m.problem)
				? `${shownNode()} has not answered the cluster lately. Trying to reach it…`
				: `Loading… Waiting for ${shownNode()}.`}
		</Working>
	</>
)

async function runCommand(label: string): Promise<void> {
	const command = viewOf(address().path[0])
		.commands?.()
		.find(c => c.label === label)
	if (!command || command.refusal) throw new Error(command?.refusal ?? `"${label}" is not offered now.`)
	await command.run()
}

export function Shell({logout}: {logout(): void}) {
	const [now, setAddress] = useState(address)
	const [treeOpen, setTreeOpen] = useState(false) // on a phone
	useEvents("visit")
	useInterval(() => {
		if (state.connected || state.lost) poll().catch(() => {})
	}, pollInterval) // a lost connection has its own message
	useLayoutEffect(() => {
		const follow = () => {
			closeDialogs()
			errors.replaceChildren()
			setAddress(address())
			document.querySelector("main")?.scrollTo(0, 0)
		}
		addEventListener("hashchange", follow)
		return () => removeEventListener("hashchange", follow)
	}, [])
	useLayoutEffect(() => listen((kind, label) => kind === "command" && void runCommand(label).catch(say)), [])
	const {path} = now
	const view = viewOf(path[0])
	const rest = view.id === path[0] ? path.slice(1) : []
	const vm = view.id === "vms" ? vmOf(now) : undefined
	const node = state.node?.name
	const ofNode = !!view.ofNode?.(rest)
	document.title = `${vm || view.label} - ${((vm || ofNode) && node) || siteName()}`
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
			<SkipLink to="main">To the content</SkipLink>
			<SkipLink to="nav [aria-current]">To the views</SkipLink>
			<Header toggleTree={() => setTreeOpen(!treeOpen)} logout={logout} />
			{may("view") && <Tree vm={vm} node={ofNode ? shownNode() : undefined} chosen={() => setTreeOpen(false)} />}
			<div class="work">
				<Nav view={view} path={rest} isVM={!!vm} />
				<Warnings />
				<Stale />
				<Mount make={() => ({element: errors})} />
				<main id="main" tabIndex={-1} key={node}>
					{may("view") && !node ? (
						<Waiting title={vm ?? view.label} />
					) : vm ? (
						<VMView key={vm} name={vm} tab={path[2]} />
					) : (
						<view.View path={rest} />
					)}
				</main>
				{may("view") && <TaskPane />}
			</div>
		</div>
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
	if (!may("view")) return null // such a user has no stream
	const text = state.lost
		? `No connection to the node${state.cluster ? ` ${shownNode()}` : ""}. This page reconnects automatically.`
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
			The node has no quorum, so its HA VMs cannot run, and what it shows of the cluster may be outdated. Bring the lost
			nodes or their network back.
		</p>
	) : null
}
