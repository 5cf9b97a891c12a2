// Avoids the wait for a dead machine, which sends no reset (sdk/producers.md#a-dead-machine).

import net from "node:net";
import { urlToHttpOptions } from "node:url";
import { clearTimeout, setTimeout } from "../clock.js";

/** The head start that an attempt to connect has over the next one. */
export const connectStepMs = 250;

/**
 * While a socket is connecting, connects to one of the other URLs after each step or failure.
 * If one of them accepts first, nothing was sent on the socket, and `overtaken` gets the index of that URL.
 */
export function raceAgainst(socket: net.Socket, others: readonly string[], overtaken: (index: number) => void): void {
  const rivals: net.Socket[] = [];
  let timer = setTimeout(beginNext, connectStepMs);
  socket.once("connect", end).once("close", end);

  function beginNext(): void {
    clearTimeout(timer);
    const index = rivals.length;
    const url = others[index];
    if (url === undefined) return;
    const { hostname, port, protocol } = urlToHttpOptions(new URL(url));
    const rival = net.connect(Number(port ?? (protocol === "https:" ? 443 : 80)), hostname as string);
    rival.on("error", beginNext).once("connect", () => {
      end();
      if (socket.connecting) overtaken(index);
    });
    rivals.push(rival);
    timer = setTimeout(beginNext, connectStepMs);
  }

  function end(): void {
    clearTimeout(timer);
    for (const rival of rivals) rival.off("error", beginNext).on("error", ignore).destroy();
  }
}

function ignore(): void {}
