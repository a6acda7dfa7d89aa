"""Replays, subscriptions, histories and searches of both libraries, on one server."""

import json

import pytest
from support.cluster import TIMEOUT
from support.faulty_proxy import Fault
from support.harness import until
from support.library_drivers import LANGUAGES, LibraryError, other
from support.readers import subscription
from support.wire import event

ODD_IDS = ("a/b", "..", ".", "a b+c", "50%25", "?x=1&y#z", 'q"\\', "ü", "u\u0308", "😀", " edge ", "x" * 255)
ODD_NOTES = [
    *("line\nbreak\r\n\t\u2028\u0085", "\x00\x7f", "</script>\\u0041", "👩‍👩‍👧", ""),
    {"restart": {"reason": "restored"}, "removal": None, "": [[], {}]},
    *(0, 1, True, False, None, -0.5, 2**53 + 1, -(2**63)),
]


def append(host, *names):
    host.append(map(event, names), host.token)


def ids(rows):
    return [row["unique_id"] for row in rows]


def test_odd_ids_and_texts_come_back_unchanged(host, start_driver, language):
    driver = start_driver(language)
    driver.call("post_many", events=[event(name, script_name=name, notes=ODD_NOTES) for name in ODD_IDS])
    recorded = host.replay(token=host.token)
    assert ids(recorded) == list(ODD_IDS)
    # As text, because Python holds 1 and True to be equal.
    assert {json.dumps(row["notes"], sort_keys=True) for row in recorded} == {
        json.dumps(ODD_NOTES, sort_keys=True)
    }
    assert [row["data"] for row in driver.items("replay")] == recorded
    for row in recorded:
        assert driver.call("event", id=row["unique_id"])["sequence"] == row["sequence"]
        assert ids(driver.call("history", id=row["unique_id"])) == [row["unique_id"]]
    assert ids(driver.items("search", query='script:"a b+c"')) == ["a b+c"]
    assert ids(driver.items("replay", query='script:"?x=1&y#z"')) == ["?x=1&y#z"]


def test_an_event_and_its_history(host, start_driver, language):
    driver = start_driver(language)
    stop = event("import-17", stop_time="2026-11-24T03:12:00Z")
    host.append([event("import-17"), stop, event("import-17", notes=["late"])], host.token)
    history = driver.call("history", id="import-17")
    assert [(row["data"]["revision"], row["current"]) for row in history] == [
        (1, True),
        (2, True),
        (3, False),
    ]
    assert driver.call("event", id="import-17")["data"]["revision"] == 2
    assert [row["current"] for row in driver.items("replay")] == [True, True, False]
    assert driver.call("event", id="unknown") is None
    assert driver.call("history", id="unknown") == []


def test_a_search_goes_through_all_pages(host, proxy, start_driver, language):
    events = [event(f"run-{number}", host_name=f"fms-{number % 10}") for number in range(2400)]
    host.append(events, host.token)
    driver = start_driver(language)
    proxy.choose = lambda _: Fault.CUT if len(proxy.exchanges) == 1 else Fault.NONE
    expected = host.run(
        "search", "--query", "NOT host:fms-3", "--json", "--limit", "0", token=host.token
    ).rows
    assert len(expected) == 2160
    assert sorted(ids(driver.items("search", query="NOT host:fms-3"))) == sorted(ids(expected))
    assert proxy.spoiled(Fault.CUT)


def test_a_replay_continues_where_it_was_cut(host, proxy, start_driver, language):
    names = [f"run-{number}" for number in range(600)]
    append(host, *names)
    driver = start_driver(language)
    # The last of these ends after all rows, before the end of the response.
    cuts = iter([0, 100, 3000, 3000, 10**9])

    def cut(exchange):
        exchange.cut_after = next(cuts, None)
        return Fault.NONE if exchange.cut_after is None else Fault.CUT

    proxy.choose = cut
    assert ids(driver.items("replay")) == names
    assert len(proxy.spoiled(Fault.CUT)) == 5
    # Part of a row is no progress, so the time limit ends these attempts.
    proxy.always(Fault.CUT)
    assert proxy.url in start_driver(language, timeout=0.2).refusal("replay").text


def test_a_cursor_of_one_language_serves_the_other(host, start_driver):
    append(host, "first", "second", "third")
    host.run("erase", "first", "--reason", "request 12", "--wait")
    drivers = [start_driver(language) for language in LANGUAGES]
    rows = drivers[0].items("replay")
    assert [row.get("unique_id", row.get("reason")) for row in rows] == ["second", "third", "erased"]
    for driver in drivers:
        assert driver.items("replay", after="") == rows
        for number, row in enumerate(rows, 1):
            assert driver.items("replay", after=row["cursor"]) == rows[number:]
        assert "cursor" in driver.refusal("replay", after="17").text


def with_unknown_members(exchange, content):
    """Responds as a later release might, with a new member in each object, and a new kind of row."""
    is_replay = exchange.method == "GET" and exchange.target.startswith("/v1/events?")
    values = [
        json.loads(text, object_hook=lambda members: {"added_later": [1, {"a": None}]} | members)
        for text in (content.splitlines() if is_replay else [content])
        if text.strip()
    ]
    if is_replay:
        values.insert(0, {"sequence": 0, "later_kind": {"reason": "unknown"}})
    return b"".join(json.dumps(value, separators=(",", ":")).encode() + b"\n" for value in values)


def test_unknown_members_and_rows_are_ignored(proxy, start_driver, language):
    driver = start_driver(language)
    proxy.rewrite = with_unknown_members
    sequence = driver.call("post", event=event("first"))["sequence"]
    found = [
        driver.call("event", id="first"),
        *driver.call("history", id="first"),
        *driver.items("search", query="first"),
        *driver.items("replay"),
    ]
    assert [(row["sequence"], "added_later" in row["data"]) for row in found] == [(sequence, True)] * 4
    assert driver.refusal("search", query="outcome:maybe").status == "invalid-param"
    assert ids(first_page(driver, "copy")) == ["first"]


def first_page(driver, name, **options):
    """Subscribes for the first time, which begins with a restart. Returns the page after that."""
    driver.begin("subscribe", name=name, **options)
    assert [row["kind"] for row in driver.item()] == ["restart"]
    driver.reply("next")
    return driver.item()


def test_a_page_is_acknowledged_only_when_the_caller_has_finished(host, proxy, start_driver, language):
    append(host, "first", "second", "third")
    driver = start_driver(language)
    [first] = first_page(driver, "copy", limit=1)
    assert subscription(host, "copy")["next_sequence"] <= first["sequence"]
    proxy.once(Fault.UNSENT, "acknowledge")
    driver.reply("next")
    [second] = driver.item()
    assert ids([first, second]) == ["first", "second"]
    driver.fail()
    assert subscription(host, "copy")["next_sequence"] == second["sequence"]
    # The next loop has the same lease, and so does not wait.
    driver.begin("subscribe", name="copy", limit=1)
    assert driver.item() == [second]
    assert not any(each.status == 409 for each in proxy.exchanges)


def test_an_invalid_subscription_is_refused_before_its_restart(start_driver, language):
    driver = start_driver(language)
    for wrong in ({"name": "My Copy"}, {"query": "outcome:maybe"}, {"query": "started:>-7d"}):
        error = driver.refusal("subscribe", **{"name": "copy"} | wrong)
        assert error.status == "invalid-param" and "from:" not in error.text


def test_a_restart_that_the_leader_only_passes_is_an_error(host, proxy, start_driver, language):
    """A leader of 0.7.0 takes a restart row for any other, as this one does for a row that the proxy adds."""
    append(host, "first")
    restart = b'"events":[{"sequence":0,"restart":{"reason":"restored"}},'
    proxy.rewrite = lambda _, content: content.replace(b'"events":[', restart)
    driver = start_driver(language)
    assert first_page(driver, "copy")[0]["kind"] == "restart"
    with pytest.raises(LibraryError, match="subscription reset copy --from 0"):
        driver.rest()


def test_a_subscription_without_removals_is_refused(host, start_driver, language):
    """Its reader's copy would keep erased events."""
    append(host, "first")
    host.run("subscription", "create", "copy", "--from", "0", token=host.token)
    with pytest.raises(LibraryError, match="removals"):
        driver = start_driver(language)
        driver.begin("subscribe", name="copy")
        driver.item()


def test_a_reset_during_a_page_is_obeyed(host, start_driver, language):
    append(host, "first", "second")
    driver = start_driver(language)
    assert ids(first_page(driver, "copy", limit=1)) == ["first"]
    driver.reply("next")
    assert ids(driver.item()) == ["second"]
    host.call("POST", "/v1/subscriptions/copy/reset", {"from": 0}, token=host.token)
    driver.reply("next")
    assert ids(driver.item()) == ["first"]


def test_a_slow_reader_and_its_standby_make_progress(host, proxy, start_driver):
    """A lease lasts a minute, so both languages wait for it at the same time."""
    append(host, "first", "second", "third")
    pairs = {name: (start_driver(name), start_driver(other(name))) for name in LANGUAGES}
    for name, (slow, standby) in pairs.items():
        assert ids(first_page(slow, name, limit=1)) == ["first"]
        standby.begin("subscribe", name=name, limit=1)
    until(lambda: any(each.status == 409 for each in proxy.exchanges), TIMEOUT, "a standby is refused")
    for name, (slow, standby) in pairs.items():
        [first] = standby.item()
        assert first["unique_id"] == "first"
        assert len([report for report in standby.reports if "another reader's lease" in report]) == 1
        # The slow reader has lost its lease, but its work counts.
        slow.reply("next")
        until(
            lambda name=name, first=first: subscription(host, name)["next_sequence"] > first["sequence"],
            TIMEOUT,
            "the slow reader's acknowledgement moves the position",
        )
        standby.reply("next")
        assert ids(standby.item()) == ["second"]
