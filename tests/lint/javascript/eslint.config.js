// SPDX-License-Identifier: LGPL-2.1-or-later
import js from "@eslint/js";
import globals from "globals";

export default [
	js.configs.recommended,
	{ files: ["tools/**", "tests/**"], languageOptions: { globals: { ...globals.browser, cockpit: "readonly" } } },
	{ files: ["tests/**"], languageOptions: { globals: globals.node } },
];
