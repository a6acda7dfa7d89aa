"""The collector opens a state file that release 0.3.0 wrote while a run was open."""

import gzip
from pathlib import Path

STATE = Path(__file__).parents[2] / "Recorded/collector-state-1.gz"


def line(clock, number, text):
    return f'2026-11-24 {clock}.000 +0100\tInformation\t{number}\tfms1\tSchedule "Nightly" {text}.\n'


def test_the_state_is_read_to_its_end_and_written_in_the_new_format(server, tmp_path):
    (logs := tmp_path / "logs").mkdir()
    read = line("01:00:00", 148, "running") + line("01:00:30", 1216, "was skipped") * 2100
    (logs / "Event.log").write_text(read + line("01:01:00", 150, "completed"))
    (state := tmp_path / "state").write_bytes(gzip.decompress(STATE.read_bytes()))
    done = server.run("collect", "filemaker", logs, "--state", state, "--application", "planox2")
    # The name of the cluster is the last thing in the file.
    assert "another log than before" in done.stderr
    assert state.read_bytes().startswith(b"daybook collect filemaker 2\n")
    assert [row["duration_seconds"] for row in server.run("search", "--json").rows] == [60]
