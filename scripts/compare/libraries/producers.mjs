// Concurrent producers that share a client. The argument is the path of the library. See ../producer.go.
const { Client } = await import(process.argv[2]);
const { PRODUCERS, QUEUE, BODY } = process.env;
const queue = new Client().queue(QUEUE);

async function produce() {
  for (;;) await queue.send(BODY);
}

await Promise.all(Array.from({ length: Number(PRODUCERS) }, produce));
