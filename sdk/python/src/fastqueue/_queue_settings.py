"""The settings of a queue. A node would ignore a misspelt name, so the library checks them."""

from typing import TypedDict


class QueueSettings(TypedDict, total=False):
    """Times are whole seconds. docs/reference.md has the meanings, ranges and defaults."""

    max_length: int
    visibility_timeout: int
    max_attempts: int
    retry_delay: int
    max_retry_delay: int
    dead_letter_queue: str
    delay: int
    retention: int
    wait_time: int
    max_message_bytes: int
    paused: bool
    max_leased: int
    max_leased_per_group: int
    max_per_second: int
    fifo: bool
    deduplication_window: int
    deduplicate_content: bool
    deduplicate_per_group: bool
    keep_finished: int
    max_finished: int
    tags: dict[str, str]
