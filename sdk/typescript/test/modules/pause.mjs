import { RetryAfter } from "../../dist/index.js";

export default function handler() {
  throw new RetryAfter(600, { pause: "queue" });
}
