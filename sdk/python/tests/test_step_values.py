"""Values of steps that only look like models."""

from types import SimpleNamespace
from unittest import mock

import pytest

from fastqueue import App, testing


@pytest.mark.parametrize("kind", [mock.Mock, mock.MagicMock])
def test_step_that_returns_a_mock_ends(kind):
    app, bank = App("mocked"), kind()

    @app.job
    def pay(job):
        job.step("charge", bank.charge, 5)

    assert testing.run(pay, None).error is None
    bank.charge.assert_called_once_with(5)


def test_model_may_dump_a_dict_with_attributes():
    class Dotted(dict):
        __getattr__ = dict.__getitem__

    model = SimpleNamespace(model_dump=lambda **_: Dotted(a=1))
    assert testing.run(lambda job: job.step("load", lambda: model), None).result == {"a": 1}
