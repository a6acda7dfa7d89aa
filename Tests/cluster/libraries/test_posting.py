"""Posts, runs and errors of both libraries, on one server."""

import pytest
from support.faulty_proxy import Fault
from support.wire import event

JOB = {"script": "Import orders", "file": "Orders.fmp12", "note": {"rows": 3}}


def rows(host):
    return host.replay(token=host.token)


def test_receipts_have_the_numbers_of_the_log(host, start_driver, language):
    driver = start_driver(language)
    start, stop = event("import-17"), event("import-17", stop_time="2026-11-24T03:12:00Z")
    receipts = [driver.call("post", event=each) for each in (start, stop, start)]
    first, second = (row["sequence"] for row in rows(host))
    assert [(each["sequence"], each["revision"], each["duplicate"]) for each in receipts] == [
        (first, 1, False),
        (second, 2, False),
        (first, 1, True),
    ]


def test_many_events_are_split_into_requests(host, proxy, start_driver, language):
    events = [event(f"large-{number}", notes=["x" * 60_000]) for number in range(20)]
    receipts = start_driver(language).call("post_many", events=events)
    recorded = host.replay("fields=unique_id", host.token)
    assert [row["unique_id"] for row in recorded] == [each["unique_id"] for each in events]
    assert [each["sequence"] for each in receipts] == [row["sequence"] for row in recorded]
    assert len(proxy.exchanges) > 1


def test_a_request_that_is_too_large_for_a_proxy_is_halved(host, proxy, start_driver, language):
    driver = start_driver(language)
    proxy.body_limit = 3000
    events = [event(f"small-{number}", notes=["x" * 1000]) for number in range(5)]
    receipts = driver.call("post_many", events=events)
    expected = [(each["unique_id"], row["sequence"]) for each, row in zip(events, rows(host), strict=True)]
    assert [(each["unique_id"], each["sequence"]) for each in receipts] == expected
    assert [each.status for each in proxy.exchanges] == [None, 200, None, 200, 200]


def test_an_event_that_is_too_large_for_a_proxy_is_refused_unless_another_host_takes_it(
    host, proxy, start_driver, language
):
    proxy.body_limit = 3000
    large = event("large", notes=["x" * 3000])
    assert start_driver(language).refusal("post", event=large).status == "payload-too-large"
    assert len(proxy.exchanges) == 1 and rows(host) == []
    start_driver(language, urls=[proxy.url, host.url]).call("post", event=large)
    assert [row["unique_id"] for row in rows(host)] == ["large"]


def test_a_response_that_never_comes_is_asked_for_again(host, proxy, start_driver, language):
    driver = start_driver(language)
    proxy.once(Fault.HOLD)
    receipt = driver.call("post", event={"script_name": "Nightly", "file_name": "Orders.fmp12"})
    assert [row["unique_id"] for row in rows(host)] == [receipt["unique_id"]]
    assert receipt["duplicate"]


def test_errors_have_the_status_and_the_message_of_the_server(host, proxy, start_driver, language):
    driver = start_driver(language)
    error = driver.refusal("post", event=event("too-long", script_name="x" * 2000))
    [fault] = host.post("too-long", script_name="x" * 2000).json["errors"]
    assert error.status == "invalid-param" and fault["detail"] in error.text
    assert len(proxy.exchanges) == 1, "a refusal is not retried"
    for call in ("search", "replay"):
        error = driver.refusal(call, query="outcome:maybe")
        assert error.status == "invalid-param" and "an outcome is ok, failed or running" in error.text
    error = driver.refusal("post_many", events=[event("good"), event("bad", script_name="x" * 2000)])
    assert error.status == "invalid-param" and "script_name" in error.text


def test_a_wrong_token_ends_every_call(host, start_driver, language):
    token = host.token[:-4] + ("aaaa" if host.token[-4:] != "aaaa" else "bbbb")
    message = host.ask("GET", "/v1/events", token=token).json["detail"]
    driver = start_driver(language, token=token)
    calls = {
        "post": {"event": event("first")},
        "event": {"id": "first"},
        "history": {"id": "first"},
        "search": {"query": "first"},
        "replay": {"follow": True},
        "subscribe": {"name": "copy"},
    }
    for call, arguments in calls.items():
        error = driver.refusal(call, **arguments)
        assert error.status == "invalid-token" and message in error.text, call
        assert token not in error.text


def test_a_run_posts_its_start_and_then_its_outcome(host, start_driver, language):
    driver = start_driver(language)
    driver.begin("run", **JOB)
    driver.item()
    assert [row["outcome"] for row in rows(host)] == ["running"]
    driver.rest()
    start, stop = rows(host)
    assert (stop["script_name"], stop["file_name"], stop["outcome"]) == (JOB["script"], JOB["file"], "ok")
    assert all(start[name] == stop[name] for name in ("unique_id", "host_name", "start_time"))
    assert stop["stop_time"] and JOB["note"] in stop["notes"]
    assert driver.reports == []


def test_a_run_records_the_error_of_its_job_and_passes_it_on(host, start_driver, language):
    driver = start_driver(language)
    driver.begin("run", **JOB)
    driver.item()
    driver.fail()
    stop = rows(host)[-1]
    assert stop["outcome"] == "failed" and JOB["note"] in stop["notes"]
    assert "the caller failed" in str(stop["notes"])


@pytest.mark.parametrize("job_fails", [False, True])
def test_a_run_that_cannot_be_recorded_is_reported(host, proxy, start_driver, language, job_fails):
    driver = start_driver(language, timeout=0.2)
    proxy.always(Fault.UNSENT)
    driver.begin("run", **JOB)
    driver.item()
    assert driver.reports
    driver.reports.clear()
    if job_fails:
        driver.fail()
    else:
        driver.rest()
    assert driver.reports and rows(host) == []


def test_a_run_that_begins_in_an_outage_is_recorded_whole(host, proxy, start_driver, language, scratch):
    driver = start_driver(language, spool=str(scratch / "spool"))
    proxy.always(Fault.UNSENT)
    driver.begin("run", **JOB)
    driver.item()
    proxy.always(Fault.NONE)
    driver.rest()
    driver.call("flush")
    assert [row["outcome"] for row in rows(host)] == ["running", "ok"]
