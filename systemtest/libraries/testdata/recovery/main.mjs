// Runs the guide's app that APP names, with leases of LEASE seconds. The shop also gets a plain job.
import { app as shop } from "./checkout.mjs";
import { app as news } from "./digest.mjs";
import { app as search } from "./embed.mjs";
import { mail } from "./services.mjs";

shop.job("receipt", { visibilityTimeout: Number(process.env.LEASE) }, (job) => mail(job.data));

await { shop, search, news }[process.env.APP].work();
process.exit();
