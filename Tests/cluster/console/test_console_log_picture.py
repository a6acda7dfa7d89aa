"""The Cluster tab's picture stays readable with any number of segments, and says what it could not read."""

import pytest
from playwright.sync_api import expect
from support.console_visit import PHONE, resize
from support.wire import event


def segments(count):
    return [
        {
            "first_sequence": 100 * number,
            "next_sequence": 100 * number + 100,
            "bytes": 2**24 if number >= count // 2 else 2**22,
            "generation": int(number < count // 2),
            "sealed_at": f"{2020 + number // 1000}-{number % 1000 // 84 + 1:02}-15T12:00:00Z",
        }
        for number in range(count)
    ]


@pytest.mark.parametrize(
    ("count", "bars", "caption"),
    [
        (0, 0, "All events are in the open segment"),
        (1, 1, "1 archived segment, 16.0 MiB in all before compression"),
        (51, 26, "up to 2 segments"),
        (5000, 50, "5,000 archived segments, 48.8 GiB in all before compression"),
    ],
)
def test_the_picture_is_readable(visit, count, bars, caption):
    visit.server.append([event("one")])
    status = visit.server.status()
    status["next_sequence"] = status["nodes"][0]["confirmed_sequence"] = 100 * count + 40
    reader = {"name": "<b>slow</b>", "application": "planox2", "next_sequence": 50 * count, "behind": 50 * count + 40}
    with visit.page(visit.server.admin_token, "#/settings") as page:
        page.route("**/v1/cluster", lambda route: route.fulfill(json=status))
        page.route("**/v1/cluster/segments", lambda route: route.fulfill(json={"segments": segments(count)}))
        page.route("**/v1/cluster/subscriptions", lambda route: route.fulfill(json={"subscriptions": [reader]}))
        page.goto(visit.address("#/cluster"))
        picture = page.get_by_role("img", name=caption)
        expect(picture.locator(".segment:not(.open)")).to_have_count(bars)
        expect(page.locator("#segments tbody tr")).to_have_count(bars)
        expect(page.locator(".lanes .reader")).to_have_text(f"<b>slow</b>{reader['behind']:,} revisions behind")
        visit.look_twice(page, f"log-{count}")
        resize(page, PHONE)
        assert min(picture.locator(".segment:not(.open)").evaluate_all("bars => bars.map(bar => bar.offsetWidth)"), default=3) >= 3


def test_lists_that_cannot_be_read_are_not_called_empty(visit):
    with visit.page(visit.server.admin_token, "#/settings") as page:
        for path in ("segments", "subscriptions"):
            page.route(f"**/v1/cluster/{path}", lambda route: route.abort())
        page.goto(visit.address("#/cluster"))
        expect(page.locator("#log")).to_contain_text("The segments could not be read")
        expect(page.locator("#readers")).to_contain_text("The subscriptions could not be read")
        expect(page.locator("#readers")).not_to_contain_text("There is no")
        page.unroute_all()
        expect(page.locator("#readers")).to_contain_text("There is no sink and no subscription")
        page.get_by_text("Add or replace a host").click()
        expect(page.locator("#invite-command")).to_contain_text("daybook host invite db2")


@pytest.mark.parametrize("count", [1, 3])
def test_a_container_gets_steps_for_containers(visit, count):
    status = visit.server.status()
    status["installation"]["container"] = True
    status["nodes"] = [status["nodes"][0] | {"id": number + 1} for number in range(count)]
    with visit.page(visit.server.admin_token, "#/settings") as page:
        page.route("**/v1/cluster", lambda route: route.fulfill(json=status))
        page.goto(visit.address("#/cluster"))
        page.get_by_text("Add or replace a host").click()
        expect(page.locator("#host-steps")).to_contain_text("Add two names to DAYBOOK_CLUSTER_HOSTS")
        expect(page.locator("#host-steps")).not_to_contain_text("host invite")
        visit.look_twice(page, f"container-hosts-{count}")
