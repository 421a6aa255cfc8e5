// The line above all views.
import {AlertsLink} from "../alert/view"
import {capacity} from "../cluster/capacity"
import {percent, rolesOf, size, to} from "../format"
import {may, seesNode, siteName, state} from "../state"
import {useEvents} from "../ui/hooks"
import {Button, Entitled} from "../ui/parts"
import {newVM} from "../vm/list"
import {openPalette} from "./palette"

function Usage() {
	useEvents("load", "polled")
	const {cpu, memory, free} = capacity()
	return (
		memory > 0 && (
			<span class="load">
				CPU {percent(cpu)} · RAM for VMs: {size(free)} of {size(memory)} free
			</span>
		)
	)
}

export function Header({toggleTree, logout}: {toggleTree(): void; logout(): void}) {
	useEvents("polled")
	return (
		<header>
			{may("view") && (
				<Button look="toggle" label="Nodes and VMs" run={toggleTree}>
					☰
				</Button>
			)}
			<a class="brand" href={to()}>
				<img src="icon.svg" alt="" />
				<strong>{siteName()}</strong>
			</a>
			<Usage />
			<span class="who">
				{may("view") && (
					<Button look="find" run={openPalette}>
						Go to or run <kbd>Ctrl K</kbd>
					</Button>
				)}
				{seesNode() && <AlertsLink />}
				<Entitled to="create" look="main" run={newVM}>
					New VM
				</Entitled>
				<a class="account" href={to("account")}>
					{state.session?.user} ({state.session && rolesOf(state.session)})
				</a>
				<Button look="quiet" run={logout}>
					Log out
				</Button>
			</span>
		</header>
	)
}
