// Tasks: the running ones at the edge of every view, and their history.
import {useLayoutEffect, useState} from "preact/hooks"
import {api, hasStatus, type Schema} from "../api"
import {moment, percent, size, span} from "../format"
import {changed, listen, state} from "../state"
import {uploads} from "../storage/upload"
import {useEvents, useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Await, Head, Search, Table} from "../ui/parts"

const shownAfterEnd = 8000

const Progress = ({done, total}: {done: number, total: number}) => total
	? <><progress max={total} value={done}/> <span class="much">{percent(100 * done / total)} of {size(total)}</span></>
	: <progress key="unknown"/>

const Cancel = ({id}: {id: string}) => <Admin look="quiet" run={() => api("DELETE /v1/tasks/{id}", {id})}>Cancel</Admin>

export function Tray() {
	useEvents("task", "connection", "tray")
	useLayoutEffect(() => listen((kind, task) => {
		if (kind !== "task" || task.old || task.state === "running") return
		if (task.state === "failed") say(new Error(`${task.what}: ${task.error?.found ?? "failed"}`))
		setTimeout(() => changed("tray"), shownAfterEnd)
	}), [])
	const tasks = [...state.tasks.values()].filter(t => t.state === "running" || Date.now() - (t.endSeen ?? 0) < shownAfterEnd).slice(-5)
	return <section class="tasks" aria-label="Running tasks" hidden={!uploads.size && !tasks.length}><ul>
		{[...uploads].map(u => <li><span>Upload {u.volume}</span><Progress {...u}/><Admin look="quiet" run={() => u.canceled = true}>Cancel</Admin></li>)}
		{tasks.map(t => <li key={t.id}><span>{t.what}</span>{t.state === "running" ? <><Progress {...t}/><Cancel id={t.id}/></> : <span class="much">{t.state}</span>}</li>)}
	</ul></section>
}

const outcome = (t: Schema["Task"]) => t.state === "running" ? <><Progress {...t}/><Cancel id={t.id}/></>
	: <><span class={t.state === "failed" ? "wrong" : t.state === "done" ? "good" : ""}>{t.state}</span> <span class="long">{t.error?.found ?? t.result}</span></>

export function TasksView() {
	useEvents("task")
	const [wanted, setWanted] = useState("")
	// An older node of the cluster has no history.
	const history = useLoad(() => api("GET /v1/tasks", {query: {all: true}}).catch(e => hasStatus(e, 422) ? [] : Promise.reject(e)))
	return <>
		<Head title="Tasks"><span class="sum">of {state.node?.name}</span><Search label="Find a task" value={wanted} set={setWanted}/></Head>
		<section><Await from={history}>{past => <Table head={["Started", "Task", "User", "Duration", "Result"]} none="There are no such tasks." rows={
			[...new Map([...past, ...state.tasks.values()].map(t => [t.id, t])).values()]
				.filter(t => `${t.what} ${t.user} ${t.state}`.toLowerCase().includes(wanted.toLowerCase()))
				.sort((a, b) => Date.parse(b.started) - Date.parse(a.started))
				.map(t => [<time>{moment(t.started)}</time>, t.what, t.user, t.ended && span((Date.parse(t.ended) - Date.parse(t.started)) / 1000), outcome(t)])
		}/>}</Await></section>
	</>
}
