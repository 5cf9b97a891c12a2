"""The rules that the edition of a program selects. Other code asks for a rule by its name."""

from dataclasses import dataclass

from ._errors import invalid

EDITION_LEVEL = 6
"""The level from which a cluster knows editions."""


@dataclass(frozen=True)
class Edition:
    """Edition 1 has the rules of version 0.6, on which programs rely."""

    number: int

    @property
    def needs_setting(self) -> bool:
        """The queue must have the setting edition, which older clusters lack."""
        return self.number >= 2

    @property
    def implies_workflow(self) -> bool:
        return self.number >= 2

    @property
    def holds_technical_failures(self) -> bool:
        """Only a decision or a deadline rolls a job back. This is a rule of the cluster, which test runs imitate."""
        return self.number >= 2

    @property
    def informs_compensations(self) -> bool:
        """A compensation gets the values of its step and the reason. This is a rule of the cluster, which test runs imitate."""
        return self.number >= 2

    @property
    def holds_changed_code(self) -> bool:
        """Nothing new begins until a replay has reached the job's newest record."""
        return self.number >= 2

    @property
    def adapts_batches(self) -> bool:
        """Retry batches grow while they succeed, and all batches shrink while they are snoozed."""
        return self.number >= 2

    @property
    def saves_steps_without_value(self) -> bool:
        """A step whose untyped value cannot be JSON is saved as done, so that its effect is not repeated."""
        return self.number >= 2

    @property
    def fails_swallowed_retries(self) -> bool:
        return self.number >= 2

    @property
    def rejects_early_actions(self) -> bool:
        """Strict mode fails a direct signal, stop or cancel inside a transaction."""
        return self.number >= 2

    @property
    def restores_autocommit(self) -> bool:
        """A job that leaves Django's autocommit off loses its open transaction and its attempt."""
        return self.number >= 2

    @property
    def follows_conn_max_age(self) -> bool:
        """Django's aged connections are replaced even without App.discover."""
        return self.number >= 2


DEFAULT_EDITION = Edition(1)


def checked_edition(number: object) -> Edition:
    if type(number) is not int or number not in (1, 2):
        raise invalid(f"edition must be 1 or 2, but is {number!r}. A later edition needs a newer version of this library.")
    return Edition(number)
