"""After a leak: finding the token, seeing what was done with it, and replacing it."""

import pytest
from playwright.sync_api import expect
from support.console_visit import press, row_with
from support.harness import until
from support.wire import event

RIGHTS = ("kind", "name", "application", "permissions", "reach", "expires_at")


def new_token(server, maker=None, **wanted):
    return server.call("POST", "/api/v1/tokens/create", wanted, token=maker)["data"]


def replace(visit, page, old):
    """Replaces a token of the page, and returns what the last dialog said."""
    dialog = page.get_by_role("dialog")
    press(row_with(page, old["id"][:8]), "Replace")
    press(dialog, "Replace")
    new_id = page.locator("#secret").inner_text().split("_")[2]
    said = dialog.inner_text()
    visit.save(page, "token-replaced")
    press(dialog, "I have it")
    rows = {row["id"]: [row.get(name) for name in RIGHTS] for row in visit.rows("tokens")}
    assert rows[new_id] == rows[old["id"]]
    return said


@pytest.fixture(scope="class")
def leaked(server):
    wanted = {"application": "planox2", "name": "fm1", "reach": "all", "expires_at": "2090-01-01T00:00:00Z"}
    token, namesake = new_token(server, **wanted), new_token(server, **wanted)
    server.append([event(f"run-{number}") for number in range(52)], token["token"])
    server.append([event("run-0", notes=["changed"]), event("other")], namesake["token"])
    return token


@pytest.fixture(scope="class")
def page(visit, leaked):
    with visit.page(visit.server.admin_token, "#/people") as opened:
        yield opened


class TestLeak:
    def test_the_pasted_text_finds_the_token_and_its_secret_goes_nowhere(self, visit, page, leaked):
        sent = []
        page.on("request", lambda request: sent.append(f"{request.url} {request.post_data}"))
        expect(row_with(page, "fm1")).to_have_count(2)
        for text in (leaked["token"][:16] + "…", f'TOKEN="{leaked["token"]}"'):
            page.get_by_label("Find a leaked token").fill(text)
            expect(row_with(page, "fm1")).to_contain_text(leaked["token"][:16])
        page.goto(visit.address("#/events"))
        page.locator("#search").fill(leaked["token"])
        page.keyboard.press("Enter")
        link = page.get_by_role("link", name="See what the token wrote")
        expect(link).to_be_visible()
        assert leaked["id"] in page.url and leaked["token"][-43:] not in f"{page.url} {sent}"
        link.click()

    def test_its_page_lists_superseded_revisions_too(self, visit, page):
        press(page, "Show earlier ones")
        expect(page.locator("#written tbody tr")).to_have_count(52)
        expect(row_with(page, "not the current one")).to_contain_text("run-0")
        visit.save(page, "token-events")

    def test_a_replaced_token_keeps_its_row_while_it_is_tried(self, visit, server, page, leaked):
        assert "The old token is revoked" in replace(visit, page, leaked)
        assert visit.ask(leaked["token"], "/v1/self").status == 401
        until(lambda: server.replay("resource=administration&unique_id=tokens/refuse"), 60, "the refusal's record")
        page.goto(visit.address("#/people"))
        expect(row_with(page, leaked["id"][:8])).to_contain_text("still tried")
        visit.save(page, "token-tried")

    def test_its_page_leads_to_the_tokens_and_changes_that_it_made(self, visit, server, page):
        parent = new_token(server, kind="admin", name="deploy")
        child = new_token(server, parent["token"], kind="admin", name="helper")
        key = new_token(server, child["token"], kind="ping", name="cron", application="planox2")
        page.goto(visit.address(f"#/token/{parent['id']}"))
        expect(page.locator("#made a")).to_have_text(["helper", "cron"])
        visit.look(page, "token-page")
        assert "ping address" in replace(visit, page, key)
        expect(row_with(page, "cron")).to_contain_text("revoked")
        replace(visit, page, parent)
        expect(page.locator(".lead")).to_contain_text("It is revoked")
        page.get_by_role("link", name="Its changes").click()
        expect(page.locator(".changes tbody tr")).to_contain_text(f"deploy ({parent['id'][:8]})")
