// The bank, the carrier and the mail of the checkout, and the model of the batch handler.
import { GiveUp } from "fastqueue";

async function post(action, order, key) {
  const url = `${process.env.SERVICES}/${action}/${key}/${order}`;
  const { status } = await fetch(url, { method: "POST" });
  if (status === 409) throw new GiveUp("refused");
  if (status !== 200) throw new Error("no response");
}

export const bank = {
  charge: (order, key) => post("charge", order, key),
  refund: (key) => post("refund", "-", key),
};
export const carrier = { ship: (order, key) => post("ship", order, key) };
export const mail = (order) => post("mail", order, "-");

export async function model(texts) {
  await post("embed", texts.join(","), "-");
  return texts.map(() => [0.5]);
}
