// Prepares a value for display: decodes Kubernetes' objects, and hides the values of Secrets.

import { type Bytes, fromText } from "../text/bytes";
import { isSecret } from "../text/kubernetes";
import { call } from "./gateway";
import { messageOf } from "./http";

export interface Decoded {
  /** The object as JSON, or why it cannot be decoded. Other values are unchanged. */
  readable: Bytes;
  /** Undefined for a hidden Secret. */
  stored: Bytes | undefined;
  failed?: boolean;
}

type Reply = Partial<{ json: string; secret: boolean; failed: boolean }>;

export type Decoder = (value: Bytes) => Promise<Decoded>;

/** Never rejects. A Secret stays hidden if the request fails. */
export async function decodeValue(value: Bytes, showSecrets = false): Promise<Decoded> {
  const isCompressed = value.startsWith("\0k8s");
  if (!isCompressed && !/^k8s(\0|:enc:)/.test(value) && !isSecret(value))
    return {readable : value, stored : value};
  const request = { value: btoa(value), show_secrets: showSecrets };
  const reply: Reply = await call<Reply>("keys/decode", request)
    .catch((error: unknown) => ({ json: `Cannot decode this value. ${messageOf(error)}`, failed: true }));
  const {json, failed = false, secret = failed&& isCompressed} = reply;
  const stored = showSecrets || !(secret || isSecret(value)) ? value : undefined;
  return { readable: json ? fromText(json) : stored ?? "(hidden)", stored, failed };
}
