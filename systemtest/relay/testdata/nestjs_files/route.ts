// src/app/reminders/route.ts
import { remind } from "../../jobs";

export async function POST(request: Request) {
  const job = await remind.send(await request.json());
  return Response.json({ job: job.id });
}
