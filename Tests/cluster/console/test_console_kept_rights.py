"""The console on what the provider of sign-in controls, and on what it does not."""

from playwright.sync_api import expect
from support.console_visit import PASSWORD, Visit, press, row_with
from support.mock_provider import ADA, MockProvider, sign_in


def test_rights_that_stay_are_listed_and_changed_groups_are_the_providers(browsing, start_cluster, tmp_path):
    with MockProvider(tmp_path) as provider:
        visit = Visit(browsing, start_cluster(serve=True, flags=provider.flags))
        server = visit.server
        mapping = [{"value": "staff", "application": "planox2", "role": "liaison"}]
        server.call("PUT", "/v1/sso", provider.settings(mapping=mapping))
        user = {"email": ADA["email"], "password": PASSWORD, "records": ["employee"]}
        server.call("POST", "/api/v1/users/create", user)
        assert sign_in(server, provider, password=PASSWORD).status == 200
    with browsing.page(server.admin_token) as page:
        page.goto(visit.address("#/sign-in"))
        expect(page.locator(".kept-rights")).to_contain_text(f"{ADA['email']} (linked): employee in every")
        page.goto(visit.address("#/changes"))
        expect(row_with(page, "mapped roles")).to_contain_text("The sign-in provider")
        page.goto(visit.address("#/people"))
        row_with(page, ADA["email"]).get_by_role("button", name="Change").click()
        page.get_by_label("Assigned roles only").check()
        press(page.get_by_role("dialog"), "Change")
        expect(page.locator(".access-changes")).to_contain_text("still has the role planox2/liaison through a group")
        visit.look(page, "access-changes")
        press(page, "Close")
        expect(page.get_by_role("dialog")).to_have_count(0)
    assert server.call("POST", "/api/v1/users/read", {"email": ADA["email"]})["data"]["assigned_roles_only"]
