// The groups of views, the views of the current group, and the choice of the node that a view means.
import {useLayoutEffect} from "preact/hooks"
import {to} from "../format"
import {here} from "../route"
import {may, nodes, shownNode, visit} from "../state"
import {useEvents} from "../ui/hooks"
import {allowedGroups, type View} from "./views"

function NodeChoice({label}: {label: string}) {
	useEvents("polled", "visit")
	const all = nodes()
	if (all.length < 2) return null
	return (
		<label class="check nodes">
			<span>{label}</span>
			<select value={shownNode()} onChange={e => visit(e.currentTarget.value)}>
				{all.map(m => (
					<option value={m.name} disabled={!!m.problem}>
						{m.problem ? `${m.name} (no answer)` : m.name}
					</option>
				))}
			</select>
		</label>
	)
}

// path is the part of the address after the view's ID. isVM says that it names a VM, which has tabs of its own.
export function Nav({view, path, isVM}: {view: View; path: string[]; isVM: boolean}) {
	useLayoutEffect(
		() => void document.querySelector("nav [aria-current]")?.scrollIntoView({block: "nearest", inline: "center"}),
		[view],
	) // on a phone
	const groups = allowedGroups()
	const group = groups.find(g => g.includes(view)) ?? []
	const choice = view.ofNode?.(path) ? "Showing" : may("administer") && view.actsOn
	return (
		<>
			<nav aria-label="Views">
				{groups.map(g => (
					<a href={to(g[0]!.id)} aria-current={g === group ? "true" : undefined}>
						{g[0]!.label}
					</a>
				))}
				{!isVM && choice && <NodeChoice label={choice} />}
			</nav>
			{!isVM && group.length > 1 && (
				<nav class="tabs" aria-label={`Views of ${group[0]!.label}`}>
					{group.map(v => (
						<a href={v === view ? here(v.id) : to(v.id)} aria-current={v === view ? "page" : undefined}>
							{v.label}
						</a>
					))}
				</nav>
			)}
		</>
	)
}
