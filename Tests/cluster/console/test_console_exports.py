"""The console's exports: their rows and period, who is offered what, and what the page says of them."""

import re
from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import download
from support.tar_exports import both_verdicts, expect_strict, lines
from support.wire import ask, bearer, event

pytestmark = pytest.mark.cluster(environment={"DAYBOOK_CHECKPOINT_EVERY_S": "1"})

VIENNA = ZoneInfo("Europe/Vienna")


def ids_in(tar):
    return [line["unique_id"] for line in lines(tar, "events") if "unique_id" in line]


@pytest.mark.usefixtures("sample_runs")
class TestTars:
    @pytest.fixture(scope="class")
    @staticmethod
    def address(console, cluster):
        """The export of a period in which an event was recorded that started long before."""
        receipt, _ = console.append(
            event("started-long-ago", start_time="2020-01-01T00:00:00Z"), event("next")
        )
        proof = f"/tlog/proof?sequence={receipt['sequence']}"
        cluster.ask("GET", proof, token=cluster.token, headers=[("Prefer", "wait=90")])
        # Like the current month, this period of start times has not ended.
        tomorrow = (datetime.fromisoformat(receipt["recorded_at"]) + timedelta(days=1)).isoformat()
        period = [("f", f"since:{receipt['recorded_at']}"), ("f", f"until:{tomorrow}")]
        return f"{console.url}#/export?{urlencode(period)}"

    def test_only_a_complete_tar_has_what_was_merely_recorded_in_its_period(self, console, cluster, address):
        with console.page(cluster.admin_token) as page:
            page.goto(address)
            found = lines(download(page, "tar"), "events")
            assert all(line.get("unique_id") != "started-long-ago" for line in found), found
            expect(page.locator("#about")).to_contain_text("could still have been left out")
            key = ask(cluster.port, "GET", "/tlog/vkey", headers=bearer(cluster.token)).body.decode().strip()
            complete = download(page, "complete")
            expect_strict(complete, key)
            assert "started-long-ago" in ids_in(complete)
            console.take(page, "export-complete")

    def test_the_complete_export_is_offered_only_where_it_can_be_made(self, console, cluster, address):
        with console.page(cluster.admin_token) as page:
            page.goto(f"{address}&f=host_name:fms-01")
            expect(page.locator("option[value=complete]")).to_have_attribute("disabled", "")
        flags = ("--application", "planox2", "--reach", "own", "--permission", "*", "--json")
        with console.page(cluster.run("token", "create", *flags).json["token"]) as page:
            page.goto(address)
            expect(page.locator("option[value=tar]")).to_have_count(1)
            expect(page.locator("option[value=complete]")).to_have_count(0)


@pytest.mark.usefixtures("sample_runs")
class TestRows:
    def test_a_file_has_the_rows_that_the_page_promises(self, console, cluster):
        host = {"host_name": "promised"}
        console.append(*(event(f"promise-{number}", **host) for number in range(6)))
        stop = "2026-11-24T04:00:00Z"
        console.append(*(event(f"promise-{number}", **host, stop_time=stop) for number in range(4)))
        console.append(event("promise-5", **host, notes=["half done"]))
        with console.page(cluster.admin_token) as page:
            page.goto(f"{console.url}#/export?f=running&f=host_name:promised")
            status = page.locator("form [role=status]")
            for choice, promise, rows in (
                ("newest", "will have 2 events.", 2),
                ("history", "2 events, and any earlier revisions", 3),
            ):
                page.get_by_label("Rows").select_option(choice)
                expect(status).to_contain_text(promise)
                console.take(page, f"export-{choice}")
                assert len(download(page, "ndjson").read_text().splitlines()) == rows + 1, (
                    f"the lines of {choice}"
                )
                expect(status).to_contain_text(f"is saved: {rows} ")

    def test_the_page_says_what_a_file_lacks(self, console, cluster):
        with console.page(cluster.admin_token) as page:
            cluster.run("erase", "promise-4", "--reason", "asked for")
            page.goto(f"{console.url}#/export?f=running&f=host_name:promised")
            for kind in ("json", "csv"):
                download(page, kind)
                expect(page.locator("form [role=status]")).to_contain_text(f"{kind} is saved: 1 event.")
                expect(page.locator("#missing")).to_contain_text(" erased)")
            console.take(page, "export-incomplete")
            page.route("**/v1/export*", lambda route: route.fulfill(body="sequence\r\n1\r\n"))
            page.get_by_role("button", name="Export").click()
            expect(page.locator("form [role=status]")).to_contain_text("no file was saved")


class TestMonth:
    def test_a_month_goes_by_start_times_in_the_shown_zone_and_names_the_file(self, console, cluster):
        year = datetime.now(UTC).year - 1
        starts = ("02-28T12:00:00", "03-01T00:00:00", "03-31T23:59:59", "04-01T00:00:00")
        times = [datetime.fromisoformat(f"{year}-{start}").replace(tzinfo=VIENNA) for start in starts]
        console.append(*(event(f"month-{time:%m-%d}", start_time=time.isoformat()) for time in times))
        with console.page(cluster.admin_token, bypass_csp=True) as page:
            page.goto(f"{console.url}#/events")
            page.locator("#export").click()
            status = page.locator("form.export [role=status]")
            expect(status).to_have_text("The file will have 4 events.")
            page.get_by_label("Time", exact=True).select_option(f"March {year}")
            expect(status).to_have_text("The file will have 2 events.")
            accessible(page, "the export")
            assert re.findall("month-[0-9-]+", download(page, "csv").read_text()) == ["month-03-01", "month-03-31"]
            expect(status).to_have_text(f"daybook-{year}-03.csv is saved: 2 events.")


class TestImportedMonth:
    def test_its_archives_have_all_its_events_and_announce_any_others(self, console, cluster):
        year = datetime.now(UTC).year - 1

        def add(*days):
            console.append(*(event(day, start_time=f"{year}-{day}T12:00:00Z") for day in days))

        add("02-10", "03-10", "03-11", "04-10")
        with console.page(cluster.admin_token, bypass_csp=True) as page:
            page.goto(f"{console.url}#/export")
            page.get_by_label("Time", exact=True).select_option(f"March {year}")
            status, others = page.locator("form.export [role=status]"), page.locator("#others")
            expect(status).to_have_text("The file will have 2 events.")
            complete = download(page, "complete")
            expect(status).to_have_text(f"daybook-{year}-03-complete.tar is saved.")
            expect(others).to_contain_text("or removed since the import.")
            assert ids_in(complete) == ["03-10", "03-11"]
            with page.expect_download() as saved:
                page.get_by_role("button", name="Save the key").click()
            key = saved.value.path().read_text().strip()
            expect_strict(complete, key)
            command = f'daybook verify daybook-{year}-03-complete.tar --key "$(cat log.vkey)" --strict'
            expect(page.locator("#verify-command")).to_have_text(command)

            add("03-12", "05-10")
            page.get_by_role("button", name="Export").click()
            expect(status).to_contain_text("Nothing was saved yet")
            expect(others).to_contain_text("The file will also have 1 event from outside this period.")
            plain = download(page, "tar")
            expect(others).to_be_hidden()
            assert ids_in(plain) == ["03-10", "03-11", "03-12"]
            both_verdicts(plain, key)

            page.get_by_label("Format").select_option("complete")
            expect(status).to_contain_text("The file will have 3 events")
            expect(others).to_contain_text("1 event from outside")
            accessible(page, "the export of an imported month")
            console.take(page, "export-imported")
            complete = download(page, "complete")
            assert ids_in(complete) == ["03-10", "03-11", "04-10", "03-12"]
            expect_strict(complete, key)
