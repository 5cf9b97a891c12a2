// Runs the action that its argument names, and prints the message IDs or the UpgradeError.
import { Client, UpgradeError } from "fastqueue";

const orders = new Client().queue("orders");
try {
  switch (process.argv[2]) {
    case "send":
      console.log((await orders.send("first", { priority: 5, key: "order-1", attributes: { shop: "north" } })).id);
      for (const job of await orders.sendMany([{ data: "second" }, { data: "third" }])) console.log(job.id);
      break;
    case "keep":
      console.log((await orders.send("kept", { keep: 3600 })).id);
      break;
    case "work":
      await orders.work((job) => console.log(job.id));
  }
} catch (error) {
  if (!(error instanceof UpgradeError)) throw error;
  console.log("UpgradeError:", error.message);
}
