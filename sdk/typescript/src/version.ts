// scripts/version.sh writes this number.

/** The release of FastQueue that this library belongs to. Nodes can run another one. */
export const VERSION: string = "0.9.0";
