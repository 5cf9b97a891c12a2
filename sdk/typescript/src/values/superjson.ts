// The build for CommonJS replaces this file with a bundle.
export { SuperJSON } from "superjson";
