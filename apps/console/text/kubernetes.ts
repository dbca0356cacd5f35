// Recognizes Kubernetes' values without a request. The server decodes them.

import type { Bytes } from "./bytes";

/** The kind of an object in Kubernetes' protobuf envelope, which starts with `1 {1 apiVersion, 2 kind}`. */
export function protobufKind(value: Bytes): Bytes | undefined {
  if (value.startsWith("\0k8s"))
    return "compressed object";
  if (!value.startsWith("k8s\0")) return undefined;
  const tag = 8 + value.charCodeAt(7);
  return value[tag] === "\x12" ? value.slice(tag + 2, tag + 2 + value.charCodeAt(tag + 1)) : "object";
}

export function isSecret(value: Bytes): boolean {
  if (!value.startsWith("{")) return protobufKind(value) === "Secret";
  try {
    return value.includes("\"Secret\"") && (JSON.parse(value) as { kind?: unknown }).kind === "Secret";
  } catch {
    return false;
  }
}
