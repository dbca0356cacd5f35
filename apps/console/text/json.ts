// Indents JSON. It works on tokens, because parsing and printing would round large numbers and drop duplicate names.

export const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;

const MAX_DEPTH = 40;

/** Returns undefined unless the text is a JSON object or array with at most MAX_DEPTH levels. */
export function indentJson(text: string): string | undefined {
  if (!/^\s*[{[]/.test(text)) return undefined;
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let result = "";
  let depth = 0;
  const newline = () => "\n" + "  ".repeat(depth);
  for (const [token] of text.matchAll(JSON_TOKEN)) {
    if (token === "{" || token === "[") {
      if (++depth > MAX_DEPTH) return undefined;
      result += token + newline();
    } else if (token === "}" || token === "]") {
      depth--;
      result += newline() + token;
    } else {
      result += token + (token === "," ? newline() : token === ":" ? " " : "");
    }
  }
  return result;
}
