"""Files with keys and certificates, as people save them and mix them up."""

import subprocess
import textwrap
import tracemalloc

import pytest

from fastqueue import InvalidError
from fastqueue._settings import Settings


@pytest.fixture
def file(tmp_path):
    return tmp_path / "secret.txt"


@pytest.fixture(scope="module")
def pem():
    """A certificate and its key."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout - -out -"
    return subprocess.run(command.split(), check=True, capture_output=True, text=True).stdout


def use(option, file):
    settings = Settings("https://127.0.0.1", {option: file})
    return settings.authorization() if option == "api_key_file" else settings.tls


@pytest.mark.parametrize("saved", ["{}", "{}\n", "\ufeff{}\r\n", "\n {} \n\n"])
def test_key_in_utf_8(file, saved):
    file.write_bytes(saved.format("fqk_1").encode())
    assert use("api_key_file", file) == "Bearer fqk_1"


@pytest.mark.parametrize(
    "save",
    [
        lambda text: text.strip().encode(),
        lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
        lambda text: f"# Zürich\n{text}".encode("latin-1"),
    ],
)
def test_pem_files_that_work(file, pem, save):
    file.write_bytes(save(pem))
    assert [one["subject"] for one in use("ca_file", file).get_ca_certs()] == [((("commonName", "test"),),)]
    assert use("cert_file", file)


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("option", ["api_key_file", "ca_file", "cert_file"])
def test_utf_16_is_named(file, pem, option, encoding):
    file.write_text("fqk_1\r\n" if option == "api_key_file" else pem, encoding)
    with pytest.raises(InvalidError, match=r"secret\.txt.*as UTF-8, and not as UTF-16"):
        use(option, file)


@pytest.mark.parametrize("option", ["ca_file", "cert_file"])
@pytest.mark.parametrize("save", [lambda text: textwrap.indent(text, "  "), lambda text: text.replace("-\n-", "--")])
def test_misplaced_pem_lines_are_named(file, pem, option, save):
    file.write_text(save(pem))
    with pytest.raises(InvalidError, match=r"secret\.txt.*own line, without indentation"):
        use(option, file)


@pytest.mark.parametrize("option", ["api_key_file", "ca_file", "cert_file"])
def test_large_file_is_not_read(file, option):
    with file.open("wb") as sparse:
        sparse.truncate(64 << 20)
    tracemalloc.start()
    try:
        with pytest.raises(InvalidError, match=r"secret\.txt.*larger than.*right file"):
            use(option, file)
        assert tracemalloc.get_traced_memory()[1] < 1 << 20
    finally:
        tracemalloc.stop()


def test_only_an_empty_or_missing_file_leaves_the_last_key(file):
    file.write_text("")
    settings = Settings(None, {"api_key_file": file})
    with pytest.raises(InvalidError, match=r"secret\.txt.*empty"):
        settings.authorization()
    for change in lambda: file.write_text("old"), lambda: file.write_text(""), file.unlink:
        change()
        assert settings.authorization() == "Bearer old"
    file.write_text("new", "utf-16")
    with pytest.raises(InvalidError, match="UTF-16"):
        settings.authorization()
