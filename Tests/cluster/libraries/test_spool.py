"""The spool that both libraries share. The proxy stands in for an outage."""

import json
import stat
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import TIMEOUT
from support.faulty_proxy import Fault
from support.harness import until
from support.library_drivers import LANGUAGES, LibraryError, other
from support.wire import event


@pytest.fixture
def spool(scratch):
    return scratch / "spool"


def recorded(host):
    return [row["unique_id"] for row in host.replay(token=host.token)]


def waiting(spool):
    return sorted(spool.glob("*.ndjson"))


def fill(proxy, driver, *events):
    """Posts each event during an outage."""
    proxy.always(Fault.UNSENT)
    for each in events:
        receipt = driver.call("post", event=each)
        assert receipt == {"unique_id": each["unique_id"], "spooled": True}
    proxy.always(Fault.NONE)


def post_directly(driver, each):
    """Repeats a post while it is spooled, as it is just after an outage, or if a busy server is slow."""
    until(lambda: not driver.call("post", event=each)["spooled"], TIMEOUT, "a post goes directly", 0.5)


def test_a_new_event_never_overtakes_waiting_ones(host, proxy, start_driver, spool, language):
    driver = start_driver(language, spool=str(spool))
    post_directly(driver, event("direct"))
    names = [f"waiting-{number}" for number in range(12, 0, -1)]
    fill(proxy, driver, *map(event, names))
    assert recorded(host) == ["direct"]
    files = [path for path in spool.iterdir() if path.is_file()]
    assert {stat.S_IMODE(path.stat().st_mode) for path in files} == {0o600}
    assert stat.S_IMODE(spool.stat().st_mode) == 0o700
    assert not any(host.token.encode() in path.read_bytes() for path in files)
    post_directly(driver, event("new"))
    assert recorded(host) == ["direct", *names, "new"]
    assert waiting(spool) == []


def test_the_other_language_sends_the_spool(host, proxy, start_driver, spool, language):
    writer, sender = (start_driver(each, spool=str(spool)) for each in (language, other(language)))
    notes = ["Müller\n\u2028😀", {"rows": 3}]
    fill(proxy, writer, event("first", notes=notes), event("second"))
    fill(proxy, sender, event("third"))
    fill(proxy, writer, event("fourth"))
    writer.kill()
    sender.call("flush")
    assert recorded(host) == ["first", "second", "third", "fourth"]
    assert host.replay(token=host.token)[0]["notes"] == notes
    assert waiting(spool) == []


def test_both_languages_use_one_spool_at_once(host, proxy, start_driver, spool, rng):
    drivers = {language: start_driver(language, spool=str(spool)) for language in LANGUAGES}
    names = {language: [f"{language}-{number}" for number in range(40)] for language in LANGUAGES}
    for language, driver in drivers.items():
        fill(proxy, driver, event(names[language][0]))
    proxy.choose = lambda _: rng.choice([Fault.NONE, Fault.NONE, Fault.DROP])

    def write(language):
        for name in names[language][1:]:
            drivers[language].call("post", event=event(name))

    with ThreadPoolExecutor() as threads:
        list(threads.map(write, LANGUAGES))
    proxy.always(Fault.NONE)
    drivers["swift"].call("flush")
    for language in LANGUAGES:
        assert [name for name in recorded(host) if name.startswith(language)] == names[language]


def test_a_full_spool_refuses_a_post_and_drops_nothing(host, proxy, start_driver, spool, language):
    driver = start_driver(language, spool=str(spool), spool_bytes=25_000)
    large = [event(name, notes=["x" * 10_000]) for name in ("first", "second", "third")]
    fill(proxy, driver, *large[:2])
    proxy.always(Fault.UNSENT)
    assert "full" in driver.refusal("post", event=large[2]).text
    proxy.always(Fault.NONE)
    driver.call("flush")
    assert recorded(host) == ["first", "second"]
    post_directly(driver, large[2])


def test_a_refused_waiting_event_is_kept_and_reported(host, proxy, start_driver, spool, language):
    driver = start_driver(language, spool=str(spool))
    bad = event("refused-17", stop_time="2020-01-01T00:00:00Z")
    proxy.always(Fault.UNSENT)
    driver.call("post_many", events=[event("before"), bad, event("after")])
    fill(proxy, driver, event("next"))
    driver.reports.clear()
    driver.call("flush")
    assert recorded(host) == ["before", "after", "next"]
    kept = "".join(path.read_text() for path in (spool / "refused").iterdir())
    assert "refused-17" in kept and "invalid-param" in kept and '"after"' not in kept
    assert len([report for report in driver.reports if "stop_time" in report]) == 1
    # A post that reaches the server is refused to its caller instead.
    with pytest.raises(LibraryError) as raised:
        post_directly(driver, bad)
    assert raised.value.status == "invalid-param"
    assert waiting(spool) == []


def test_a_waiting_event_that_is_too_large_for_a_proxy_holds_up_no_other(
    host, proxy, start_driver, spool, language
):
    driver = start_driver(language, spool=str(spool))
    names = [f"small-{number}" for number in range(6)]
    small = [event(name, notes=["x" * 1000]) for name in names]
    proxy.body_limit = 3000
    proxy.always(Fault.UNSENT)
    driver.call("post_many", events=[*small[:2], event("large", notes=["x" * 3000]), *small[2:4]])
    fill(proxy, driver, *small[4:])
    first = waiting(spool)[0].name
    driver.reports.clear()
    driver.call("flush")
    assert recorded(host) == names and waiting(spool) == []
    kept = spool / "refused" / first
    assert sorted(kept.parent.iterdir()) == [kept.with_suffix(".errors"), kept]
    assert json.loads(kept.read_text())["notes"] == ["x" * 3000]
    assert json.loads(kept.with_suffix(".errors").read_text()) == {
        "code": 413,
        "status": "payload-too-large",
        "message": "The event is too large for a proxy.",
    }
    [report] = driver.reports
    assert str(kept) in report and "too large for a proxy" in report


def test_a_wrong_token_leaves_the_events_waiting(host, proxy, start_driver, spool, language):
    token = host.token[:-4] + ("aaaa" if host.token[-4:] != "aaaa" else "bbbb")
    wrong = start_driver(language, spool=str(spool), token=token)
    assert all(wrong.call("post", event=event(name))["spooled"] for name in ("first", "second"))
    assert f"wait in {spool}" in wrong.reports[0]
    files = waiting(spool)
    error = wrong.refusal("flush")
    assert files[0].name in error.text
    assert error.status == "invalid-token" and token not in error.text + "".join(wrong.reports)
    assert waiting(spool) == files and not list(spool.glob("refused/*"))
    start_driver(language, spool=str(spool)).call("flush")
    assert recorded(host) == ["first", "second"]


def test_waiting_events_go_with_any_token_of_their_application(host, proxy, start_driver, spool, language):
    stranger, rotated = (
        host.run("token", "create", "--application", name).stdout.strip()
        for name in ("planoorder", "planox2")
    )
    direct = event("direct")
    writer = start_driver(language, spool=str(spool))
    # The first request for the token's application fails, so a later post repeats it.
    proxy.once(Fault.FORBID, "/v1/self")
    for _ in range(2):
        post_directly(writer, direct)
    fill(proxy, writer, event("waiting"))
    files = waiting(spool)
    for each in LANGUAGES:
        driver = start_driver(each, spool=str(spool), token=stranger)
        driver.call("flush")
        post_directly(driver, event(f"shop-{each}"))
        assert len([report for report in driver.reports if '"planox2"' in report]) == 1
        assert waiting(spool) == files
    secret = host.token.split("_", 3)[3]
    assert secret[:8] not in str(files) + (spool / "spool.json").read_text()
    start_driver(other(language), spool=str(spool), token=rotated).call("flush")
    assert {row["unique_id"]: row["application"] for row in host.replay() if "unique_id" in row} == {
        "direct": "planox2",
        "waiting": "planox2",
        "shop-python": "planoorder",
        "shop-swift": "planoorder",
    }


def test_a_spooled_run_with_too_many_notes_still_stops(host, proxy, start_driver, spool, language):
    driver = start_driver(language, spool=str(spool))
    proxy.always(Fault.UNSENT)
    driver.items("run", script="Import", file="Orders.fmp12", note="x" * 70_000)
    proxy.always(Fault.NONE)
    driver.call("flush")
    assert [row["outcome"] for row in host.replay(token=host.token)] == ["running", "ok"]
    assert any("64 KiB" in report for report in driver.reports)


def test_a_proxys_own_refusal_is_an_outage(host, proxy, start_driver, spool, language):
    proxy.always(Fault.FORBID)
    assert not start_driver(language, urls=[proxy.url, host.url]).call("post", event=event("first"))[
        "spooled"
    ]
    assert start_driver(language, spool=str(spool)).call("post", event=event("second"))["spooled"]
    assert recorded(host) == ["first"]


def test_waiting_events_go_to_no_other_destination(host, proxy, start_driver, spool, language):
    writer = start_driver(language, spool=str(spool))
    post_directly(writer, event("direct"))
    # A client of another address claims the folder while it is empty.
    start_driver(language, spool=str(spool), urls=[host.url]).call("flush")
    fill(proxy, writer, event("first"))
    driver = start_driver(other(language))
    with pytest.raises(LibraryError) as raised:
        driver.call("open", spool=str(spool), urls=[host.url])
        driver.call("flush")
    assert proxy.url in raised.value.text
    assert recorded(host) == ["direct"]


def test_an_address_that_never_answered_can_be_corrected(host, proxy, start_driver, spool, language):
    post_directly(start_driver(language, spool=str(spool), urls=[host.url]), event("direct"))
    fill(proxy, start_driver(language, spool=str(spool)), event("first"))
    start_driver(other(language), spool=str(spool), urls=[host.url]).call("flush")
    assert recorded(host) == ["direct", "first"]
