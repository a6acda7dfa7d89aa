"""The header Daybook-Log across restores."""

from typing import Any

from support import wire
from violations import expect, expect_status


def check_restored(world: Any, old_admin: Any) -> None:
    """No earlier log's name is accepted, whether or not the restore kept the token.

    The model does not learn of the event, so a later comparison of the log shows it if it is appended.
    """
    *earlier, current = world.log_names
    expect(current is not None and current not in earlier, True, "a restored log has no name of its own")
    event = wire.event("for-an-earlier-log")
    for name in earlier:
        headers = [("Daybook-Log", name)]
        expect_status(world.request(old_admin, "GET", "/v1/events", headers=headers), 409)
        expect_status(world.request(old_admin, "POST", wire.CREATE, event, headers), 409)
    expect_status(world.request(world.admin, "GET", "/v1/self", headers=[("Daybook-Log", current)]), 200)
