// worker.mts
import { app, remind } from "./src/jobs.js";

remind.handle((job) => console.log("reminder for order", job.data.orderId));
await app.work();
process.exit();
