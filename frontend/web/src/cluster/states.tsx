// The state of a pool or a network on each node.
import {on} from "../route"
import {nodes} from "../state"

export interface NodeState {
	node: string
	note?: string
	problem?: string
}

interface Props {
	states: NodeState[]
	shared: boolean // all nodes should have it
	missing: string[] // the nodes that have not answered
	view: string // the address of its details
}

export function NodeStates({states, shared, missing, view}: Props) {
	const stateOn = (node: string): NodeState | undefined => states.find(s => s.node === node)
	const expected = nodes().filter(m => shared || stateOn(m.name))
	const problemOn = (node: string) => (stateOn(node) ? stateOn(node)?.problem : "it is not there")
	const answering = expected.map(m => m.name).filter(node => !missing.includes(node))
	const byProblem = Map.groupBy(answering.filter(problemOn), problemOn)
	return (
		<>
			<span class="states">
				{expected.map(({name}) =>
					missing.includes(name) ? (
						<span class="state unknown">
							{name} <small>no answer</small>
						</span>
					) : (
						<span class={problemOn(name) ? "state crashed" : "state running"}>
							<a href={on(name, view)}>{name}</a> <small>{stateOn(name)?.note}</small>
						</span>
					),
				)}
			</span>
			{[...byProblem].map(([problem, where]) => (
				<div class="wrong long">
					On {where.join(", ")}: {problem}
				</div>
			))}
		</>
	)
}
