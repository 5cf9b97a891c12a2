import WebSocket from "ws";
import type { Failure } from "../../errors.js";
import type { Settings } from "../../settings.js";
import { networkFailure, notFastQueue, readObject, responseFailure } from "../response.js";

/** An open socket is paused after its first frame, which has the cluster's time. */
export interface Opened {
  socket: WebSocket;
  time: number;
  wire: { readonly bytesRead: number };
}

export type Dialed = Opened | { failure: Failure };

export function dial(url: string, session: string, authorization: string, settings: Settings): Promise<Dialed> {
  return new Promise((resolve) => {
    const socket = new WebSocket(`${url.replace(/^http/, "ws")}/v1/stream?session=${session}`, "fastqueue.v1", {
      ...settings.tls,
      headers: { Authorization: authorization, "FastQueue-Features": "tries, rollbacks, level, raw-bodies" },
      perMessageDeflate: false,
    });
    const fail = (failure: Failure) => {
      clearTimeout(timer);
      resolve({ failure: { ...failure, outcome: "not_applied" } });
      socket.terminate();
    };
    const onError = (error: Error) => fail(networkFailure(url, error, false));
    const onClose = () => onError(new Error("the connection was closed"));
    const timer = setTimeout(() => onError(new Error("the timeout is over")), settings.timeoutMs);
    socket.on("error", onError).on("close", onClose);
    socket.on("unexpected-response", (_, response) => {
      readObject(response).then((body) => fail(explain(responseFailure(url, response, body))), onError);
    });
    let wire: Opened["wire"];
    socket.once("upgrade", (response) => {
      wire = response.socket;
    });
    socket.once("message", (data) => {
      const time = Number(/"Time": ?(\d+)/.exec(String(data))?.[1]);
      if (!time) return fail(notFastQueue(url));
      clearTimeout(timer);
      socket.pause();
      resolve({ socket, time, wire });
    });
  });
}

function explain(failure: Failure): Failure {
  return failure.status === 426 ? { ...failure, code: "websocket_required" } : failure;
}
