"""An interpreter for the script steps that the FileMaker guide uses. It is no FileMaker.

The guide's last section names its sources and assumptions. The rules that scripts most often get wrong:

- Error capture and Allow User Abort belong to the session. A subscript inherits them, its changes outlast it,
  and the end of the top script resets them.
- Every step sets the last error, to 0 if it succeeds, except comments and control steps. After Perform Script
  it is that of the subscript's last such step.
- A script's result changes only when a subscript exits with one.
- A trigger's script cancels its event with a result that is false, as 0 and "" are. Without a result it does not.
- While a dialog window is open, no document window can be opened.
- `$$` variables belong to the session. Each run of a schedule is a new session.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable

from support.filemaker_calculations import evaluate
from support.filemaker_guide import Step
from support.filemaker_network import Clock, Network
from support.filemaker_records import BROWSE, LAYOUT_MISSING, UNAVAILABLE_COMMAND, Record, Table, Window
from support.filemaker_values import Region, Value

CANCELED_BY_TRIGGER, SCRIPT_MISSING, WINDOW_MISSING = 20, 104, 112
QUEUE = "DaybookWaiting"
# Ends a script that would never end.
STEP_LIMIT = 200_000
BLOCKS = {"If": 1, "Loop": 1, "End If": -1, "End Loop": -1}


class File:
    """What all sessions share: scripts, tables, the clock and the network."""

    def __init__(self, region: Region, scripts: dict[str, list[Step]], fields: list[str]) -> None:
        self.region = region
        self.name = f"{region.name} Orders"
        self.scripts = dict(scripts)
        self.orders = Table("Orders", ["Total"], [Record({"Total": total}) for total in (10, 20, 30)])
        self.queue = Table(QUEUE, fields)
        self.layouts = {QUEUE: self.queue, "Orders": self.orders}
        # The script of each of the file's triggers.
        self.triggers: dict[str, str] = {}
        self.clock = Clock()
        self.network = Network(self.clock)

    @property
    def waiting(self) -> list[dict[str, Value]]:
        return [record.values for record in self.queue.records]


class Session:
    """One client's connection to the file, or one run of a schedule."""

    def __init__(self, file: File, account: str = "robot") -> None:
        self.file, self.account = file, account
        self.globals: dict[str, Value] = {}
        self.windows = [Window("Orders", file.orders, BROWSE, set())]
        self.captures_errors, self.allows_abort, self.last_error = False, True, 0
        # What a check makes fail: uses of the queue's table, and New Window.
        self.denied: set[str] = set()
        self.window_error = 0
        # What the step `Work` does in place of an audited script's own steps; it returns their error.
        self.work: Callable[[Frame], int] = lambda _: 0
        # Failed steps, which a server logs; of those, the ones that a client would show.
        self.errors: list[tuple[str, int]] = []
        self.dialogs: list[tuple[str, int]] = []
        self.windows_opened = self.pauses = 0

    @property
    def window(self) -> Window:
        return self.windows[-1]

    def run(self, name: str, parameter: Value = "", **variables: Value) -> Value:
        """Runs a top script. `variables` stand for steps that set `$` variables at its beginning."""
        self.last_error = 0
        frame = Frame(self, name, parameter)
        frame.variables = {"$" + key: value for key, value in variables.items()}
        result = frame.execute()
        self.captures_errors, self.allows_abort = False, True
        return "" if result is None else result

    def trigger(self, name: str) -> bool:
        """Whether the trigger's event proceeds."""
        if name not in self.file.triggers:
            return True
        settings = self.captures_errors, self.allows_abort
        result = Frame(self, self.file.triggers[name], "").execute()
        self.captures_errors, self.allows_abort = settings
        return result is None or self.file.region.is_true(result)

    def finish_step(self, name: str, error: int) -> None:
        self.last_error = error
        if error:
            self.errors.append((name, error))
            if not self.captures_errors:
                self.dialogs.append((name, error))


class Frame:
    """One script on the session's stack."""

    def __init__(self, session: Session, name: str, parameter: Value) -> None:
        self.session, self.file, self.region = session, session.file, session.file.region
        self.name, self.parameter = name, parameter
        self.result: Value = ""
        self.variables: dict[str, Value] = {}

    # What calculations see

    def get(self, name: str) -> Value:
        return GET[name](self)

    def variable(self, name: str) -> Value:
        return self.variables_of(name).get(name, "")

    def field(self, name: str) -> Value:
        return self.session.window.read(*name.split("::"))

    def sql(self, query: str, arguments: list[Value]) -> str:
        return "?" if "view" in self.session.denied else self.file.queue.count(query, arguments)

    def variables_of(self, name: str) -> dict[str, Value]:
        return self.session.globals if name.startswith("$$") else self.variables

    def option(self, options: list[str], name: str) -> Value:
        found = [option.removeprefix(name + ":") for option in options if option.startswith(name + ":")]
        return evaluate(found[0], self) if found else ""

    # Control

    def execute(self) -> Value | None:
        """Returns None if the script ends without a result."""
        script, index = self.file.scripts[self.name], 0
        for _ in range(STEP_LIMIT):
            if index == len(script):
                return None
            name, options = script[index]
            if name == "Exit Script":
                return self.option(options, "Text Result") if options else None
            if name == "Perform Script":
                self.perform(options)
            elif name in STEPS:
                self.session.finish_step(name, STEPS[name](self, options) or 0)
            else:
                index = self.jump(script, index)
            index += 1
        raise AssertionError(f"{self.name} does not end")

    def jump(self, script: list[Step], index: int) -> int:
        """The index of the step after which a control step continues."""
        name, options = script[index]
        if name == "If":
            while script[index][0] in ("If", "Else If") and not self.is_true(script[index][1]):
                index = matching(script, index, 1, {"Else If", "Else", "End If"})
        elif name in ("Else If", "Else"):
            index = matching(script, index, 1, {"End If"})
        elif name == "Exit Loop If":
            index = matching(script, index, 1, {"End Loop"}) if self.is_true(options) else index
        elif name == "End Loop":
            index = matching(script, index, -1, {"Loop"})
        else:
            assert name in ("#", "Loop", "End If"), f"an unknown step: {name}"
        return index

    def is_true(self, options: list[str]) -> bool:
        (condition,) = options
        return self.region.is_true(evaluate(condition, self))

    def perform(self, options: list[str]) -> None:
        name, parameter = str(evaluate(options[0], self)), self.option(options, "Parameter")
        self.session.finish_step("Perform Script", 0 if name in self.file.scripts else SCRIPT_MISSING)
        if (
            name in self.file.scripts
            and (result := Frame(self.session, name, parameter).execute()) is not None
        ):
            self.result = result

    # Steps

    def set_variable(self, options: list[str]) -> None:
        self.variables_of(options[0])[options[0]] = self.option(options, "Value")

    def pause(self, options: list[str]) -> None:
        self.session.pauses += 1
        self.file.clock.now += int(self.region.number(self.option(options, "Duration (seconds)")) * 1000)

    def insert_from_url(self, options: list[str]) -> int:
        assert "Verify SSL Certificates" in options, "the certificate is verified"
        assert self.session.captures_errors, "nobody is asked whether to connect anyway"
        assert {"Select", "With dialog: Off"} <= set(options), "the variable is replaced, without a dialog"
        target = next(option for option in options if option.startswith("Target:")).split()[1]
        url, curl = str(evaluate(options[4], self)), str(self.option(options, "cURL options"))
        error, body, variables = self.file.network.insert_from_url(
            url, curl, lambda name: str(self.variable(name))
        )
        # Without a response the target keeps its value.
        self.variables.update(variables, **{target: body} if body else {})
        return error

    def new_window(self, options: list[str]) -> int:
        """It has the old one's mode, its found set in the same table, and its layout for a missing one."""
        session, old = self.session, self.session.window
        if session.window_error:
            return session.window_error
        style = options[0].removeprefix("Style: ")
        if style == "Document" and any(each.style == "Dialog" for each in session.windows):
            return UNAVAILABLE_COMMAND
        if style == "Card" == old.style:
            return UNAVAILABLE_COMMAND
        table = self.file.layouts.get(str(self.option(options, "Using layout")))
        denied = session.denied if table else set()
        session.windows.append(
            Window(str(self.option(options, "Name")), table or old.table, old.mode, denied)
        )
        if session.window.table is old.table:
            session.window.found = list(old.found)
        session.window.style = style
        session.windows_opened += 1
        session.trigger("OnWindowOpen")
        return 0 if table else LAYOUT_MISSING

    def close_window(self, options: list[str]) -> int:
        """A window whose record cannot be committed stays open."""
        assert options == ["Current Window"], "the window"
        error = self.session.window.commit()
        if not error and not self.session.trigger("OnWindowClose"):
            return CANCELED_BY_TRIGGER
        if not error:
            self.session.windows.pop()
        return error

    def select_window(self, options: list[str]) -> int:
        """The foremost one of that name. A card keeps the focus."""
        windows, name = self.session.windows, self.option(options, "Name")
        found = [each for each in windows if each.name == name]
        if not found:
            return WINDOW_MISSING
        if self.session.window.style != "Card":
            windows.remove(found[-1])
            windows.append(found[-1])
        return 0

    def go_to_layout(self, options: list[str]) -> int:
        table = self.file.layouts.get(str(evaluate(options[0], self)))
        denied = self.session.denied if table is self.file.queue else set()
        return self.session.window.show(table, denied) if table else LAYOUT_MISSING

    def go_to(self, options: list[str]) -> int:
        window = self.session.window
        if options in (["First"], ["Next"]):
            return window.go_to(1 if options == ["First"] else window.record_number() + 1)
        return window.go_to(int(self.region.number(evaluate(options[1], self))))

    def set_field(self, options: list[str]) -> int:
        table, name = options[0].split("::")
        return self.session.window.set_field(table, name, evaluate(options[1], self))


def matching(script: list[Step], index: int, direction: int, names: set[str]) -> int:
    """The nearest of these steps in that direction, passing over whole blocks."""
    depth = 0
    while True:
        index += direction
        assert 0 <= index < len(script), f"a block without {names}"
        if not depth and script[index][0] in names:
            return index
        depth = max(depth + direction * BLOCKS.get(script[index][0], 0), 0)


def switch(attribute: str) -> Callable[[Frame, list[str]], None]:
    return lambda frame, options: setattr(frame.session, attribute, {"On": True, "Off": False}[options[0]])


def in_window(step: Callable[[Window], int], *required: str) -> Callable[[Frame, list[str]], int]:
    def execute(frame: Frame, options: list[str]) -> int:
        assert options == list(required), "options that keep the step from waiting for the user"
        return step(frame.session.window)

    return execute


STEPS: dict[str, Callable[[Frame, list[str]], int | None]] = {
    "Allow User Abort": switch("allows_abort"),
    "Close Window": Frame.close_window,
    "Commit Records/Requests": in_window(Window.commit, "With dialog: Off"),
    "Delete Record/Request": in_window(Window.delete, "With dialog: Off"),
    "Enter Browse Mode": in_window(Window.browse, "Pause: Off"),
    "Go to Layout": Frame.go_to_layout,
    "Go to Record/Request/Page": Frame.go_to,
    "Insert from URL": Frame.insert_from_url,
    "New Record/Request": in_window(Window.new_record),
    "New Window": Frame.new_window,
    "Open Record/Request": in_window(Window.open_record),
    "Pause/Resume Script": Frame.pause,
    "Revert Record/Request": in_window(Window.revert, "With dialog: Off"),
    "Select Window": Frame.select_window,
    "Set Error Capture": switch("captures_errors"),
    "Set Field": Frame.set_field,
    "Set Variable": Frame.set_variable,
    "Show All Records": in_window(Window.show_all),
    "Work": lambda frame, _: frame.session.work(frame),
}

GET: dict[str, Callable[[Frame], Value]] = {
    "AccountName": lambda frame: frame.session.account,
    "AllowAbortState": lambda frame: int(frame.session.allows_abort),
    "CurrentTimeUTCMilliseconds": lambda frame: frame.file.clock.now,
    "ErrorCaptureState": lambda frame: int(frame.session.captures_errors),
    "FileName": lambda frame: frame.file.name,
    "FoundCount": lambda frame: frame.session.window.found_count(),
    "HostName": lambda _: "fms-01",
    "LastError": lambda frame: frame.session.last_error,
    "LayoutTableName": lambda frame: frame.session.window.table.name,
    "RecordNumber": lambda frame: frame.session.window.record_number(),
    "ScriptName": lambda frame: frame.name,
    "ScriptParameter": lambda frame: frame.parameter,
    "ScriptResult": lambda frame: frame.result,
    "UUID": lambda _: str(uuid.uuid4()).upper(),
    "WindowMode": lambda frame: frame.session.window.mode,
    "WindowName": lambda frame: frame.session.window.name,
    # A function of its own in FileMaker.
    "WindowNames": lambda frame: "\r".join(each.name for each in reversed(frame.session.windows)),
}
