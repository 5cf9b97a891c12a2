// Turns what a node, a proxy or the network reports into a Failure.

import type { IncomingMessage } from "node:http";
import { type Failure, meansTooLarge, type Outcome } from "../errors.js";

/** An error as a node writes it. */
export interface WireError {
  code: string;
  detail: string;
  status?: number;
  outcome?: Outcome;
  request_id?: string;
  retry_after?: number;
}

export function wireFailure(e: WireError): Failure {
  return { code: e.code, detail: e.detail, status: e.status, outcome: e.outcome, requestId: e.request_id, retryAfter: e.retry_after };
}

/** Returns the JSON object of a response, or undefined if it has another body. */
export function readObject(response: IncomingMessage): Promise<object | undefined> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    response.on("error", reject);
    response.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      size += chunk.length;
      if (size > 32 << 20) response.destroy(new Error("the response has more than 32 MiB"));
    });
    response.on("end", () => {
      try {
        const value: unknown = JSON.parse(Buffer.concat(chunks).toString());
        resolve(typeof value === "object" && value !== null ? value : undefined);
      } catch {
        resolve(undefined);
      }
    });
  });
}

export function responseFailure(url: string, response: IncomingMessage, body: Partial<WireError> | undefined): Failure {
  const status = response.statusCode ?? 0;
  const retry_after = Number(response.headers["retry-after"]) || 0;
  if (isOfApi(body)) return wireFailure({ ...body, detail: String(body.detail ?? ""), status, retry_after });
  const outcome = status >= 300 && status < 500 ? "not_applied" : "unknown";
  if (status >= 500 || status === 408 || status === 429) {
    return { code: "unavailable", status, outcome, retryAfter: retry_after, detail: `The proxy at ${url} has reached no node.` };
  }
  if (status === 431) return { code: "bad_response", status, detail: `The headers are too large for ${url}. Check the API key or token.` };
  if (status === 413) return { code: "bad_response", status, detail: `The request is too large for the proxy at ${url}. Raise its limit.` };
  return { ...notFastQueue(url), status, outcome, retryAfter: retry_after };
}

/** Reports whether a node has written the error, or a proxy that states the outcome like one. */
function isOfApi(body: Partial<WireError> | undefined): body is WireError {
  if (typeof body?.code !== "string") return false;
  return body.outcome === "not_applied" || body.outcome === "unknown" || Boolean(body.detail && body.request_id);
}

/** Returns the failure for a client that has reached a node before, so that its address is right. */
export function asOutage(url: string, failure: Failure): Failure {
  if (failure.code !== "bad_response" || meansTooLarge(failure.status)) return failure;
  const detail = `The response from ${url} does not come from a node. Check the proxy there.`;
  return { ...failure, code: "unavailable", detail, outcome: failure.outcome ?? "unknown" };
}

/** Reports whether the content of a request can be the cause, as at a firewall. 408 and 429 only ask for patience. */
export function isRejection(status = 0): boolean {
  return status >= 300 && status < 500 && status !== 408 && status !== 429;
}

export function notFastQueue(url: string): Failure {
  const detail = `${url} does not respond like FastQueue. Check FASTQUEUE_URL or the option url: its port, and http:// or https://.`;
  return { code: "bad_response", detail };
}

/** With isConnected, the request may have reached a node. */
export function networkFailure(url: string, error: NodeJS.ErrnoException, isConnected: boolean): Failure {
  const code = error.code ?? "";
  if (code.startsWith("HPE_") || /wrong version number|packet length too long/.test(error.message)) return notFastQueue(url);
  if (/CERT|^ERR_SSL_.*ALERT|^UNABLE_TO_|^INVALID_(CA|PURPOSE)$/.test(code) || (code === "EPROTO" && !isConnected)) {
    const advice = "Check the certificate authority in FASTQUEUE_CA_FILE or the option caFile, the host name, and certFile.";
    return { code: "tls", detail: `A certificate was rejected at ${url}: ${error.message.trim()}. ${advice}` };
  }
  const detail = `No response from ${url}: ${error.message || code}. Check that a node runs there, and FASTQUEUE_URL or the option url.`;
  return { code: "unavailable", detail, outcome: isConnected ? "unknown" : "not_applied" };
}

/** Returns a pause in milliseconds that grows with each round. Its random part keeps clients from returning together. */
export function backoff(round: number, failure?: Failure): number {
  return Math.max(Math.min(50 * 2 ** round, 1000), Math.min(failure?.retryAfter ?? 0, 5) * 1000) * (0.5 + Math.random());
}
