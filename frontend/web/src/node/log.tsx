// The node's log, as it grows.
import {useLayoutEffect, useRef, useState} from "preact/hooks"
import {clock} from "../format"
import {state} from "../state"
import {useEvents} from "../ui/hooks"
import {Head, Search} from "../ui/parts"

const levels = ["debug", "info", "warn", "error"]

export function LogView() {
	useEvents("log")
	const [least, setLeast] = useState(1)
	const [wanted, setWanted] = useState("")
	const list = useRef<HTMLOListElement>(null)
	const atEnd = !list.current || list.current.scrollTop + list.current.clientHeight >= list.current.scrollHeight - 40
	useLayoutEffect(() => { if (atEnd) list.current?.scrollTo(0, list.current.scrollHeight) })
	return <>
		<Head title="Log">
			<select aria-label="Least level" value={least} onChange={e => setLeast(+e.currentTarget.value)}>{levels.map((l, i) => <option value={i}>{i ? `${l} and above` : "everything"}</option>)}</select>
			<Search label="Find in the log" value={wanted} set={setWanted}/>
		</Head>
		<ol class="log" ref={list} tabIndex={0}>{state.log.filter(e => levels.indexOf(e.level) >= least && e.text.toLowerCase().includes(wanted.toLowerCase())).map(e =>
			<li key={`${e.seq} ${e.time}`} class={e.level}>
				<time dateTime={e.time}>{clock(e.time)}</time><span class="level">{e.level}</span><span class="text">{e.text}{e.repeats && ` (${e.repeats} times more)`}</span>
			</li>)}
		</ol>
	</>
}
