// The light and the dark colours. The browser keeps the user's choice.
export const themes = {system: "As the system", light: "Light", dark: "Dark"}
export type Theme = keyof typeof themes

const systemIsDark = matchMedia("(prefers-color-scheme: dark)")

export function chosenTheme(): Theme {
	const stored = localStorage.getItem("theme")
	return stored === "light" || stored === "dark" ? stored : "system"
}

function apply(): void {
	const system = systemIsDark.matches ? "dark" : "light"
	const chosen = chosenTheme()
	document.documentElement.dataset.theme = chosen === "system" ? system : chosen
}

export function chooseTheme(theme: Theme): void {
	localStorage.setItem("theme", theme)
	apply()
}

export function followTheme(): void {
	systemIsDark.addEventListener("change", apply)
	addEventListener("storage", apply) // a choice in another window
	apply()
}
