export class TooManyRequests extends Error {
  retryAfter = 3600;
}

export async function llm(prompt: string): Promise<string> {
  if (prompt === "too much") throw new TooManyRequests();
  return prompt.toUpperCase();
}

export async function model(texts: string[]): Promise<number[][]> {
  return texts.map((text) => [text.length, texts.length]);
}
