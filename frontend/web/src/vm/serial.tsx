// The tab with a VM's serial console, and the choice of its port.
import {useState} from "preact/hooks"
import type {Schema} from "../api"
import {useLoad} from "../ui/hooks"
import {Await, Mount} from "../ui/parts"
import {loadXterm, terminal} from "./console"

const routes = {COM1: "GET /v1/vms/{name}/console", COM2: "GET /v1/vms/{name}/second-console"} as const
type Port = keyof typeof routes
export type ConsoleRoute = (typeof routes)[Port]

export function Console({vm}: {vm: Schema["VM"]}) {
	const [chosen, choose] = useState<Port>("COM1")
	const hasTwo = vm.definition["second-serial-port"]
	const port = hasTwo ? chosen : "COM1"
	return (
		<>
			{hasTwo && (
				<select
					class="ports"
					aria-label="Serial port"
					value={port}
					onChange={e => choose(e.currentTarget.value as Port)}
				>
					<option value="COM1">COM1 (ttyS0)</option>
					<option value="COM2">COM2 (ttyS1)</option>
				</select>
			)}
			<Await from={useLoad(loadXterm)}>
				{xterm => <Mount key={port} look="fills" make={() => terminal(vm.name, routes[port], xterm)} />}
			</Await>
		</>
	)
}
