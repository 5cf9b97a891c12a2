export default (job) => [job.planned?.getTime(), job.plannedLocal];
