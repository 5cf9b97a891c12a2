// Idempotency keys and the sessions of streams belong to a caller, so a send that another one
// repeats is stored again.

/** Each API key is a caller. The tokens of a user, or of a subject of an issuer, are one caller. */
export function isSameCaller(one: string, other: string): boolean {
  return callerOf(one) === callerOf(other);
}

function callerOf(authorization: string): string {
  try {
    const payload = Buffer.from(authorization.split(".")[1] ?? "", "base64url");
    // The audience chooses among issuers with the same URL.
    // The cluster's own tokens name a user in uid, or a subject in who.
    const { iss, aud, sub, uid, who } = JSON.parse(payload.toString()) as Record<string, unknown>;
    return sub ? JSON.stringify([iss, aud, sub, uid, who]) : authorization;
  } catch {
    return authorization;
  }
}
