"""Checks of the guide's scripts in files with triggers and dialog windows."""

from support.filemaker_site import Site
from support.wire import equal

EARLY_EXIT = 'If [ Get ( LayoutTableName ) = "DaybookWaiting" ]\nExit Script [ Text Result: 1 ]\nEnd If\n'


def check_trigger_results(site: Site) -> None:
    """as a trigger's script, neither the example nor Daybook Send Waiting cancels the event"""
    site.triggers = {"OnRecordCommit": "Import Orders", "OnLastWindowClose": "Daybook Send Waiting"}
    equal([site.session().trigger(name) for name in site.triggers], [True, True], "the events proceed")


def check_dialog(site: Site) -> None:
    """events wait and are sent while a dialog window is open"""
    session = site.session()
    session.window.style = "Dialog"
    before = session.window.state()
    with site.failing(TimeoutError()):
        run = site.audit(session)
    equal((len(site.waiting), session.run("Daybook Send Waiting")), (2, ""), "what waited, and is left")
    equal(([each.state() for each in session.windows], session.dialogs), ([before], []), "the state")
    equal(len(site.history(run)), 2, "revisions")


def check_window_triggers(site: Site) -> None:
    """the caller goes on in its own window, whatever the file's window triggers do"""
    # A trigger's script, whether events can wait, and whether the table's windows close.
    cases = [
        ("OnWindowOpen", 'Go to Layout [ "Orders" ]', True, True),
        ("OnWindowOpen", "Close Window [ Current Window ]", False, True),
        ("OnWindowClose", "Exit Script [ Text Result: 0 ]", True, False),
        ("OnWindowClose", EARLY_EXIT + "Exit Script [ Text Result: 0 ]", True, True),
    ]
    for name, text, waits, closes in cases:
        site.triggers.clear()
        site.set_trigger(name, text)
        session = site.session()
        before = session.window.state()
        with site.failing(TimeoutError()):
            run = site.audit(session)
        equal(session.window.state(), before, f"{text}: the window after saving")
        equal((len(site.waiting), "$$DaybookLost" in session.globals), (2 * waits, not waits), text)
        session.run("Daybook Send Waiting")
        equal(session.window.state(), before, f"{text}: the window after sending")
        equal((len(site.history(run)), len(session.windows) == 1), (2 * waits, closes), text)
    site.set_trigger("OnWindowClose", "Exit Script [ Text Result: 0 ]")
    del site.layouts["DaybookWaiting"]
    session.run("Daybook Send Waiting")
    equal(session.window.state(), before, "the window, without the table's layout")


CHECKS = (check_trigger_results, check_dialog, check_window_triggers)
