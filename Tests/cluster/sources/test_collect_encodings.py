"""The collector stops at text that needs --encoding, and then records each run once, with its right name."""

import subprocess

import pytest
from support import releases
from support.collecting import PERMISSIONS, collect, site_at
from support.harness import until

NAMES = ["Prüfen", "Mahnläufe €", "Übertrag"]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with site_at(tmp_path_factory.mktemp("site"), "2026-11-03T12:00:00Z") as started:
        yield started


def run(host, index, encoding):
    lines = (
        f'2026-11-03 10:0{index}:0{second}.000 +0000\tInformation\t{number}\t{host}\tSchedule "{NAMES[index]}" {text}.\r\n'
        for second, number, text in ((0, 148, "running"), (5, 150, "completed"))
    )
    return "".join(lines).encode(encoding)


def log_with(directory, host, encodings):
    (folder := directory / "Logs").mkdir(exist_ok=True)
    (folder / "Event.log").write_bytes(b"".join(run(host, *each) for each in enumerate(encodings)))
    return folder


def recorded(site, host):
    return [row["script_name"] for row in site.revisions(host)]


def test_a_follower_warns_at_a_line_that_is_not_utf8_and_the_variable_brings_every_run(site, tmp_path):
    state = ("--state", str(tmp_path / "state"))
    folder = log_with(tmp_path, "followed", ["utf-8"])
    with site.follow(folder, *state) as collector:
        until(lambda: recorded(site, "followed") == NAMES[:1], 60, "the first run is recorded")
        with (folder / "Event.log").open("ab") as file:
            file.write(run("followed", 1, "cp1252") + run("followed", 2, "utf-8"))
        until(lambda: "warning: Event.log is not UTF-8 in line 3" in collector.said(), 60, "the warning")
        assert "--encoding windows-1252" in collector.said() and "DAYBOOK_ENCODING" in collector.said()
        assert collector.end() == 0
    assert recorded(site, "followed") == NAMES[:1]

    collect(folder, *state, environment=site.environment | {"DAYBOOK_ENCODING": "windows-1252"})
    assert recorded(site, "followed") == NAMES


def test_doctor_names_the_remedy_and_rotations_lose_no_line_meanwhile(site, tmp_path):
    state = ("--state", str(tmp_path / "state"))
    token = ("--token-file", site.make_token("waiting", PERMISSIONS))
    folder = log_with(tmp_path, "rotated", ["cp1252"])
    site.collect(folder, *state, *token, code=1)

    def doctor():
        return " ".join(site.server.run("doctor", code=None).stdout.split())

    until(lambda: "(waiting) of planox2 keep being refused" in doctor(), 60, "the finding", 0.5)
    assert "restarted with --encoding, or DAYBOOK_ENCODING" in doctor()
    for index in (1, 2):
        (folder / "Event.log").rename(folder / "Event-old.log")
        (folder / "Event.log").write_bytes(run("rotated", index, "cp1252"))
        for _ in range(2):
            assert "state.logs/1" in site.collect(folder, *state, code=1).stderr
    assert sorted(path.name for path in (tmp_path / "state.logs").iterdir()) == ["1", "2", "3"]
    assert recorded(site, "rotated") == []

    summary = site.collect(folder, *state, "--encoding", "windows-1252").json
    assert [summary[name] for name in ("lines", "recorded", "gaps")] == [6, 3, 0]
    assert recorded(site, "rotated") == NAMES
    assert not (tmp_path / "state.logs").exists()


@pytest.mark.parametrize("encoding", ["windows-1252", "utf-16le", "utf-16be"])
def test_a_single_read_is_refused_whole_and_names_the_flag(site, tmp_path, encoding):
    folder = log_with(tmp_path, encoding, [encoding] * 3)
    for flags in ((), ("--dry-run",)):
        done = site.collect(folder, *flags, code=1)
        assert f"--encoding {encoding}" in done.stderr and not done.stdout
    assert recorded(site, encoding) == []
    site.collect(folder, "--encoding", encoding)
    assert recorded(site, encoding) == NAMES


def test_an_unknown_encoding_is_a_usage_error(tmp_path):
    folder = log_with(tmp_path, "unknown", ["utf-8"])
    assert "iconv -l" in collect(folder, "--dry-run", "--encoding", "western", code=2).stderr


@pytest.mark.parametrize("keeps_state", [False, True])
@pytest.mark.parametrize("encoding", ["windows-1252", "utf-16le"])
def test_what_0_7_0_recorded_without_the_flag_is_not_recorded_again(site, tmp_path, encoding, keeps_state):
    host = f"upgraded-{encoding}-{keeps_state}"
    encodings = ["utf-8" if encoding == "windows-1252" else encoding, encoding, encoding]
    state = ("--state", str(tmp_path / "state")) if keeps_state else ()
    old = releases.program(releases.BY_VERSION["0.7.0"])
    folder = log_with(tmp_path, host, encodings[:2])
    subprocess.run([old, "collect", "filemaker", folder, *state], env=site.environment, check=True)
    assert recorded(site, host) == NAMES[:2]
    summary = site.collect(log_with(tmp_path, host, encodings), *state, "--encoding", encoding).json
    assert (summary["lines"], summary["recorded"]) == (2 if keeps_state else 6, 1)
    assert recorded(site, host) == NAMES
