"""`upgrade finish` unsets the order of dates where nobody chose it, and keeps each zone."""

from support.harness import until
from support.releases import PREVIOUS
from support.stores import RecordedStore


def test_only_an_order_that_somebody_set_stays(scratch):
    with RecordedStore(scratch, PREVIOUS.recording, environment={"TZ": "Asia/Tokyo"}) as store:

        def settings():
            rows = store.call("POST", "/api/v1/applications/index", {})["data"]["results"]
            return {
                row["slug"]: (row["time_zone"], row["date_order"]) for row in rows if row["slug"] in changes
            }

        changes = {"untouched": [], "month": ["mdy"], "day": ["mdy", "dmy"], "deleted": ["mdy"]}
        for slug, orders in changes.items():
            store.run("application", "create", slug)
            for order in orders:
                store.run("application", "update", slug, "--date-order", order)
        store.call("POST", "/api/v1/applications/delete", {"slug": "deleted"})
        expected = {"untouched": ("UTC", "mdy"), "month": ("UTC", "mdy"), "day": ("UTC", "dmy")}
        assert settings() == expected
        store.run("upgrade", "finish")
        expected["untouched"] = ("UTC", None)
        until(lambda: settings() == expected, 60, "only the chosen orders are left")
        store.seal()
        store.restart()
        assert settings() == expected
