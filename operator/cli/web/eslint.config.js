import js from "@eslint/js";

export default [
  js.configs.recommended,
  // TypeScript knows the browser's globals, and reports undefined names.
  { rules: { "no-undef": "off", eqeqeq: "error", "no-eval": "error", "prefer-const": "error" } },
];
