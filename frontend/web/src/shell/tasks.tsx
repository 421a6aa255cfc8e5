// Tasks: the running and the failed ones below every view, and their history.
import {useLayoutEffect, useState} from "preact/hooks"
import {api, awaited, failureOf, hasStatus, type Schema, withAdvice} from "../api"
import {byTime, moment, percent, sentence, size, span} from "../format"
import {changed, listen, state} from "../state"
import {uploads} from "../storage/upload"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Button, Head, Hint, Search, Section, Table, Wrong} from "../ui/parts"
import {byName} from "../vm/inventory"

type Task = Schema["Task"]

const shownAfterEnd = 8000
const failureShown = 3600_000
const maxInTray = 3 // running tasks, and as many ended ones

const Progress = ({done, total, unit}: {done: number; total: number; unit?: string}) =>
	total ? (
		<>
			<progress max={total} value={done} />{" "}
			<span class="much">
				{percent((100 * done) / total)}
				{!unit && ` of ${size(total)}`}
			</span>
		</>
	) : (
		<progress key="unknown" />
	)

const Cancel = ({id, node}: {id: string; node?: string}) => (
	<Admin look="quiet" run={() => api("DELETE /v1/tasks/{id}", {id, node})}>
		Cancel
	</Admin>
)

// dismissed has the IDs of the failed tasks that the user has seen, also before a reload.
const dismissed = new Set<string>(sessionStorage.getItem("dismissed")?.split(" "))

function dismiss(id: string): void {
	sessionStorage.setItem("dismissed", [...dismissed.add(id)].slice(-200).join(" "))
	changed("tray")
}

function inTray(t: Task & {endSeen?: number}): boolean {
	if (t.state !== "failed") return Date.now() - (t.endSeen ?? 0) < shownAfterEnd
	return (
		!dismissed.has(t.id) &&
		!awaited.has(t.id) &&
		(!!t.endSeen || Date.parse(state.node?.time ?? "") - Date.parse(t.ended ?? "") < failureShown)
	)
}

// causeOf drops the counts of failed backups from a failure, so that the
// retries of a task have the same cause. It compares texts, because different
// failures share one code and one remedy, and grouping them would hide some.
const causeOf = (t: Task): string => failureOf(t).replace(/\d+ of \d+/g, "")

export function Tray() {
	useEvents("task", "connection", "tray")
	useLayoutEffect(
		() =>
			listen((kind, task) => {
				if (kind !== "task" || task.old || task.state === "running") return
				if (task.state === "failed" && awaited.has(task.id)) dismiss(task.id)
				setTimeout(() => changed("tray"), shownAfterEnd)
			}),
		[],
	)
	useLayoutEffect(() => void setTimeout(() => changed("tray"), shownAfterEnd), []) // for tasks that ended while the page started
	const all = [...state.tasks.values()].sort((a, b) => byTime(a.started, b.started))
	const running = all.filter(t => t.state === "running"),
		ended = all.filter(t => t.state !== "running" && inTray(t))
	const failures = ended.filter(t => t.state === "failed"),
		alike = (t: Task) => failures.filter(other => causeOf(other) === causeOf(t))
	const failed = [...new Map(failures.map(t => [causeOf(t), t])).values()]
		.sort((a, b) => byTime(a.started, b.started))
		.slice(-maxInTray)
	const shown = [...failed, ...[...ended.filter(t => t.state !== "failed"), ...running].slice(-maxInTray)]
	return (
		<section class="tasks" aria-label="Recent tasks" hidden={!uploads.size && !shown.length}>
			<ul>
				{[...uploads].map(u => (
					<li>
						<span>Upload {u.volume}</span>
						<Progress {...u} />
						<Admin look="quiet" run={() => (u.canceled = true)}>
							Cancel
						</Admin>
					</li>
				))}
				{shown.map(t =>
					t.state === "failed" ? (
						<li key={t.id} class="wrong" role="alert">
							<span class="long">
								{failureOf(t)}
								{alike(t).length > 1 && ` (${alike(t).length} times)`}
							</span>
							<Button
								look="quiet"
								label="Close"
								run={() => {
									for (const {id} of alike(t)) dismiss(id)
								}}
							>
								×
							</Button>
						</li>
					) : (
						<li key={t.id}>
							<span>
								{sentence(t.what)}
								{t.step && `: ${t.step}`}
							</span>
							{t.state === "running" ? (
								<>
									<Progress {...t} />
									<Cancel id={t.id} />
								</>
							) : (
								<span class="much">{t.state}</span>
							)}
						</li>
					),
				)}
				{running.length > maxInTray && <li class="much">and {running.length - maxInTray} more</li>}
			</ul>
		</section>
	)
}

const outcome = (t: Placed) =>
	t.state === "running" ? (
		<>
			{t.step && <span class="long">{t.step} </span>}
			<Progress {...t} />
			<Cancel id={t.id} node={t.node} />
		</>
	) : (
		<>
			<span class={t.state === "failed" ? "wrong" : t.state === "done" ? "good" : ""}>{t.state}</span>{" "}
			<span class="long">{t.error ? withAdvice(t.error) : (t.result ?? "")}</span>
		</>
	)

type Placed = Task & {node?: string} // absent: the one that is shown

// past returns a node's ended tasks and power actions, of one VM or of all. An older node of the cluster knows less.
async function past(node?: string, vm?: string): Promise<Placed[]> {
	const older = (ask: () => Promise<Task[]>) => (e: unknown) => (hasStatus(e, 422) ? ask() : Promise.reject(e))
	const all = await api("GET /v1/tasks", {node, query: {all: true, actions: true, vm}})
		.catch(older(async () => (vm ? [] : api("GET /v1/tasks", {node, query: {all: true}}))))
		.catch(older(async () => []))
	return all.map(t => ({...t, node}))
}

// everywhere returns the past tasks of the shown node and, with others, of all
// members. missing names the members that did not answer.
async function everywhere(vm: string | undefined, others: boolean): Promise<{tasks: Placed[]; missing: string[]}> {
	const members = (others && state.cluster?.members.filter(m => !m.witness && m.name !== state.node?.name)) || []
	const missing = members.filter(m => m.problem).map(m => m.name)
	const lists = await Promise.all([
		past(undefined, vm),
		...members.filter(m => !m.problem).map(m => past(m.name, vm).catch(() => void missing.push(m.name))),
	])
	return {tasks: lists.flatMap(list => list ?? []), missing}
}

const maxRows = 200

// concerns goes by the ID if it can: the event of a task has the name that its VM had then.
function concerns(t: Placed, vm: string) {
	const shown = state.vms.get(vm)
	if (t["vm-id"] && shown?.id) return t["vm-id"] === shown.id
	return t.vm === vm || (!t["vm-id"] && t.vm === shown?.claim?.name && !!t.vm)
}

// History shows the tasks of the shown node or, if others is set, of the whole
// cluster.
function History({vm, others, wanted = ""}: {vm?: string; others: boolean; wanted?: string}) {
	useEvents("task")
	const history = useLoad(
		() => everywhere(vm, others),
		[vm && state.vms.get(vm)?.version],
		state.cluster && others ? 15_000 : 0,
	)
	const inCluster = <T,>(cell: T): T[] => (state.cluster ? [cell] : []),
		nodeOf = (t: Placed) => t.node ?? state.node?.name
	return (
		<Await from={history}>
			{({tasks, missing}) => {
				const found = [
					...new Map([...tasks, ...state.tasks.values()].map((t: Placed) => [t.id || t.started, t])).values(),
				]
					.filter(
						t =>
							(!vm || concerns(t, vm)) &&
							`${t.what} ${t.user} ${t.state} ${nodeOf(t)}`.toLowerCase().includes(wanted.toLowerCase()),
					)
					.sort((a, b) => +(b.state === "running") - +(a.state === "running") || byTime(b.started, a.started))
				return (
					<>
						<Wrong>
							{missing.length > 0 && `The tasks of ${missing.sort(byName).join(", ")} are missing: no answer.`}
						</Wrong>
						<Table
							head={["Started", "Task", ...inCluster("Node"), "User", "Duration", "Result"]}
							none="No tasks"
							rows={found
								.slice(0, maxRows)
								.map(t => [
									<time>{moment(t.started)}</time>,
									sentence(t.what),
									...inCluster(nodeOf(t)),
									t.user,
									t.id && t.ended && span((Date.parse(t.ended) - Date.parse(t.started)) / 1000),
									outcome(t),
								])}
						/>
						{found.length > maxRows && (
							<Hint>
								These are the newest {maxRows} of {found.length}.
							</Hint>
						)}
					</>
				)
			}}
		</Await>
	)
}

export function TasksView() {
	const [wanted, setWanted] = useState("")
	return (
		<>
			<Head title="Tasks">
				<Search label="Find a task" value={wanted} set={setWanted} />
			</Head>
			<section>
				<History others wanted={wanted} />
			</section>
		</>
	)
}

// VMTasks is a tab of a VM.
export const VMTasks = ({vm}: {vm: Schema["VM"]}) => (
	<Section title="Tasks">
		<History vm={vm.name} others={!!vm.protected} />
	</Section>
)
