import { z } from "zod";

const Completion = z.object({ id: z.string(), choices: z.array(z.object({ index: z.number() })) });

export async function handle({ n }) {
  const response = await fetch(process.env.API_URL, { method: "POST", body: JSON.stringify({ n }) });
  return Completion.parse(await response.json()).id;
}
