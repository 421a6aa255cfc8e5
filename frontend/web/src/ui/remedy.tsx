// The button that goes with a piece of advice.
import type {Schema} from "../api"
import {to} from "../format"
import {type Place, placeOf, reword} from "../remedies"
import {address, on, vmOf} from "../route"
import {arrival, changed, may, seesNode, visit} from "../state"
import {Button} from "./parts"

const names: Record<string, string> = {vms: "VMs", sans: "SANs", disks: "the disks", "": "Overview"}
const nameOf = (id = ""): string => names[id] ?? id.charAt(0).toUpperCase() + id.slice(1)

function labelOf([view, first, second]: string[]): string {
	if (view === "vms" && first) return `Open ${nameOf(second)} of ${first}`
	if (view === "storage" && first === "pools") return `Open the pool ${second}`
	return `Open ${nameOf(view === "storage" ? (first ?? view) : view)}`
}

async function follow({path, command}: Place, node = ""): Promise<void> {
	await arrival(() => visit(node, to(...path)))
	if (command) changed("command", command)
}

interface Props {
	remedy?: Schema["Remedy"]
	node?: string // that has given the advice
	aside?: boolean // it opens another window, so that a dialog keeps its input
}

export function RemedyButton({remedy, node, aside}: Props) {
	const place = placeOf(remedy, vmOf(address()))
	if (!place || !(seesNode() || place.path[0] === "vms")) return null
	const where = place.node ?? node
	if (aside)
		return (
			<a class="button" href={on(where, to(...place.path))} target="_blank" rel="noopener">
				{labelOf(place.path)}
			</a>
		)
	const command = may("administer") ? place.command : undefined
	return <Button run={() => follow({...place, command}, where)}>{command ?? labelOf(place.path)}</Button>
}

// Problems lists those of a node, each with its remedy.
export const Problems = ({health, node}: {health: Schema["Health"]; node?: string}) => (
	<ul class="problems">
		{health.problems.map(text => {
			const advice = health.details?.find(d => d.text === text)
			return (
				<li>
					<span class="wrong">{reword(text, advice)}</span> <RemedyButton remedy={advice?.remedy} node={node} />
				</li>
			)
		})}
	</ul>
)
