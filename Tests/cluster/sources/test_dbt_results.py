"""dbt's `run_results.json`, and paths into lists."""

import json

from support.job_logs import suggested


def results_of(day):
    def result(model, status):
        timing = [{"name": name, "started_at": f"2026-11-{day}T03:00:0{second}Z"} for second, name in enumerate(("compile", "execute"))]
        return {"status": status, "timing": timing, "execution_time": 2.5, "unique_id": model, "compiled_code": "select 1 " * 2_000}

    return json.dumps({"metadata": {"dbt_version": "1.9.0"}, "results": [result("model.shop.orders", "success"), result("model.shop.stock", "error")]})


def test_the_results_of_each_day_are_runs_of_their_models(append, server):
    flags = suggested(append, results_of(24))
    for day, recorded in ((24, 2), (25, 2), (25, 0)):
        assert f"2 events: {recorded} recorded" in append(results_of(day), *flags).stdout
    rows = server.run("search", "--query", "script:model.shop.stock", "--json").rows
    runs = sorted((run["start_time_utc"], run["duration_seconds"], run["outcome"]) for run in rows)
    assert runs == [(f"2026-11-{day}T03:00:00.000000Z", 2.5, "failed") for day in (24, 25)]


def test_a_position_beyond_a_list_is_reported(append):
    flags = [flag.replace("timing.0", "timing.2") for flag in suggested(append, results_of(24))]
    assert "no field timing.2.started_at" in append(results_of(24), *flags, "--dry-run", code=1).stderr


def test_the_suggestion_keeps_the_users_flags(append):
    said = append(results_of(24), "--columns", "=status_text", "--set", "host_name=etl1", code=1).stderr
    assert ",=status_text" in said and "host_name=etl1" in said and "host_name=unknown" not in said
