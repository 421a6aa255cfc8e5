// The running and the recent tasks of all nodes, below every view.
import {useLayoutEffect, useState} from "preact/hooks"
import {awaited, failureOf} from "../api"
import {clock, join, sentence, to} from "../format"
import {changed, nodes, state, type Task} from "../state"
import {uploads} from "../storage/upload"
import {useEvents, useInterval} from "../ui/hooks"
import {Admin, Button, type Content} from "../ui/parts"
import {RemedyButton} from "../ui/remedy"
import {allTasks, followTasks} from "./activity"
import {Cancel, Progress} from "./tasks"

// In ms after a task's end.
const openAfterEnd = 8000
const successListed = 600_000
const failureListed = 3600_000

const maxRows = 30

// dismissed has the IDs of the failed tasks that the user has seen, also before a reload.
const dismissed = new Set<string>(sessionStorage.getItem("dismissed")?.split(" "))

function dismiss(tasks: Task[]): void {
	for (const t of tasks) dismissed.add(t.id)
	sessionStorage.setItem("dismissed", [...dismissed].slice(-200).join(" "))
	changed("tray")
}

const sinceEnd = (t: Task): number =>
	t.endSeen ? Date.now() - t.endSeen : Date.parse(state.node?.time ?? "") - Date.parse(t.ended ?? "")

function isListed(t: Task): boolean {
	if (t.state === "running") return true
	if (t.state !== "failed") return sinceEnd(t) < successListed
	return !dismissed.has(t.id) && !awaited.has(t.id) && (!!t.endSeen || sinceEnd(t) < failureListed)
}

// isNews is true for the user's own task that runs, has just ended, or has failed while the page was open.
function isNews(t: Task): boolean {
	if (t.user !== state.session?.user) return false
	if (t.state === "running") return true
	return !!t.endSeen && (t.state === "failed" || sinceEnd(t) < openAfterEnd)
}

// causeOf drops the counts of failed backups from a failure, so that the
// retries of a task have the same cause. It compares texts, because different
// failures share one code and one remedy, and grouping them would hide some.
const causeOf = (t: Task): string => failureOf(t).replace(/\d+ of \d+/g, "")

function Row({task: t, look, children}: {task: Task; look?: string; children: Content}) {
	return (
		<li class={look}>
			<span class="much">
				<time>{clock(t.started)}</time> {join(nodes().length > 1 && t.node, t.user)}
			</span>
			{children}
		</li>
	)
}

// Failure shows the last of some tasks that have failed alike.
function Failure({alike}: {alike: Task[]}) {
	const t = alike.at(-1)!
	const text = failureOf(t)
	return (
		<Row task={t} look="wrong">
			<span class="long" role={isNews(t) ? "alert" : undefined}>
				{!text.startsWith(sentence(t.what)) && `${sentence(t.what)}: `}
				{text}
				{alike.length > 1 && ` (${alike.length} times)`}
			</span>
			<RemedyButton remedy={t.error?.remedy} node={t.node} />
			<Button look="quiet close" label="Close" run={() => dismiss(alike)}>
				×
			</Button>
		</Row>
	)
}

const Running = ({task: t}: {task: Task}) => (
	<Row task={t}>
		<span>
			{sentence(t.what)}
			{t.step && `: ${t.step}`}
		</span>
		<Progress {...t} />
		<Cancel task={t} />
	</Row>
)

const Ended = ({task: t}: {task: Task}) => (
	<Row task={t}>
		<span>{sentence(t.what)}</span>
		<span class={t.state === "done" ? "good" : "much"}>{t.state}</span>
	</Row>
)

const Uploads = () => (
	<>
		{[...uploads].map(u => (
			<li>
				<span>Upload {u.volume}</span>
				<Progress {...u} />
				<Admin look="quiet" run={() => (u.canceled = true)}>
					Cancel
				</Admin>
			</li>
		))}
	</>
)

// TaskPane opens by itself for the user's own tasks, unless the user has closed it. A new failure opens it again.
export function TaskPane() {
	useEvents("task", "connection", "tray", "polled")
	useLayoutEffect(followTasks, [])
	const [chosen, choose] = useState<boolean>()
	const all = allTasks()
	const shownByDialog = all.filter(t => t.state === "failed" && awaited.has(t.id) && !dismissed.has(t.id))
	useLayoutEffect(() => void (shownByDialog.length && dismiss(shownByDialog)))

	const listed = all.filter(isListed)
	const running = listed.filter(t => t.state === "running")
	const failed = listed.filter(t => t.state === "failed")
	const ended = listed.filter(t => t.state !== "running" && t.state !== "failed").reverse()
	const failures = [...Map.groupBy(failed.toReversed(), causeOf).values()].map(alike => alike.reverse())
	const lastNews = failed.findLast(isNews)?.id
	useLayoutEffect(() => void (lastNews && choose(open => open || undefined)), [lastNews])
	const hasNews = uploads.size > 0 || listed.some(isNews)
	useInterval(() => changed("tray"), hasNews ? 1000 : 0) // news gets old

	const open = chosen ?? hasNews
	const rows = [
		...running.map(t => <Running key={t.id} task={t} />),
		...failures.map(alike => <Failure key={alike.at(-1)!.id} alike={alike} />),
		...ended.map(t => <Ended key={t.id} task={t} />),
	]
	const busy = running.length + uploads.size
	return (
		<section class="tasks" aria-label="Recent tasks">
			<div class="summary">
				<button type="button" class="quiet" aria-expanded={open} onClick={() => choose(!open)}>
					Recent tasks
				</button>
				<span class="much">{busy || "none"} running</span>
				{!open && busy > 0 && <Progress {...(running.at(-1) ?? [...uploads][0]!)} />}
				{failed.length > 0 && <span class="failures">{failed.length} failed</span>}
				<a href={to("tasks")}>All tasks</a>
			</div>
			{open && (
				// biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
				<ul tabIndex={0} aria-label="Running and recent tasks">
					<Uploads />
					{rows.slice(0, maxRows)}
					{rows.length > maxRows && <li class="much">and {rows.length - maxRows} more</li>}
					{!rows.length && !uploads.size && <li class="much">No task has run in the last ten minutes.</li>}
				</ul>
			)}
		</section>
	)
}
