// For ESLint 9 or later: eslint --config tools/checks/eslint.config.mjs Sources/Features/CConsole/files

import { realpathSync } from "node:fs";
import { createRequire } from "node:module";

// The tree has no node_modules: the ESLint that runs is asked which rules it recommends.
const { builtinRules } = createRequire(realpathSync(process.argv[1]))("eslint/use-at-your-own-risk");
const recommended = [...builtinRules].filter(([, rule]) => rule.meta.docs.recommended).map(([name]) => name);
const rules = [...recommended, "eqeqeq", "no-eval", "no-var"];

// tsc knows the names that browsers have.
export default [{ rules: { ...Object.fromEntries(rules.map((name) => [name, "error"])), "no-undef": "off" } }];
