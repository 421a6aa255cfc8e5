// The recovery points of a replica.
import {api, type Schema} from "../api"
import {join, moment} from "../format"
import {warn} from "../ui/dialog"
import type {Choice} from "../ui/form"
import {Admin, Hint} from "../ui/parts"

type Point = Schema["RecoveryPoint"]

const label = (p: Point): string => join(`${p.number}: ${moment(p.taken)}`, p.held && (p.reason ? "held by a sync" : "held by an administrator"))

export const pointChoices = (points?: Point[] | null): Choice[] => [["", "The newest"], ...(points ?? []).map(p => [String(p.number), label(p)] as const)]

const hold = (name: string, {number: point}: Point) => api("PUT /v1/replicas/{name}/points/{point}/hold", {name, point})

const release = (name: string, {number: point}: Point) => warn(`Release point ${point} of ${name}?`, "It is deleted, unless the retention keeps it.", "Release",
	() => api("DELETE /v1/replicas/{name}/points/{point}/hold", {name, point}))

export function Points({r, reload}: {r: Schema["Replica"], reload(): void}) {
	const action = (p: Point, text: string, run: (name: string, p: Point) => Promise<unknown>) =>
		<Admin label={`${text} point ${p.number} of ${r.name}`} run={() => run(r.name, p).finally(reload)}>{text}</Admin>
	return r.points?.length ? <details>
		<summary>{r.points.length}</summary>
		<ul>{r.points.map(p => <li key={p.number}>
			{label(p)} {(!p.held || p.reason) && action(p, "Hold", hold)} {p.held && action(p, "Release", release)}
			{p.reason && <Hint>{p.reason}</Hint>}
		</li>)}</ul>
	</details> : null
}
