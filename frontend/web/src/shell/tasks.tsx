// The history of tasks.
import {useState} from "preact/hooks"
import {api, hasStatus, type Schema, withAdvice} from "../api"
import {byTime, moment, percent, sentence, size, span} from "../format"
import {state} from "../state"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Head, Hint, Search, Section, Table, Wrong} from "../ui/parts"
import {byName} from "../vm/inventory"
import {nodeOf} from "../vm/power"

type Task = Schema["Task"]

export const Progress = ({done, total, unit}: {done: number; total: number; unit?: string}) =>
	total ? (
		<>
			<progress max={total} value={done} aria-label="Progress" />{" "}
			<span class="much">
				{percent((100 * done) / total)}
				{!unit && ` of ${size(total)}`}
			</span>
		</>
	) : (
		<progress key="unknown" aria-label="Progress" />
	)

// The node's own name is no address for it outside a cluster.
export const Cancel = ({task: {id, node, what}}: {task: Task}) => (
	<Admin look="quiet" title={`Cancel: ${what}`} run={() => api("DELETE /v1/tasks/{id}", {id, node: nodeOf({node})})}>
		Cancel
	</Admin>
)

const outcome = (t: Placed) =>
	t.state === "running" ? (
		<>
			{t.step && <span class="long">{t.step} </span>}
			<Progress {...t} />
			<Cancel task={t} />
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
		placeOf = (t: Placed) => t.node ?? state.node?.name
	return (
		<Await from={history}>
			{({tasks, missing}) => {
				const found = [
					...new Map([...tasks, ...state.tasks.values()].map((t: Placed) => [t.id || t.started, t])).values(),
				]
					.filter(
						t =>
							(!vm || concerns(t, vm)) &&
							`${t.what} ${t.user} ${t.state} ${placeOf(t)}`.toLowerCase().includes(wanted.toLowerCase()),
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
									...inCluster(placeOf(t)),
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
