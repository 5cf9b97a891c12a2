// A web server. A request for /NUMBER sends that order, and an error ends the process.
import { createServer } from "node:http";
import { Client } from "fastqueue";

const client = new Client();
await client.queue("starts").send(process.pid);
const orders = client.queue("orders");

createServer(async (request, response) => {
  const job = await orders.send(Number(request.url.slice(1)));
  response.end(`${job.id} ${process.pid}`);
}).listen(Number(process.argv[2]), "127.0.0.1");
