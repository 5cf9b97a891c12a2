// A job type in limiter_test.go that joins the limiter of another App.
import { App, RetryAfter } from "fastqueue";

async function request(path, body) {
  const response = await fetch(process.env.API_URL + path, { method: body ? "POST" : "GET", body });
  if (response.status === 429) throw new RetryAfter(response.headers.get("Retry-After"), { pause: "queue" });
  return response.text();
}

const app = new App("typescript");
app.job("third", { limitedBy: "python.api", visibilityTimeout: 10 }, async (job) => {
  const path = `/accounts/${job.group}`;
  if (job.group) await request(path, `${await request(path)} ${job.data}`);
  else await request(`/calls/${job.queue}`);
});
await app.work();
