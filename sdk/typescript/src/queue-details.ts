import type { QueueSettings } from "./queue-settings.js";

/** A queue that gets the jobs of a topic. */
export interface Subscriber {
  queue: string;
  /** A send to the topic fails if the queue cannot take its copy. Otherwise the queue misses it. */
  blocking: boolean;
  /** The queue has deleteWhenIdle. */
  temporary: boolean;
}

/** The settings of a queue, and its jobs by state. */
export interface QueueDetails extends Required<QueueSettings> {
  name: string;
  /** All jobs that are not finished. */
  messageCount: number;
  ready: number;
  leased: number;
  delayed: number;
  /** The delayed jobs that wait for a time, a signal or children. */
  waiting?: number;
  dead: number;
  finished: number;
  /** The schedules from `scheduleFor`. */
  schedules?: number;
  oldestMessageAge: number;
  /** The size of all jobs, as a quota counts it. */
  bytes?: number;
  /** The part of bytes that finished jobs take. */
  finishedBytes?: number;
  /** The quota of the queue allows only one job at a time. */
  stalled?: boolean;
  /** The ready jobs that the quota does not let begin yet. */
  heldBack?: number;
  /** The queue belongs to an App and has had jobs, but none with a key. */
  keyless?: boolean;
  /** A self-registered user has created the queue, so it is public. */
  selfRegistered?: boolean;
  /** Why this caller must not use the queue in place of one of its own. */
  refusal?: string;
  /** The leased jobs, and the ready ones that could start now. */
  demand?: number;
  /** A job waits for room in that queue. The limit is "max_length", "signals", or "max_bytes" of the quota. */
  blockedBy?: { queue: string; limit: string; quota: string };
  /** This job has paused the queue with RetryAfter, until a time in RFC 3339. */
  pause?: { until: string; job: string };
  /** How many groups are paused in that way, if any. */
  pausedGroups?: number;
  /** The jobs that a topic has accepted. */
  published?: number;
  /** The jobs of a topic that found no subscriber. */
  unheard?: number;
  /** The subscribers of a topic, by name. */
  subscribers?: Subscriber[];
  /** The topics of a subscriber whose sends fail if it cannot take its copy. */
  blocksTopics?: string[];
  /** The jobs of its other topics that a subscriber could not take. A topic counts those of its temporary subscribers. */
  missed?: number;
  /** The notices of onDead that wait, because their queue is full or missing. */
  pendingNotices?: number;
  /** The notices of onDead that were dropped, because too many were waiting. */
  droppedNotices?: number;
  /** Names settings that contradict each other. */
  warning?: string;
}
