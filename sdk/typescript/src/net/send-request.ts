import type { Entry } from "../message.js";
import type { Call, Http } from "./http.js";

/** What a node has done with the entries of a request. Their Id is their position. */
export interface SendResponse {
  Successful: { Id: string; MessageId: string; Duplicate?: boolean }[];
  Failed: { Id: string; Code: string; Message: string }[];
  /** An earlier attempt has an unknown outcome. */
  hasDoubt: boolean;
  /** Only the first entry of a shared request has reached a node. */
  isOnlyFirst?: boolean;
}

/** A single message is a batch, too, so that all sends have one kind of response. */
export async function requestSend(http: Http, path: string, entries: Entry[], isShared = false): Promise<SendResponse> {
  const body = { Action: "SendMessageBatch", Entries: entries.map((entry, i) => ({ Id: String(i), ...entry })) };
  let hasDoubt = false;
  const onDoubt = () => (hasDoubt = true);
  const hasKeys = entries.every((entry) => entry.MessageDeduplicationId && entry.IfExists !== "signal");
  const call: Call = { method: "POST", path, body, expect: "Successful", hasIdempotencyKey: true, isShared, hasKeys, onDoubt };
  const { Successful, Failed } = await http.call<SendResponse>(call);
  return { Successful, Failed: Failed ?? [], hasDoubt, isOnlyFirst: Boolean(call.hiddenSince) };
}
