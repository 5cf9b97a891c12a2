export default (job) => job.compensates ?? null;
