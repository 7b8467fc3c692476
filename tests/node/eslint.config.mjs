// What dev/lint looks for in new JavaScript: probable bugs. Paths begin at the project's root.
import { globSync, readFileSync } from 'node:fs';

import js from '@eslint/js';
import globals from 'globals';

const dashboard = 'net/http/dashboard/*.js';

// The dashboard's files are joined into one script, so each can use and change what the others declare at their top level.
const declared = globSync(dashboard).flatMap((file) =>
  [...readFileSync(file, 'utf8').matchAll(/^(const|let|class|(?:async )?function\*?) (\w+)/gm)].map(
    ([, kind, name]) => [name, kind === 'let' ? 'writable' : 'readonly'],
  ),
);

export default [
  js.configs.recommended,
  { rules: { eqeqeq: ['error', 'smart'], 'no-var': 'error', 'prefer-const': 'error' } },
  { ignores: [dashboard], languageOptions: { globals: globals.node } },
  {
    files: [dashboard],
    languageOptions: { sourceType: 'script', globals: { ...globals.browser, ...Object.fromEntries(declared) } },
    rules: {
      'no-redeclare': ['error', { builtinGlobals: false }],
      'no-unused-vars': ['error', { vars: 'local' }],
      'prefer-const': 'off',
    },
  },
];
