// Returns each typed payload as the result, for systemtest/producers/values_test.go.

import { z } from "zod";
import { Client } from "../dist/index.js";

const time = z.iso.datetime({ offset: true }).transform((text) => new Date(text));
const values = z.object({ at: time, instant: time, whole: z.int(), real: z.number(), price: z.coerce.number() });

await new Client().queue(process.argv[2], { payload: z.array(values) }).work((job) => job.data);
