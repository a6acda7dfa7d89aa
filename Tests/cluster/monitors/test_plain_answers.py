"""What one administrator is told of a job that has stopped, and of a single server."""

from datetime import UTC, datetime, timedelta

import pytest
from support.wire import event


def post_runs(server, script, starts):
    names = {"application": "planox2", "file_name": "jobs", "script_name": script, "host_name": "fms"}
    stops = [{"stop_time": (start + timedelta(seconds=10)).isoformat()} for start in starts]
    server.append(
        event(f"{script} {start}", start_time=start.isoformat(), **stop, **names)
        for start, stop in zip(starts, stops, strict=True)
    )


@pytest.mark.parametrize(("pause", "runs_since"), [(259, 13), (259, 5), (259, 2), (60, 13), (25, 3)])
def test_a_daily_job_with_one_gap_in_its_history_is_daily_and_overdue(server, pause, runs_since):
    last = datetime.now(UTC).replace(hour=3, minute=0, second=0, microsecond=0) - timedelta(days=3)
    days = [*range(runs_since), *range(runs_since + pause - 1, runs_since + pause + 30)]
    script = f"Stock sync {pause} {runs_since}"
    post_runs(server, script, [last - timedelta(days=day) for day in days])
    text = server.run("scripts", "show", script, code=None).stdout
    assert "overdue" in text and "daily at 03:00" in text, text


def test_doctor_names_no_node_address_or_cluster_service_under_serve(start_cluster):
    server = start_cluster(serve=True)
    assert server.status()["one_process"] is True
    text = server.run("doctor", code=None).stdout
    assert "one server" in " ".join(text.split()) and "7401" not in text
    server.stop()
    finding = server.run("doctor", "--json", code=3).json["findings"][0]
    assert finding["command"] == "daybook serve --data DIR"
