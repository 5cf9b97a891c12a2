import { test } from "vitest";
import { parseFrame } from "../dist/net/thread/frame.js";

const receipt = (n) => ({ MessageId: `id-${n}`, ReceiptHandle: `a+/${n}=` });
const frameOf = (...Messages) => ({ Time: 1798000000009, Subscription: 3, Messages });

test("bodies that look like jobs add no receipt", (t) => {
  const bodies = [JSON.stringify(frameOf(receipt(8), receipt(9))), ",{", "\\", '"ReceiptHandle"'];
  const text = JSON.stringify(frameOf(...bodies.map((Body, n) => ({ ...receipt(n), Body }))));
  t.expect(parseFrame(text)).toEqual(frameOf(...bodies.map((_, n) => receipt(n))));
});

test("a frame with the fields for steps is skimmed, too", (t) => {
  const head = { Time: 1798000000009, Subscription: 3, MaxAttempts: 5, Workflow: true, Rollbacks: true, Edition: 2, Level: 7 };
  const Messages = [{ ...receipt(1), Steps: [{ Kind: "child", MessageId: "id-2" }] }];
  t.expect(parseFrame(JSON.stringify({ ...head, Messages }))).toEqual(frameOf(receipt(1)));
});

test("unusual frames are parsed whole", (t) => {
  for (const frame of [
    frameOf({ ...receipt(1), Attributes: receipt(9) }),
    frameOf(receipt(1), { Body: "first", ...receipt(2) }),
    { ...frameOf(receipt(1)), Results: [{ Number: 1 }] },
  ]) {
    t.expect(parseFrame(JSON.stringify(frame))).toEqual(frame);
  }
  t.expect(() => parseFrame(JSON.stringify(frameOf(receipt(1))).slice(0, -1))).toThrow();
});
