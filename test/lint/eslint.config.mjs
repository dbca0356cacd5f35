// test/lint/run passes the directory of the npm packages, and a tsconfig.json that lists the files to check.

import { createRequire } from "node:module";

const require = createRequire(`${process.env.LINT_PACKAGES}/`);
const stylistic = require("@stylistic/eslint-plugin");
const { configs } = require("typescript-eslint");

export default [
  require("@eslint/js").configs.recommended,
  ...configs.strictTypeChecked.map((config) => ({ ...config, files: ["**/*.ts"] })),
  {
    files: ["**/*.ts"],
    languageOptions: { parserOptions: { project: process.env.LINT_PROJECT } },
    rules: {
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true, allowAny: false }],
      "no-restricted-properties": ["error", ...["innerHTML", "outerHTML", "insertAdjacentHTML"].map((property) => (
        { property, message: "Users' text must stay text: build elements instead." }
      ))],
    },
  },
  {
    plugins: { "@stylistic": stylistic.default ?? stylistic },
    rules: {
      "@stylistic/indent": ["error", 2, { SwitchCase: 1 }],
      "@stylistic/max-len": ["error", 120],
      "@stylistic/quotes": ["error", "double"],
      "@stylistic/semi": "error",
      "eqeqeq": "error",
      "no-eval": "error",
      "no-shadow": "error",
      // tsc reports undefined names, and knows the browser's globals.
      "no-undef": "off",
      "no-var": "error",
      "prefer-const": "error",
    },
  },
];
