"""What a browser says that lacks a feature. Chromium stands in for it."""

from playwright.sync_api import expect
from support.console_visit import press
from support.harness import until
from support.wire import event

WITHOUT_ED25519 = "crypto.subtle.importKey = async () => { throw new DOMException('', 'NotSupportedError'); }"


class TestOlderBrowsers:
    def test_one_that_is_too_old_gets_one_sentence(self, browsing, server):
        with browsing.page() as page:
            page.route("**/*.css", lambda route: route.fulfill(
                content_type="text/css", body=route.fetch().text().replace("color-mix(", "unknown(")))
            page.goto(f"{server.url}/console/")
            expect(page.locator("dialog[open]")).to_be_attached()
            expect(page.locator("body > :visible")).to_contain_text("This browser is too old for Daybook")

    def test_one_without_ed25519_offers_the_proof_and_calls_nothing_valid(self, scene):
        (receipt,) = scene.server.append([event("signed")])
        proof = f"/tlog/proof?sequence={receipt['sequence']}"
        until(lambda: scene.server.ask("GET", proof).status == 200, 60, "the event is signed")
        scene.open(path="event/signed")
        scene.page.evaluate(f"() => {{ {WITHOUT_ED25519} }}")
        press(scene.page, "Check the signature")
        expect(scene.page.locator("#proof")).to_contain_text("too old to check the signature. Save the proof")
        expect(scene.page.locator("#proof")).not_to_contain_text("valid")
