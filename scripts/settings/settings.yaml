# The settings of a queue. After a change, run scripts/generate.sh. table.go explains the keys.
# Add a new setting at the end, because responses and Go structs keep the order of this list.

sections:
  - title: Attempts
    names: [visibility_timeout, max_attempts, retry_delay, max_retry_delay, interruptible]
  - title: Limits
    names: [max_per_second, max_per_period, max_per_period_per_group, rate_period, max_leased,
      max_leased_per_group, limited_by, max_length, max_message_bytes, max_schedules]
  - {title: Time, names: [delay, retention, wait_time, deduplication_window]}
  - {title: Finished jobs, names: [keep_finished, max_finished]}
  - {title: Dead letters, names: [dead_letter_queue, fresh_attempts, on_dead]}
  - {title: Search, names: [labels]}

settings:
  - name: max_length
    value: {type: number, min: 1, max: 100_000_000, default: 10_000, library: 1_000_000, long: true}
    example: '1000'
    doc: The number of messages that the queue holds in all states, including delayed and dead ones.
    notes:
      api: A send to a full queue gets `queue_full`.
      go: A send to a full queue fails with CodeQueueFull.
      python typescript: A send to a full queue fails with QueueFullError.
      java: A send to a full queue throws {@link FastQueueException.QueueFull}.
    flag: messages that the queue can hold, MIN to MAX; DEFAULT in a new queue
    label: Maximum length
    unit: messages
    hint: A full queue rejects sends.

  - name: visibility_timeout
    value: {type: seconds, max: 43_200, default: 30}
    doc: How long a received message is leased.
    schema: QueueVisibilityTimeout
    notes:
      api: The consumer has this time to delete the message.
      go: It applies to Receive. Work ignores it, and uses WorkerOptions.VisibilityTimeout.
      python typescript: Workers of this library ignore it, and use the option of `work` with the
        same name.
      java: Workers of this library ignore it, and use {@link WorkOptions#visibilityTimeout}.
    flag: how long consumers lease a message, at most MAX; DEFAULT in a new queue
    label: Visibility timeout
    hint: How long a lease lasts if the worker does not renew it.

  - name: max_attempts
    value: {type: number, max: 1_000, library: 20}
    example: '5'
    doc: A message is dead when this many attempts have failed. An expired lease is a failed
      attempt, too.
    zero: no limit, so a message is retried forever
    flag: attempts after which a failing message is dead, at most MAX; 0 means no limit, as in a new
      queue
    label: Attempts
    hint: After the last failed attempt, a message is dead. 0 means no limit.

  - name: retry_delay
    value: {type: seconds, max: 86_400, default: 1}
    doc: The time between the first failed attempt and the next one. It doubles with each attempt,
      and jitter adds up to 25 %.
    notes:
      api: It applies to attempts that fail with an `Error`.
    flag: time before the second attempt, at most MAX; it doubles with each attempt; DEFAULT in a
      new queue
    label: Retry delay
    hint: After the first failed attempt. It doubles with each further one.

  - name: max_retry_delay
    value: {type: seconds, max: 86_400, default: 300, library: 3_600}
    doc: The time at which the retry delay stops doubling. Jitter adds up to 25 %. While this
      setting has its default, it rises to `retry_delay` if that is longer.
    flag: longest retry delay before jitter adds up to a quarter, at most MAX; DEFAULT in a new
      queue, or the retry delay if that is longer
    label: Longest retry delay
    hint: The delay stops doubling here. The default rises with a longer retry delay.

  - name: dead_letter_queue
    value: {type: queue}
    doc: The queue to which messages move when they die. They are ready there, so its workers run
      them. If that queue is full or missing, or the name is empty, they stay dead in their own
      queue.
    guide: failed-jobs.md
    label: Dead-letter queue
    hint: "Empty: dead messages stay in this queue."

  - name: delay
    value: {type: seconds, max: 900}
    doc: The time until a new message without its own delay is ready. It must be shorter than
      `retention`.
    schema: QueueDelay
    notes:
      api: A message sets its own delay with `DelaySeconds`.
    flag: time until messages are ready that were sent without a delay, at most MAX; 0 in a new
      queue
    label: Delay
    hint: For messages without their own delay.

  - name: retention
    value: {type: seconds, least: 60, max: 315_360_000}
    doc: Messages expire this long after they were sent, even if they are delayed or leased. Dead
      messages stay. A change also applies to existing messages, so an update that would delete
      some needs `delete_up_to`.
    zero: that messages never expire
    flag: delete messages this long after they were sent, 1m to MAX; 0 means never, as in a new
      queue
    label: Retention
    hint: Older messages are deleted unless they are dead. 0 means never.

  - name: wait_time
    value: {type: seconds, max: 20}
    doc: How long a receive over HTTP without its own wait time waits for a message.
    notes:
      api: A receive sets its own wait time with `WaitTimeSeconds`.
      go: A Receive sets its own wait time with Wait. Work ignores this setting.
      python typescript java: Workers of this library ignore it.
    flag: how long a receive without a wait time waits for a message, at most MAX; 0 in a new queue
    label: Wait time
    hint: For receives without their own wait time.

  - name: max_message_bytes
    value: {type: bytes, min: 1_024, max: 1_048_576, default: 1_048_576}
    doc: The largest size of a new message, counting the body and the attributes.
    flag: largest size of a message with its attributes, MIN to MAX; DEFAULT in a new queue
    label: Largest message
    hint: Body and attributes together.

  - name: paused
    value: {type: switch}
    doc: Whether deliveries are stopped. Producers can still send, running jobs continue, and
      messages still expire.
    notes:
      api: Receives return no messages, and all other requests work.

  - name: max_leased
    value: {type: number, min: 1, max: 1_000_000, default: 1_000_000}
    doc: The number of messages that all consumers together can lease at a time. At the limit, they
      receive no messages. Lowering the limit ends no lease.
    flag: messages that consumers can lease at the same time, MIN to MAX; DEFAULT in a new queue
    label: Leased messages
    unit: messages
    hint: How many jobs can run at the same time.

  - name: max_leased_per_group
    value: {type: number, max: 1_000_000}
    doc: Like `max_leased`, for each group. It does not limit messages without a group.
    zero: no limit
    notes:
      api: The group is the `MessageGroupId`.
    flag: messages of each group that consumers can lease at the same time, at most MAX; 0 means no
      limit, as in a new queue
    label: Leased in each group
    unit: messages
    hint: 0 means no limit.

  - name: max_per_second
    value: {type: number, max: 1_000_000}
    doc: "The rate limit: the number of messages that all consumers together get in one second. They
      can all arrive at the same time."
    zero: no limit
    flag: messages that consumers receive in each second, at most MAX; 0 means no limit, as in a new
      queue
    label: Deliveries per second
    hint: 0 means no limit.

  - name: max_per_period
    value: {type: number, max: 1_000_000_000}
    doc: The number of messages that all consumers together get in any stretch of `rate_period`.
      Retries and returned messages count, too, and all can arrive at the same time.
    zero: no limit
    flag: messages that consumers receive in any --rate-period, at most MAX; 0 means no limit, as in
      a new queue
    label: Deliveries per period
    hint: Of the whole queue. 0 means no limit.

  - name: max_per_period_per_group
    value: {type: number, max: 1_000_000_000}
    doc: Like `max_per_period`, for each group. A group at its limit blocks no other group. It does
      not limit messages without a group.
    zero: no limit
    notes:
      api: The group is the `MessageGroupId`.
    flag: messages of each group that consumers receive in any --rate-period, at most MAX; 0 means
      no limit, as in a new queue
    label: Deliveries per period and group
    hint: A group at its rate holds up no other one. 0 means no limit.

  - name: rate_period
    value: {type: seconds, min: 1, max: 86_400, default: 60, implied: true}
    doc: The sliding window of `max_per_period` and `max_per_period_per_group`. A delivery can count
      up to 2 % longer. The window does not change `max_per_second`.
    flag: period of --max-per-period and --max-per-period-per-group, MIN to MAX; DEFAULT in a new
      queue
    label: Period
    hint: No stretch of this length has more deliveries than these two rates allow.

  - name: fifo
    value: {type: switch, only: create}
    doc: Whether the messages of each group are delivered in order, one after the other. A failing
      message blocks its group until it is dead. Each message needs a group, and cannot have its own
      priority, delay or start time.
    guide: limits-and-pause.md
    notes:
      api: The group is the `MessageGroupId`.
    flag: deliver each group in order, one message after the other; each message then needs a group

  - name: deduplication_window
    value: {type: seconds, max: 604_800, default: 300}
    doc: How long a deduplication key is taken after a send, whether or not the job has ended.
    zero: that the key is taken until the job has ended (deleted, expired, moved or dead)
    guide: unique-jobs.md
    notes:
      api: The key is the `MessageDeduplicationId`.
    flag: how long the key of a message is taken, at most MAX; 0 means while the message exists;
      DEFAULT in a new queue
    label: Deduplication window
    hint: How long a key is taken. In a queue, 0 means while its message exists.

  - name: deduplicate_content
    value: {type: switch}
    doc: Whether a hash of the body is the deduplication key of messages without one. It needs
      `fifo`.
    notes:
      api: The key is the `MessageDeduplicationId`.
    flag: use the body as the key of messages without one; only with --fifo

  - name: deduplicate_per_group
    value: {type: switch}
    doc: Whether each group has its own deduplication keys. It needs `fifo`.
    notes:
      go: ByKey then also needs Ref.InGroup.
      python: "`job(key=...)` then also needs the group."
      typescript: "`job({ key })` then also needs the group."
    flag: give each group its own keys; only with --fifo

  - name: keep_finished
    value: {type: seconds, max: 2_592_000}
    doc: How long a job stays with its result when it is done, cancelled or expired.
    zero: that the job is deleted immediately and has no result
    notes:
      api: A job can override this with `KeepSeconds`.
      go: A job can override this with Keep. Wait works only for jobs that stay.
      python typescript: A job can override this with the option `keep`.
      java: A job can override this with {@link SendOptions#keep}.
    flag: how long finished jobs stay with their results, at most MAX; 0 means that they are deleted
      at once, as in a new queue
    label: Keep finished jobs
    hint: How long a job stays with its result. 0 deletes it at once.

  - name: max_finished
    value: {type: number, min: 1, max: 100_000_000, default: 1_000_000, implied: true, long: true}
    doc: The number of finished jobs that stay. Above it, the oldest ones are deleted early.
    flag: finished jobs that the queue keeps, MIN to MAX; above that, the oldest ones are deleted;
      DEFAULT in a new queue
    label: Most finished jobs
    unit: jobs
    hint: Above this number, the oldest ones are deleted.

  - name: fresh_attempts
    value: {type: switch}
    doc: Whether dead letters that arrive in this queue begin with their first attempt. Otherwise
      their earlier attempts count towards `max_attempts` here. They keep their failures. Set it on
      the dead-letter queue, not on the queue in which they die. The job types of an App always give
      fresh attempts.
    flag: let dead letters that arrive in this queue begin with their first attempt
    label: Fresh attempts
    hint: Dead letters that arrive here from other queues begin with their first attempt.

  - name: topic
    value: {type: switch, only: create}
    doc: Whether the queue stores nothing, and gives a copy of each message to each queue that has
      it in `topics`. Only `fifo`, `max_message_bytes`, `tags` and the settings for deduplication
      can then differ from their defaults.
    guide: topics.md
    flag: store nothing, and give a copy of each message to each queue that subscribes with --topics

  - name: topics
    value: {type: queues}
    doc: "Up to 100 existing topics, of whose later messages the queue gets copies. A new
      subscription needs the `receive` permission on its topic. If the caller also has `manage` on
      the topic and the queue is permanent, a new or existing subscription becomes blocking: a send
      to the topic fails while the queue is full. Otherwise a permanent queue takes copies up to ten
      times `max_length`, and misses further messages. An update
      replaces the whole list, and responses have it sorted."
    notes:
      go: QueueDetails.BlocksTopics names the blocking subscriptions. In an update, an empty list
        that is not nil ends all subscriptions.

  - name: delete_when_idle
    value: {type: seconds, least: 10, max: 604_800, only: create}
    doc: "Makes the queue temporary: it is deleted with its messages when it has had no consumer for
      this long."
    zero: that the queue is permanent
    notes:
      python typescript: "`work` then fails with NotFoundError."
    flag: delete the queue with its messages when it has had no consumer for this long, 10s to MAX;
      0 means never, which is the default

  - name: tags
    value: {type: labels}
    example: '{"team": "payments"}'
    doc: Up to 50 names and values by which operators find the queue, for example the team that owns
      it. A name has 1 to 128 bytes without `=`, and a value up to 256 bytes. An update adds or
      replaces the given tags, and keeps the others.
    notes:
      go: QueueFilter selects queues by them.

  - name: remove_tags
    value: {type: names, only: update}
    doc: The names of the tags to remove.

  - name: sqs_attributes
    value: {type: labels}
    doc: Attributes that have an effect only for clients of Amazon SQS. They are `Policy`,
      `RedriveAllowPolicy`, `FifoThroughputLimit`, `KmsMasterKeyId`, `KmsDataKeyReusePeriodSeconds`
      and `SqsManagedSseEnabled`. An update adds or replaces the given attributes, and an empty
      value removes one.
    guide: sqs.md

  - name: remove_subscribers
    value: {type: queues, only: update}
    doc: The queues whose subscriptions to this topic end. They keep their messages.

  - name: nonblocking_topics
    value: {type: queues, only: update}
    doc: Those of `topics` whose messages the queue misses beyond ten times `max_length`, even if the caller
      manages the topic or the subscription has blocked so far.

  - name: workflow
    value: {type: switch, retired: true}
    doc: Has no effect, because every queue has these rules.

  - name: on_dead
    value: {type: queue}
    doc: The queue that gets a new job for each death, with the payload and the group of the dead job,
      and with its ID, queue and error as attributes. The dead job stays, so you can still retry it.
      It cannot be combined with `dead_letter_queue`. An empty name means none.
    flag: queue that gets a notice of each job that dies here; the dead job stays
    guide: failed-jobs.md
    label: Notices of deaths
    hint: "This queue gets a new job for each death, and the dead job stays. Empty: none."

  - name: lift_pauses
    value: {type: switch, only: update}
    doc: Whether to end the pauses that jobs have asked for, also those of groups.

  - name: delete_up_to
    value: {type: number, max: 1000000000000, long: true, only: update}
    doc: How many waiting messages this update may delete. An update fails with their number if its
      `retention` would delete more, or if it clears `on_dead` while more notices wait.

  - name: if_version
    value: {type: text, only: update}
    doc: The version in the details of the queue. If another request has changed its settings since
      you read them, nothing changes, and the update fails with the code settings_changed.

  - name: edition
    value: {type: number, min: 1, max: 2, default: 1, implied: true, retired: true}
    doc: Has no effect, because every queue has the rules of edition 2.

  - name: limiter
    value: {type: switch, only: create}
    doc: Whether the queue stores nothing, and applies its limits to all queues together that name it
      in `limited_by`. Only `max_leased`, `max_leased_per_group`, `max_per_second`, `max_per_period`,
      `max_per_period_per_group`, `rate_period`, `paused` and `tags` can then differ from their
      defaults.
    guide: limits-and-pause.md
    flag: store nothing, and apply the limits to all queues together that join with --limited-by

  - name: limited_by
    value: {type: queue}
    doc: The existing limiter whose limits this queue shares with up to 99 others. The queue's own
      limits still apply. Joining needs the `send` permission on the limiter. An empty name means
      none.
    flag: limiter whose limits this queue shares with others; its own limits still apply
    guide: limits-and-pause.md
    label: Limiter
    hint: "The queue shares the limits of this limiter with its other members. Empty: none."

  - name: interruptible
    value: {type: switch}
    doc: Whether a stop interrupts a running job and cancels it. A replacement, the timeout of a call
      and the end of the parent then do the same, and a replacement begins only after the old handler
      has exited. Jobs that have registered a compensation or a commit are not interrupted, and
      their children only by a stop of their own.
    flag: let a stop or a replacement interrupt the running job
    label: Interruptible
    hint: A stop or a replacement interrupts the running job.

  - name: max_schedules
    value: {type: number, max: 1_000_000}
    doc: The number of customer schedules that the queue can have. Lowering the limit deletes none.
    zero: that the queue takes none
    flag: customer schedules that the queue can have, at most MAX; 0 in a new queue
    label: Customer schedules
    unit: schedules
    hint: Lowering the limit deletes none.

  - name: labels
    value: {type: names}
    doc: Up to four names of attributes that the queue indexes, so that a search for their values
      reads no other jobs. `group` means the group. Children, follow-up jobs and compensations
      inherit the labels that both queues name, if the value has at most 256 bytes. An update
      replaces the whole list, and the queue then indexes its jobs again in the background.
    notes:
      go: In an update, an empty list that is not nil removes all labels.
    flag: up to four attributes to index for searches, separated by commas; group means the group
    label: Labels
    hint: Up to four attributes to index, such as "order, group".
