import { app } from "./checkout.mjs";

await app.work();
process.exit();
