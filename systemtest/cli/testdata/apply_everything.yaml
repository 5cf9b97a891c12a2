queues:
  - name: "1e3"
    max_length: 5
    visibility_timeout: 0
    max_attempts: 3
    retry_delay: 0
    max_retry_delay: 1h
    delay: 90s
    retention: 14d
    wait_time: 20s
    max_message_bytes: 2048
    paused: true
    max_leased: 4
    max_leased_per_group: 2
    max_per_second: 7
    deduplication_window: 0
    keep_finished: 1d
    max_finished: 9
    tags:
      "<<": "null"
      empty: ""
      team: "a: b # é"
    sqs_attributes:
      Policy: "{\"Version\": \"2012-10-17\"}"
  - name: dead.fifo
    fifo: true
  - name: orders.fifo
    fifo: true
    deduplicate_content: true
    deduplicate_per_group: true
    dead_letter_queue: dead.fifo
schedules:
  - name: "true"
    queue: "1e3"
    cron: "*/5 * * * *"
    time_zone: Europe/Berlin
    paused: true
    message:
      MessageBody: " two\r\nlines\n"
      MessageAttributes:
        bytes:
          BinaryValue: "AAE="
          DataType: Binary
        number:
          DataType: Number
          StringValue: "1.50"
        plain: text
      DelaySeconds: 0
      Priority: -3
      MessageGroupId: g
      MessageDeduplicationId: k
      KeepSeconds: 1m
users:
  - username: ada
    can: []
    password_env: PASSWORD_ADA
  - username: admin
    can: [admin]
    password_env: PASSWORD_ADMIN
api_keys:
  - name: "worker 1"
    can: ["look *", backup]
    expires_in_days: 90
    sqs: true
    key_env: API_KEY_WORKER_1
issuers: []
