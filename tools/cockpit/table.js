// SPDX-License-Identifier: LGPL-2.1-or-later
// A table that can be searched and sorted and whose rows expand, and the menu with the actions of a row.
import { card, compare, h, redraw } from "./dom.js";

// ---- the menu ----

function openMenu(opener, items) {
	const buttons = items.map(([label, action]) => h("button", { type: "button", role: "menuitem", tabindex: -1, onclick() {
		opener.focus(); // a dialog returns the focus to this element
		action();
	} }, label));
	const element = h("div.menu", { role: "menu", tabindex: -1, "aria-label": opener.ariaLabel }, buttons);
	const { top, bottom, right } = opener.getBoundingClientRect();

	element.addEventListener("keydown", event => {
		const index = buttons.indexOf(document.activeElement);
		const next = { ArrowDown: (index + 1) % buttons.length, ArrowUp: index - 1, Home: 0, End: -1 }[event.key];

		if (next !== undefined) {
			event.preventDefault();
			buttons.at(next).focus();
		} else if (event.key === "Escape" || event.key === "Tab") {
			opener.focus();
		}
	});
	// The menu is open for as long as it has the focus.
	element.addEventListener("focusout", ({ relatedTarget }) => {
		if (!element.contains(relatedTarget)) {
			opener.ariaExpanded = "false";
			element.remove();
		}
	});
	// The menu is not a child of its row, where a scrolling table would clip it and update() would remove it.
	document.body.append(element);
	element.style.top = `${scrollY + (bottom + element.offsetHeight > innerHeight ? top - element.offsetHeight : bottom)}px`;
	element.style.left = `${scrollX + right - element.offsetWidth}px`;
	opener.ariaExpanded = "true";
	buttons[0].focus();
}

// Returns the button that opens a menu. Each item is [label, action], or false to omit it.
export const menu = (object, ...items) => h("button.kebab", {
	type: "button",
	"aria-label": `Actions: ${object}`,
	"aria-haspopup": "menu",
	// Returning false leaves the focus in an open menu. The click would otherwise close it and open it again.
	onmousedown: event => event.currentTarget.ariaExpanded !== "true",
	onclick: ({ currentTarget: opener }) => opener.ariaExpanded === "true" ? opener.focus() : openMenu(opener, items.filter(Boolean)),
});

// ---- the table ----

// Keeps the search text, the order and the expanded rows of one table. Its objects have a unique `name`.
//
// noun: what a row shows, such as "map"
// columns: each has a title, cell(object), and value(object) for sorting. `number` aligns it to the right
//   and sorts it in descending order first.
// sortBy: the title of the column that sorts the rows initially
// words(object): the texts that a search finds
// attributes(object), actions(object), details(object): of the row, its last cell, and its expansion
export class Table {
	text = "";
	descending = false;
	expanded = new Map(); // by name: what the user has chosen

	constructor(definition) {
		Object.assign(this, definition);
	}

	search(text) {
		this.text = text;
		redraw();
	}

	// Returns the objects that match every word of the search text. A complete name matches only itself, so
	// that mpath1 can be selected without mpath10.
	matching(objects) {
		for (const word of this.text.toLowerCase().split(/\s+/).filter(Boolean)) {
			const having = test => objects.filter(object => this.words(object).flat(Infinity).some(text => test(text.toLowerCase())));
			const exact = having(text => text === word);

			objects = exact.length > 0 ? exact : having(text => text.includes(word));
		}
		return objects;
	}

	heading({ title, number = false }) {
		const current = title === this.sortBy;
		const onclick = () => {
			[this.sortBy, this.descending] = [title, current ? !this.descending : number];
			redraw();
		};

		return h(number ? "th.number" : "th", { scope: "col", "aria-sort": current && (this.descending ? "descending" : "ascending") },
			h("button.sort", { type: "button", onclick }, title));
	}

	rows(object, alone) {
		const { name } = object;
		const expanded = this.expanded.get(name) ?? alone;
		const onclick = () => {
			this.expanded.set(name, !expanded);
			redraw();
		};

		return [
			h("tr", { key: `row ${name}`, ...this.attributes?.(object) },
				h("td.control", h("button.toggle", { type: "button", onclick, "aria-label": `Details: ${name}`, "aria-expanded": `${expanded}` })),
				this.columns.map(({ cell, number }, index) => index === 0
					? h("th", { scope: "row" }, [cell(object)]) : h(number ? "td.number" : "td", [cell(object)])),
				h("td.control", this.actions?.(object))),
			expanded && h("tr.details", { key: `details ${name}` }, h("td"), h("td", { colspan: this.columns.length + 1 }, this.details(object))),
		];
	}

	// Returns a card with the search field, further `actions`, and the matching objects.
	render(title, all, actions) {
		const objects = this.matching(all);
		const { value } = this.columns.find(column => column.title === this.sortBy);
		const sorted = [...objects].sort((a, b) => compare(value(a), value(b)) * (this.descending ? -1 : 1) || compare(a.name, b.name));
		const unseen = text => h("th.control", { scope: "col" }, h("span.unseen", text));
		const label = `Search ${this.noun}s`;

		return card(title, [
			h("span.muted", { role: "status" }, this.text && `${objects.length} of ${all.length}`),
			h("input", { type: "search", value: this.text, placeholder: label, "aria-label": label,
				oninput: event => this.search(event.target.value) }),
			actions,
		], objects.length === 0 ? h("p.none.muted", `No ${this.noun} matches the search.`)
			: h("div.scroll", h(`table.list.expandable.${this.noun}s`, { "aria-label": title },
				h("thead", h("tr", unseen("Details"), this.columns.map(column => this.heading(column)), unseen("Actions"))),
				h("tbody", sorted.map(object => this.rows(object, objects.length === 1))))));
	}
}
